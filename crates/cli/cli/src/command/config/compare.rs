//! `trine config compare --from ID --to ID`.

use super::{
    diff::{key_name, remarks, visible},
    secrets::{SecretsOption, mask_diff},
};
use crate::{
    client::{Call, Client},
    command::service,
    options::ShortPageOptions,
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{ConfigDifference, ExistsIn, NamespaceComparison};

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    #[command(flatten)]
    namespaces: Namespaces,
    /// Compare only this group
    #[arg(short, long)]
    group: Option<String>,
    /// Compare only data ids that contain this text
    #[arg(long, value_name = "TEXT")]
    contains: Option<String>,
    /// Also show own keys, and configs that differ only in comments or layout
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    secrets: SecretsOption,
    #[command(flatten)]
    page: ShortPageOptions,
}

#[derive(clap::Args, Debug)]
pub(super) struct Namespaces {
    /// Id of the source namespace
    #[arg(long, value_name = "ID")]
    pub(super) from: String,
    /// Id of the target namespace
    #[arg(long, value_name = "ID")]
    pub(super) to: String,
}

pub(super) async fn run(client: &Client, format: Format, args: Args) -> Result<(), Failure> {
    let Namespaces { from, to } = &args.namespaces;
    let call = Call::get(&["v1", "config-comparison"])
        .query(args.page.query())
        .with("from", Some(from))
        .with("to", Some(to))
        .with("fold", (!args.all).then_some(true))
        .with("group", args.group)
        .with("contains", args.contains);
    let mut comparison: NamespaceComparison = client.call(call).await?;
    if !args.secrets.show_secrets {
        comparison.page.items.iter_mut().for_each(|item| mask_diff(&mut item.diff));
    }
    let NamespaceComparison { page, equal, folded, forbidden } = &comparison;
    output::write(format, &comparison, || rows(&page.items));
    if format == Format::Table {
        output::message(&format!("configs: {} different, {equal} equal", page.count));
        if *folded > 0 {
            output::message(&format!(
                "{folded} more with differences only in own keys or layout: see --all"
            ));
        }
    }
    if *forbidden > 0 {
        output::message(&format!(
            "note: {forbidden} not compared, because you may read them in only one namespace"
        ));
    }
    service::print_remaining(page);
    Ok(())
}

fn rows(differences: &[ConfigDifference]) -> Rows {
    const MISSING: &str = "(missing)";
    const EXISTS: &str = "(exists)";
    let mut rows = Rows::new(&["GROUP", "DATA ID", "KEY", "SOURCE", "TARGET"]);
    for ConfigDifference { group, data_id, exists_in, diff, folded_keys } in differences {
        let mut push = |key: &str, source: &str, target: &str| {
            rows.push([&**group, data_id, key, source, target].map(visible));
        };
        match exists_in {
            ExistsIn::Source => push("", EXISTS, MISSING),
            ExistsIn::Target => push("", MISSING, EXISTS),
            ExistsIn::Both => {
                for key in &diff.keys {
                    let [source, target] =
                        [&key.after, &key.before].map(|it| it.as_deref().unwrap_or(MISSING));
                    push(&key_name(diff, key), source, target);
                }
                let mut remarks = remarks(diff);
                if *folded_keys > 0 {
                    remarks.push(format!("{folded_keys} own"));
                }
                if !remarks.is_empty() {
                    push(&format!("({})", remarks.join("; ")), "", "");
                } else if diff.keys.is_empty() {
                    push("(comments or layout)", "", "");
                }
            }
        }
    }
    rows
}
