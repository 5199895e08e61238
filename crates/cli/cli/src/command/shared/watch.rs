//! Watches a stream of events until interrupted, and reopens it after a lost connection.

use crate::{
    client::{Call, Client, Event},
    output,
    problem::{Exit, Failure},
};
use api_types::Problem;
use http::HeaderName;
use serde::de::DeserializeOwned;
use std::time::Duration;

const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
const REOPEN_AFTER: Duration = Duration::from_secs(1);

/// Passes each event to `show`. After a lost connection, opens a new stream, which continues after
/// the last event if the events have ids. Returns only with an error: the first stream could not be
/// opened, a reconnect failed permanently, `show` failed, or the server ended the stream with a
/// reason.
pub(crate) async fn watch(
    client: &Client,
    call: impl Fn() -> Call,
    mut show: impl FnMut(&Event) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let mut stream = client.events(call()).await?;
    let (mut last, mut last_id) = (None, String::new());
    loop {
        let note = match stream.next().await {
            Ok(Some(event)) => {
                if event.name == "end" {
                    return Err(Failure::of(data::<Problem>(&event)?));
                }
                // Skips a repeated event: a reopened stream starts with the latest event, which may
                // have been shown already.
                if last.as_ref() != Some(&event) {
                    show(&event)?;
                    last = Some(event);
                }
                continue;
            }
            Ok(None) => "note: the server ended the stream; reconnecting".to_owned(),
            Err(_) => "note: the connection was lost; reconnecting".to_owned(),
        };
        output::message(&note);
        // Keeps the previous id if this stream was lost before its first event.
        if !stream.last_id().is_empty() {
            stream.last_id().clone_into(&mut last_id);
        }
        stream = reopen(client, || match &*last_id {
            "" => call(),
            id => call().header(LAST_EVENT_ID, id.to_owned()),
        })
        .await?;
    }
}

async fn reopen(
    client: &Client,
    call: impl Fn() -> Call,
) -> Result<crate::client::EventStream, Failure> {
    loop {
        tokio::time::sleep(REOPEN_AFTER).await;
        match client.events(call()).await {
            Ok(stream) => return Ok(stream),
            // The server may become available again. All other errors are permanent.
            Err(failure) if matches!(failure.exit, Exit::Unavailable | Exit::TimedOut) => {}
            Err(failure) => return Err(failure),
        }
    }
}

pub(crate) fn data<T: DeserializeOwned>(event: &Event) -> Result<T, Failure> {
    serde_json::from_str(&event.data).map_err(|error| {
        Failure::new(
            Exit::Failed,
            "strange-answer",
            "an event of the server has an unknown format",
            error.to_string(),
            "check that the server has the same version: `trine status`",
        )
    })
}
