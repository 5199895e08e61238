//! `trine cluster webhooks`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::{Webhook, Webhooks};

pub(super) async fn run(client: &Client, format: Format) -> Result<(), Failure> {
    let webhooks: Webhooks = client.call(Call::get(&["v1", "webhooks"])).await?;
    output::write(format, &webhooks, || rows(&webhooks.items));
    output::require_answers(&webhooks.silent)
}

fn rows(webhooks: &[Webhook]) -> Rows {
    let mut rows = Rows::new(&["WEBHOOK", "PENDING", "DROPPED", "STATE"]);
    for Webhook { name, active, failure, pending, dropped } in webhooks {
        let state = match failure {
            Some(reason) => format!("failing: {reason}"),
            None if *active => "ok".to_owned(),
            None => "inactive: it needs a quorum, and all nodes must be upgraded".to_owned(),
        };
        rows.push([name.to_string(), pending.to_string(), dropped.to_string(), state]);
    }
    rows
}
