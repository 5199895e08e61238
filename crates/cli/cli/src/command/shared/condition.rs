//! Makes a write conditional on what its user has seen.

use crate::{
    client::{Call, Client},
    problem::{Exit, Failure},
};
use api_types::List;
use http::header::{IF_MATCH, IF_NONE_MATCH};
use serde_json::Value;
use std::io::{self, IsTerminal};

/// Option for a write of a config or a gray version. A node of 0.4.0 refuses its header.
#[derive(clap::Args, Debug)]
pub(crate) struct RevisionOption {
    /// Change nothing unless the version still has this revision, as `list` shows it
    #[arg(long, value_name = "REVISION", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) if_revision: Option<u64>,
}

impl RevisionOption {
    pub(crate) fn add_to(&self, call: Call) -> Call {
        match self.if_revision {
            Some(revision) => if_match(call, revision),
            None => call,
        }
    }
}

#[derive(clap::Args, Debug)]
pub(crate) struct CreateOption {
    /// Only create it, and fail if it already exists
    #[arg(long)]
    pub(crate) create: bool,
}

impl CreateOption {
    pub(crate) fn add_to(&self, call: Call) -> Call {
        if self.create { if_absent(call) } else { call }
    }
}

pub(crate) fn if_match(call: Call, version: impl std::fmt::Display) -> Call {
    call.header(IF_MATCH, format!("\"{version}\""))
}

fn if_absent(call: Call) -> Call {
    call.header(IF_NONE_MATCH, "*".to_owned())
}

/// The error of the server, for routes on which a node of 0.4.0 ignores `If-None-Match`.
pub(crate) fn already_exists(kind: &str, name: &str) -> Failure {
    Failure::new(
        Exit::Conflict,
        "already-exists",
        "nothing was created",
        format!("the {kind} {name} already exists"),
        "choose another name, or leave out --create to change the existing one",
    )
}

/// A user, role or token as it was before the command asked its questions.
pub(crate) struct Seen<'a> {
    /// `user`, `role` or `token`.
    kind: &'static str,
    name: &'a str,
    /// `None` if it did not exist.
    item: Option<Value>,
}

impl<'a> Seen<'a> {
    pub(crate) async fn read(
        client: &Client,
        kind: &'static str,
        name: &'a str,
    ) -> Result<Self, Failure> {
        Ok(Self { kind, name, item: find(client, &format!("{kind}s"), name).await? })
    }

    /// Reads only in a terminal. A script sees nothing and answers no question, and its changes of
    /// one role must not conflict with those of another script.
    pub(crate) async fn by_person(
        client: &Client,
        kind: &'static str,
        name: &'a str,
    ) -> Result<Option<Self>, Failure> {
        if !io::stdin().is_terminal() {
            return Ok(None);
        }
        Self::read(client, kind, name).await.map(Some)
    }

    pub(crate) fn exists(&self) -> bool {
        self.item.is_some()
    }
}

/// Makes a call fail if the object is no longer as it was seen. It also compares the object itself,
/// because a node of 0.4.0 ignores the condition.
pub(crate) async fn unless_changed(
    client: &Client,
    seen: Option<Seen<'_>>,
    call: Call,
) -> Result<Call, Failure> {
    let Some(Seen { kind, name, item }) = seen else { return Ok(call) };
    let current = Seen::read(client, kind, name).await?.item;
    if current.as_ref().map(without_etag) != item.as_ref().map(without_etag) {
        return Err(Failure::new(
            Exit::Conflict,
            "cas-conflict",
            "nothing was changed",
            format!("the {kind} {name} has changed while this command was waiting"),
            format!("check it with `trine {kind} list`, and run the command again"),
        ));
    }
    Ok(match item.as_ref().map(|item| item["etag"].as_str()) {
        Some(Some(etag)) => if_match(call, etag),
        // `If-None-Match` is only for creations, and "0" is the version of what does not exist.
        None => if_match(call, 0),
        Some(None) => call,
    })
}

/// During an upgrade, only some nodes send this field.
fn without_etag(item: &Value) -> Vec<(&String, &Value)> {
    item.as_object().into_iter().flatten().filter(|(field, _)| *field != "etag").collect()
}

/// Finds an item of a list of accounts, such as `users`, by its exact name.
pub(crate) async fn find(
    client: &Client,
    list: &str,
    name: &str,
) -> Result<Option<Value>, Failure> {
    let mut offset = 0;
    loop {
        let call = Call::get(&["v1", list]).with("contains", Some(name));
        let page: List<Value> = client.call(call.with("offset", Some(offset))).await?;
        offset += page.items.len();
        let is_last = page.items.is_empty() || offset >= page.count;
        let found = page.items.into_iter().find(|item| item["name"] == name);
        if found.is_some() || is_last {
            return Ok(found);
        }
    }
}
