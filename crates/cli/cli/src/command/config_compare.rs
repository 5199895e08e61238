//! `trine config compare --from ID --to ID`.

use super::{config_plan::key_name, service};
use crate::{
    client::{Call, Client},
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
        .with("group", args.group)
        .with("contains", args.contains);
    let comparison: NamespaceComparison = client.call(call).await?;
    let NamespaceComparison { page, equal, forbidden } = &comparison;
    output::write(format, &comparison, || rows(&page.items));
    if format == Format::Table {
        output::message(&format!("configs: {} different, {equal} equal", page.count));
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
    for ConfigDifference { group, data_id, exists_in, compared_by, keys, more_keys } in differences
    {
        let mut push = |key: &str, source: &str, target: &str| {
            rows.push([&**group, data_id, key, source, target].map(str::to_owned));
        };
        match exists_in {
            ExistsIn::Source => push("", EXISTS, MISSING),
            ExistsIn::Target => push("", MISSING, EXISTS),
            ExistsIn::Both if keys.is_empty() => push("(the texts differ)", "", ""),
            ExistsIn::Both => {
                for key in keys {
                    let [source, target] =
                        [&key.after, &key.before].map(|it| it.as_deref().unwrap_or(MISSING));
                    push(&key_name(*compared_by, key), source, target);
                }
                if *more_keys > 0 {
                    push(&format!("({more_keys} more)"), "", "");
                }
            }
        }
    }
    rows
}
