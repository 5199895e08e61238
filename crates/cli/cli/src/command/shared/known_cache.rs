//! Notes that reveal a forgotten or misspelled name of a cache.

use crate::{
    client::{Call, Client},
    output,
};
use api_types::{Cache, List};
use std::time::Duration;

/// Longest wait for a note. It is enough to skip a server that is switched off.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Empty if the server cannot tell, as that of 0.4.0. A note must neither fail its command nor
/// delay it much.
async fn look_up(client: &Client) -> Vec<Cache> {
    let limit = LOOKUP_TIMEOUT.min(client.timeout() / 4);
    let request = Box::pin(client.probe(Call::get(&["v1", "caches"])));
    let Ok(Ok((200, body))) = tokio::time::timeout(limit, request).await else {
        return Vec::new();
    };
    serde_json::from_slice::<List<Cache>>(&body).map(|list| list.items).unwrap_or_default()
}

/// Says which of several caches a command without `--cache` uses.
pub(crate) async fn note_default(client: &Client) {
    if client.cache().is_some() {
        return;
    }
    let caches = look_up(client).await;
    let others: Vec<&str> =
        caches.iter().filter(|it| !it.default).map(|it| it.name.as_str()).collect();
    if let Some(used) = caches.iter().find(|it| it.default)
        && !others.is_empty()
    {
        output::message(&format!(
            "note: using the cache {}; --cache chooses another: {}",
            used.name,
            others.join(", ")
        ));
    }
}

/// Says so if the cluster has caches, but none with this name.
pub(crate) async fn note_if_unknown(client: &Client, name: &str) {
    let caches = look_up(client).await;
    let names: Vec<&str> = caches.iter().map(|it| it.name.as_str()).collect();
    if !names.is_empty() && !names.contains(&name) {
        output::message(&format!(
            "note: there is no cache {name} yet; the caches are: {}",
            names.join(", ")
        ));
    }
}
