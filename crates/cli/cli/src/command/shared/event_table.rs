//! Prints events of the journal as a table, for `explain` and for the `history` of services,
//! instances and namespaces.

use crate::{
    client::{Call, Client},
    options::PastOption,
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{Event, History};

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Maximum number of events, up to 1000; the newest are shown
    #[arg(long, default_value_t = 100, value_name = "COUNT")]
    limit: usize,
    #[command(flatten)]
    past: PastOption,
}

pub(crate) async fn history(
    client: &Client,
    format: Format,
    call: Call,
    args: &Args,
) -> Result<(), Failure> {
    let history: History =
        client.call(call.with("limit", Some(args.limit)).with("at", args.past.at.as_ref())).await?;
    output::write(format, &history, || rows(&history.events));
    print_dropped(&history);
    output::require_answers(&history.silent)
}

pub(crate) fn rows(events: &[Event]) -> Rows {
    let mut rows = Rows::new(&["TIME", "NODE", "SUBJECT", "EVENT", "CAUSE"]);
    for event in events {
        rows.push([
            event.at.clone(),
            event.node.clone(),
            event.subject.clone(),
            event.what.clone(),
            event.cause.clone(),
        ]);
    }
    rows
}

/// Prints a note about dropped events.
pub(crate) fn print_dropped(history: &History) {
    if history.dropped > 0 {
        output::message(&format!(
            "note: the journals have dropped {} older events: the history may be incomplete",
            history.dropped
        ));
    }
}
