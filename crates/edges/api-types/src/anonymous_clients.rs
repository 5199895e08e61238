//! Clients that a required login would refuse.

use crate::dates::rfc3339;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Clients that only `--auth warn` or `--cache-anonymous-from` admits. Each node remembers the
/// 1 000 most recent clients, until it restarts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AnonymousClients {
    /// The clients, those with the newest requests first.
    pub items: Vec<AnonymousClient>,
    /// Nodes that did not answer. Their clients are missing.
    pub silent: Vec<String>,
}

/// Client that a required login would refuse.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AnonymousClient {
    /// Address without a port.
    pub address: Arc<str>,
    /// SDK or program, as the client reports it; may be empty.
    pub agent: Arc<str>,
    /// User name in the client's latest request. Empty if the request had none.
    pub user: Arc<str>,
    /// Reason why the client's latest request would be refused: `no_credential`, `wrong_password`,
    /// `token_expired`, `token_invalid`, `no_right`, `too_many_failures` or `provider_unavailable`.
    pub reason: String,
    /// Operations that the client has used: `read configs`, `read services`, `use cache`,
    /// `use locks`, `write configs`, `write services`.
    pub uses: BTreeSet<String>,
    /// Number of the client's requests.
    pub requests: u64,
    /// Time of the client's latest request.
    pub last: String,
}

impl AnonymousClients {
    /// Clients of one node.
    pub fn of_node(clients: Vec<edge::AnonymousClient>) -> Self {
        let items = clients.into_iter().map(|client| AnonymousClient {
            address: client.address,
            agent: client.agent,
            user: client.user,
            reason: client.why.label().to_owned(),
            uses: client.uses.into_iter().map(str::to_owned).collect(),
            requests: client.requests,
            last: rfc3339(client.last_ms),
        });
        Self::new(items.collect(), Vec::new())
    }

    /// Merges the clients of several nodes. A client that has used several of them is listed once.
    pub fn of_parts(parts: Vec<Self>, silent: Vec<String>) -> Self {
        let mut merged: BTreeMap<(Arc<str>, Arc<str>), AnonymousClient> = BTreeMap::new();
        for mut client in parts.into_iter().flat_map(|part| part.items) {
            let key = (Arc::clone(&client.address), Arc::clone(&client.agent));
            if let Some(mut other) = merged.remove(&key) {
                // All times have the same RFC 3339 format, so comparing the strings compares the
                // times.
                if other.last > client.last {
                    std::mem::swap(&mut other, &mut client);
                }
                client.requests += other.requests;
                client.uses.append(&mut other.uses);
            }
            merged.insert(key, client);
        }
        Self::new(merged.into_values().collect(), silent)
    }

    fn new(mut items: Vec<AnonymousClient>, silent: Vec<String>) -> Self {
        items.sort_by(|a, b| b.last.cmp(&a.last));
        Self { items, silent }
    }
}
