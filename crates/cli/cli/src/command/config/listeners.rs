//! `trine config listeners`.

use crate::{
    client::{Call, Client},
    output::{self, Format, Rows},
    problem::Failure,
};
use api_types::ConfigListeners;

pub(super) async fn run(client: &Client, format: Format, call: Call) -> Result<(), Failure> {
    let listeners: ConfigListeners = client.call(call).await?;
    output::write(format, &listeners, || rows(&listeners));
    output::require_answers(&listeners.silent)
}

fn rows(listeners: &ConfigListeners) -> Rows {
    let mut rows = Rows::new(&["APPLICATION", "ADDRESS", "SDK", "NODE", "VERSION", "STATE", "MD5"])
        .with_optional(&["MD5", "SDK"]);
    for listener in &listeners.items {
        rows.push([
            listener.application.to_string(),
            listener.address.to_string(),
            listener.sdk.to_string(),
            listener.node.clone(),
            listener.gray.clone().unwrap_or_else(|| "formal".to_owned()),
            if listener.current { "current" } else { "behind" }.to_owned(),
            listener.md5.to_string(),
        ]);
    }
    rows
}
