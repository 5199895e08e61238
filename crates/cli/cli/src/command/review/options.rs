//! `--request` and `--bypass`, for all commands that write configs.

use crate::{
    client::{Call, Client},
    output,
    problem::Failure,
};
use api_types::ChangeRequestSummary;
use config::NOTE_CHARS_MAX;
use serde::{Deserialize, de::DeserializeOwned};

#[derive(clap::Args, Debug)]
pub(crate) struct ReviewOptions {
    /// In a protected namespace, submit the change for review with this note
    #[arg(long, value_name = "NOTE", conflicts_with = "bypass")]
    request: Option<String>,
    #[command(flatten)]
    bypass: BypassOption,
}

#[derive(clap::Args, Debug)]
pub(crate) struct BypassOption {
    /// As an administrator, change a protected namespace without a review; the audit log records
    /// the reason
    #[arg(long, value_name = "REASON")]
    bypass: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
pub(crate) enum WriteResult<T> {
    Requested(Box<ChangeRequestSummary>),
    Written(T),
}

impl ReviewOptions {
    pub(crate) fn is_request(&self) -> bool {
        self.request.is_some()
    }

    /// Appends a remark to the note of a request. A blank note is left for the server to reject.
    pub(crate) fn add_remark(&mut self, remark: &str) -> Result<(), Failure> {
        let Some(note) = self.request.as_mut().filter(|it| !it.trim().is_empty()) else {
            return Ok(());
        };
        let suffix = format!(" | {remark}");
        let room = NOTE_CHARS_MAX.saturating_sub(suffix.chars().count());
        if note.chars().count() > room {
            return Err(Failure::usage(
                "no change request was submitted",
                format!("its note has no room for the remark {remark:?}"),
                format!("shorten the note of --request to {room} characters"),
            ));
        }
        note.push_str(&suffix);
        Ok(())
    }

    /// Sends a write. If it becomes a change request, prints that and returns `None`.
    pub(crate) async fn send<T: DeserializeOwned>(
        &self,
        client: &Client,
        call: Call,
    ) -> Result<Option<T>, Failure> {
        Ok(match self.submit(client, call).await? {
            WriteResult::Written(result) => Some(result),
            WriteResult::Requested(_) => None,
        })
    }

    /// Like [`Self::send`], but also returns the change request.
    pub(crate) async fn submit<T: DeserializeOwned>(
        &self,
        client: &Client,
        call: Call,
    ) -> Result<WriteResult<T>, Failure> {
        let call = self.bypass.add_to(call).with("request", self.request.as_ref());
        let result = client.call(call).await?;
        if let WriteResult::Requested(request) = &result {
            output::result(request, &submitted(request));
        }
        Ok(result)
    }
}

impl BypassOption {
    pub(crate) fn add_to(&self, call: Call) -> Call {
        call.with("bypass", self.bypass.as_ref())
    }
}

fn submitted(request: &ChangeRequestSummary) -> String {
    let id = request.id;
    let waits = format!("change request {id} waits for a review: `trine review show {id}`");
    match request.approvers.as_deref() {
        None => waits,
        Some([]) => format!("{waits}\nnobody else has the permission to approve it"),
        Some(names) => {
            let names = output::replace_control_characters(&names.join(", "));
            format!("{waits}\nit can be approved by: {names}")
        }
    }
}
