//! Keeps a mistyped namespace from receiving a write, or from being exported or searched as an
//! empty one.
//!
//! The APIs accept any namespace, because applications use namespaces that nobody has created.
//! Commands on an existing config or instance need no check, and must not have one: `rollback` and
//! `purge` also work after the last config of a namespace was deleted.

use super::similar;
use crate::{
    client::{Call, Client},
    problem::{Exit, Failure},
};
use access::PUBLIC_NAMESPACE;
use api_types::Namespace;
use edge::shell_word;

/// Fails unless the namespace was created or has contents. Every user may read the namespaces.
pub(crate) async fn require(client: &Client, id: &str) -> Result<(), Failure> {
    if id.is_empty() || id == PUBLIC_NAMESPACE {
        return Ok(());
    }
    // A stale read needs no leader, and neither does the registration of an ephemeral instance.
    let call = Call::get(&["v1", "namespaces", id]).with("consistency", Some("stale"));
    if client.find::<Namespace>(call).await?.is_some() {
        return Ok(());
    }
    // This read is current, so it includes a namespace that was just created at another node.
    let known: Vec<Namespace> = similar::list(client, Call::get(&["v1", "namespaces"])).await?;
    if known.iter().any(|it| *it.id == *id) {
        return Ok(());
    }
    let mut next = format!(
        "`trine ns list` lists all namespaces; an administrator creates one with `trine ns put {}`",
        shell_word(id)
    );
    if let Some(nearest) = nearest(id, &known) {
        next = format!("did you mean `{}`?\n{next}", nearest.id);
    }
    let why = "it was never created and has no contents, so nothing was done";
    let what = format!("there is no namespace {id}");
    Err(Failure::new(Exit::NotFound, "not-found", what, why, client.with_server(&next)))
}

/// Also compares the names, because Nacos generates ids, and people remember the names.
fn nearest<'a>(wanted: &str, known: &'a [Namespace]) -> Option<&'a Namespace> {
    let texts = known.iter().flat_map(|it| [(&it.id, it), (&it.name, it)]);
    let close = texts.filter(|(text, _)| similar::is_similar(wanted, text));
    close.min_by_key(|(text, _)| strsim::osa_distance(wanted, text)).map(|(_, it)| it)
}
