//! `trine config promote --from ID --to ID CONFIG…`: shows a preview, and publishes it once it is
//! confirmed.

use super::{
    apply,
    compare::Namespaces,
    diff::{add_differences, key_line, syntax_warning, visible},
    options::PublishOptions,
    secrets::{SecretsOption, mask_key},
};
use crate::{
    client::{Call, Client},
    command::{review::ReviewOptions, shared::known_namespace},
    output::{self, Format},
    problem::{Exit, Failure},
};
use api_types::{
    Choice, KeyChoice, PromotedConfig, PromotedKey, Promotion, PromotionPlan, SelectedConfig,
    WriteResult,
};
use http::Method;

/// Number of hexadecimal digits in the fingerprint of a preview.
const FINGERPRINT_DIGITS: usize = 12;
const CHOOSE: &str = "choose keys with --take KEY or --all";

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Configs to promote: DATA_ID for the default group, or GROUP/DATA_ID
    #[arg(required = true, value_name = "CONFIG")]
    configs: Vec<String>,
    #[command(flatten)]
    namespaces: Namespaces,
    /// Promote this key; CONFIG:KEY for only one config
    #[arg(long, value_name = "KEY")]
    take: Vec<String>,
    /// Promote all keys except own keys, secrets and removals
    #[arg(long)]
    all: bool,
    /// Leave out this key, and mark it as an own key of the target
    #[arg(long, value_name = "KEY")]
    keep: Vec<String>,
    /// Leave out this key despite --all, without marking it
    #[arg(long, value_name = "KEY")]
    postpone: Vec<String>,
    /// Copy the whole content of this config, including its own keys and secrets
    #[arg(long, value_name = "CONFIG")]
    whole: Vec<String>,
    /// Publish, but only if the preview still has this fingerprint
    #[arg(long, value_name = "FINGERPRINT")]
    confirm: Option<String>,
    /// Publish without a preview, as in a pipeline
    #[arg(long, conflicts_with = "confirm")]
    yes: bool,
    #[command(flatten)]
    secrets: SecretsOption,
    #[command(flatten)]
    options: PublishOptions,
    #[command(flatten)]
    review: ReviewOptions,
}

pub(super) async fn run(client: &Client, format: Format, mut args: Args) -> Result<(), Failure> {
    let call = Call::new(Method::POST, &["v1", "config-promotion"]).json(&promotion(&args)?);
    for namespace in [&args.namespaces.from, &args.namespaces.to] {
        known_namespace::require(client, namespace).await?;
    }
    let plan: PromotionPlan = client.call(call).await?;
    let is_preview = !args.yes && args.confirm.is_none();
    if is_preview {
        print_preview(format, plan.clone(), &args.secrets);
    }
    require_no_obstacle(&plan)?;
    if is_preview {
        print_next_step(&plan);
        return Ok(());
    }
    print_left_out(&plan);
    if plan.needs_choice {
        return Err(Failure::usage("nothing was published", "no key is selected", CHOOSE));
    }
    if args.confirm.is_some_and(|confirmed| confirmed != fingerprint(&plan)) {
        return Err(Failure::new(
            Exit::Conflict,
            "conflict",
            "nothing was published",
            "the configs or the chosen keys have changed since the preview",
            "run the command without --confirm to see the new preview",
        ));
    }
    if plan.changes.is_empty() {
        output::result(&WriteResult { revision: None, changed: false }, "nothing to change");
        return Ok(());
    }
    if let Some(remark) = &plan.remark {
        args.review.add_remark(remark)?;
    }
    apply::publish(client, format, &plan.changes, &args.options, &args.review).await
}

fn promotion(args: &Args) -> Result<Promotion, Failure> {
    let is_among =
        |names: &[String], name: &str| names.iter().any(|it| split_name(it) == split_name(name));
    if let Some(name) = args.whole.iter().find(|name| !is_among(&args.configs, name)) {
        return Err(Failure::usage(
            "nothing was published",
            format!("--whole names `{name}`, which is not among the configs to promote"),
            "correct the name, or add it to the configs",
        ));
    }
    let configs = args.configs.iter().map(|name| {
        let (group, data_id) = split_name(name);
        SelectedConfig {
            group: Some(group.into()),
            data_id: data_id.into(),
            whole: is_among(&args.whole, name),
        }
    });
    let mut choices = Vec::new();
    for (keys, choice) in
        [(&args.keep, Choice::Keep), (&args.postpone, Choice::Postpone), (&args.take, Choice::Take)]
    {
        choices.extend(keys.iter().map(|key| parse_choice(&args.configs, key, choice)));
    }
    Ok(Promotion {
        from: args.namespaces.from.clone(),
        to: args.namespaces.to.clone(),
        configs: configs.collect(),
        all: args.all,
        choices,
    })
}

/// The group and the data id.
fn split_name(name: &str) -> (&str, &str) {
    name.split_once('/').unwrap_or(("DEFAULT_GROUP", name))
}

