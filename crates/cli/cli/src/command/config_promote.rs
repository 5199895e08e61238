//! `trine config promote --from ID --to ID CONFIG…`: shows a preview, and publishes it once it is
//! confirmed.

use super::{
    config_apply, config_compare::Namespaces, config_options::PublishOptions, review::ReviewOptions,
};
use crate::{
    client::{Call, Client},
    output::{self, Format},
    problem::{Exit, Failure},
};
use api_types::{
    InvalidSyntax, PromotedConfig, Promotion, PromotionPlan, SelectedConfig, WriteResult,
};
use http::Method;

/// Number of hexadecimal digits in the fingerprint of a preview.
const FINGERPRINT_DIGITS: usize = 12;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Configs to promote: DATA_ID for the default group, or GROUP/DATA_ID
    #[arg(required = true, value_name = "CONFIG")]
    configs: Vec<String>,
    #[command(flatten)]
    namespaces: Namespaces,
    /// Leave out these blocks of the preview, separated by commas; the target keeps its own lines
    /// there
    #[arg(long, value_delimiter = ',', value_name = "BLOCKS")]
    skip: Vec<String>,
    /// Publish, but only if the preview still has this fingerprint
    #[arg(long, value_name = "FINGERPRINT")]
    confirm: Option<String>,
    /// Publish without a preview, as in a pipeline
    #[arg(long, conflicts_with = "confirm")]
    yes: bool,
    #[command(flatten)]
    options: PublishOptions,
    #[command(flatten)]
    review: ReviewOptions,
}

pub(super) async fn run(client: &Client, format: Format, args: Args) -> Result<(), Failure> {
    let Namespaces { from, to } = args.namespaces;
    let configs = args.configs.iter().map(|name| select(name)).collect();
    let promotion = Promotion { from, to, configs, skip: args.skip.into_iter().collect() };
    let plan: PromotionPlan =
        client.call(Call::new(Method::POST, &["v1", "config-promotion"]).json(&promotion)).await?;
    if !args.yes && args.confirm.is_none() {
        print_preview(format, &plan);
        return Ok(());
    }
    if args.confirm.is_some_and(|confirmed| confirmed != fingerprint(&plan)) {
        return Err(Failure::new(
            Exit::Conflict,
            "conflict",
            "nothing was published",
            "the configs or the skipped blocks have changed since the preview",
            "run the command without --confirm to see the new preview",
        ));
    }
    if plan.changes.is_empty() {
        output::result(&WriteResult { revision: None, changed: false }, "nothing to change");
        return Ok(());
    }
    config_apply::publish(client, format, &plan.changes, &args.options, &args.review).await
}

fn select(name: &str) -> SelectedConfig {
    match name.split_once('/') {
        Some((group, data_id)) => {
            SelectedConfig { group: Some(group.into()), data_id: data_id.into() }
        }
        None => SelectedConfig { group: None, data_id: name.into() },
    }
}

/// Covers the new contents, and those that they replace.
fn fingerprint(plan: &PromotionPlan) -> String {
    let changes = serde_json::to_string(&plan.changes).expect("changes consist of strings");
    config::md5_hex(&changes)[..FINGERPRINT_DIGITS].to_owned()
}

fn print_preview(format: Format, plan: &PromotionPlan) {
    match format {
        Format::Json => output::json(plan),
        Format::Table => {
            for line in plan.configs.iter().flat_map(preview_lines) {
                output::line(&output::replace_control_characters(&line));
            }
        }
    }
    if plan.changes.is_empty() {
        output::message("nothing would change");
    } else {
        output::message(&format!(
            "this is a preview; to publish it, add --confirm {}",
            fingerprint(plan)
        ));
    }
}

fn preview_lines(config: &PromotedConfig) -> Vec<String> {
    let PromotedConfig { group, data_id, source, target, encrypted, blocks, syntax } = config;
    let remark = match target {
        None => " (new)",
        Some(target) if target == source => " (equal)",
        Some(_) if *encrypted => " (encrypted, so it is replaced as a whole)",
        Some(_) => "",
    };
    let old: Vec<&str> = target.as_deref().unwrap_or_default().lines().collect();
    let new: Vec<&str> = source.lines().collect();
    let mut lines = vec![format!("{group}/{data_id}{remark}")];
    for block in blocks {
        let heading = format!("block {}, line {}", block.id, block.source_line);
        let removed = old.iter().skip(block.target_line - 1).take(block.removed);
        let added = new.iter().skip(block.source_line - 1).take(block.added);
        if block.skipped {
            lines.push(heading + ": left out");
            lines.extend(removed.map(|line| format!(" {line}")));
        } else {
            lines.push(heading);
            lines.extend(removed.map(|line| format!("-{line}")));
            lines.extend(added.map(|line| format!("+{line}")));
        }
    }
    if let Some(InvalidSyntax { format, line, column, reason, .. }) = syntax {
        lines.push(format!(
            "the result is not valid {format}: line {line}, column {column}: {reason}"
        ));
    }
    lines
}
