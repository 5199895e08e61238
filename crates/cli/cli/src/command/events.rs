//! `trine events`: prints the events of a node's journal as they happen.

use super::shared::watch::{data, watch};
use crate::{
    client::{Call, Client},
    output::{self, Format},
    problem::Failure,
};
use api_types::{Event, LostEvents};

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Begin with the events after this time, such as 2026-11-21T03:44:55Z; default: now
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
}

pub(crate) async fn run(client: &Client, format: Format, args: &Args) -> Result<(), Failure> {
    let call = || {
        let call = Call::get(&["v1", "events"]).with("topics", Some("journal"));
        call.with("after", args.since.as_ref())
    };
    watch(client, call, |event| {
        match (&*event.name, format) {
            ("lost", _) => {
                let LostEvents { since } = data(event)?;
                output::message(&format!("note: events after {since} are missing"));
            }
            (_, Format::Json) => output::json_line(&data::<Event>(event)?),
            (_, Format::Table) => output::line(&line(&data(event)?)),
        }
        Ok(())
    })
    .await
}

fn line(event: &Event) -> String {
    let Event { at, node, subject, what, cause, .. } = event;
    format!("{at}  {node}  {subject}: {what} ({cause})")
}