/// Parses `KEY` or `CONFIG:KEY`. Both parts can contain colons, so the longest config wins.
fn parse_choice(configs: &[String], text: &str, choice: Choice) -> KeyChoice {
    let scoped = configs.iter().filter_map(|name| {
        Some((split_name(name), text.strip_prefix(name.as_str())?.strip_prefix(':')?))
    });
    match scoped.min_by_key(|(_, key)| key.len()) {
        Some(((group, data_id), key)) => {
            KeyChoice { config: Some(format!("{group}/{data_id}")), key: key.into(), choice }
        }
        None => KeyChoice { config: None, key: text.into(), choice },
    }
}

fn require_no_obstacle(plan: &PromotionPlan) -> Result<(), Failure> {
    for PromotedConfig { group, data_id, obstacle, .. } in &plan.configs {
        if let Some(obstacle) = obstacle {
            return Err(Failure::new(
                Exit::Conflict,
                "conflict",
                format!("{group}/{data_id} cannot be promoted by key"),
                visible(&obstacle.why),
                format!(
                    "choose other keys, edit the target with `trine config get` and `put`, or replace all its values with --whole {group}/{data_id}"
                ),
            ));
        }
    }
    Ok(())
}

/// A pipeline sees no preview.
fn print_left_out(plan: &PromotionPlan) {
    for PromotedConfig { group, data_id, keys, .. } in &plan.configs {
        for key in keys.iter().filter(|it| !it.selected) {
            let name = visible(&key.change.key);
            output::message(&format!("left out: {group}/{data_id}:{name}{}", remarks(key)));
        }
    }
}

/// Covers the new contents, and those that they replace.
fn fingerprint(plan: &PromotionPlan) -> String {
    let changes = serde_json::to_string(&plan.changes).expect("changes consist of strings");
    config::md5_hex(&changes)[..FINGERPRINT_DIGITS].to_owned()
}

fn print_preview(format: Format, mut plan: PromotionPlan, secrets: &SecretsOption) {
    let is_masked = !secrets.show_secrets;
    if is_masked {
        plan.configs
            .iter_mut()
            .flat_map(|it| &mut it.keys)
            .for_each(|key| mask_key(&mut key.change));
    }
    match format {
        Format::Json if is_masked => print_masked_json(&plan),
        Format::Json => output::json(&plan),
        Format::Table => {
            for line in plan.configs.iter().flat_map(|it| preview_lines(it, is_masked)) {
                output::line(&visible(&line));
            }
        }
    }
}

/// Leaves out all whole contents, because the server marks secrets only in the values of keys.
fn print_masked_json(plan: &PromotionPlan) {
    let mut json = serde_json::json!(plan);
    json.as_object_mut().expect("a plan is an object").remove("changes");
    for config in json["configs"].as_array_mut().expect("a plan has configs") {
        let fields = config.as_object_mut().expect("a config is an object");
        fields.retain(|name, _| name != "source" && name != "target");
    }
    output::json(&json);
    output::message("note: to get `source`, `target` and `changes`, add --show-secrets");
}

fn print_next_step(plan: &PromotionPlan) {
    if plan.needs_choice {
        output::message(&format!("this is a preview; {CHOOSE}"));
    } else if plan.changes.is_empty() {
        output::message("nothing would change");
    } else {
        output::message(&format!(
            "this is a preview; to publish it, add --confirm {}",
            fingerprint(plan)
        ));
    }
}

fn preview_lines(config: &PromotedConfig, is_masked: bool) -> Vec<String> {
    let PromotedConfig { group, data_id, source, target, .. } = config;
    let remark = match target {
        None => " (new)",
        Some(target) if target == source => " (equal)",
        Some(_) if config.whole => " (replaced as a whole)",
        Some(_) => "",
    };
    let mut lines = vec![format!("{group}/{data_id}{remark}")];
    lines.extend(config.keys.iter().map(promoted_key));
    if config.whole && !config.encrypted && target.as_ref() != Some(source) {
        if is_masked {
            lines.push("the content may have secrets: to see it, add --show-secrets".to_owned());
        } else {
            add_differences(&mut lines, "content", target.as_deref().unwrap_or_default(), source);
        }
    }
    lines.extend(config.syntax.as_ref().map(syntax_warning));
    lines
}

fn promoted_key(key: &PromotedKey) -> String {
    let PromotedKey { change, selected, .. } = key;
    if *selected {
        return format!("[x] {}", key_line(change));
    }
    let shown = if change.secret { change.key.clone() } else { key_line(change) };
    format!("[ ] {shown}{}", remarks(key))
}

/// What is special about a key that is left out.
fn remarks(PromotedKey { change, marks, .. }: &PromotedKey) -> String {
    let all = [
        (*marks, " (becomes an own key)"),
        (change.own && !marks, " (own key)"),
        (change.secret, " (secret)"),
        (change.after.is_none(), " (removal)"),
        (change.before.is_none(), " (stays missing)"),
    ];
    all.into_iter().filter_map(|(applies, text)| applies.then_some(text)).collect()
}
