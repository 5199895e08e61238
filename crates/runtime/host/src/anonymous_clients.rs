//! List of the clients that would be refused if login were required. Operators use it to fix these
//! clients before they turn on authentication.

use access::Denial;
use base::Now;
use edge::AnonymousClient;
use nacos::AdmittedRequest;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use store::AnonymousUse;

/// Maximum number of listed clients. Above it, the client that has been inactive for the longest
/// time is removed.
const CLIENTS_MAX: usize = 1_000;

#[derive(Default)]
pub(crate) struct AnonymousClients {
    /// Clients by address and agent (name and version of the SDK).
    clients: BTreeMap<(Arc<str>, Arc<str>), AnonymousClient>,
}

impl AnonymousClients {
    pub(crate) fn record(&mut self, now: Now, request: AdmittedRequest) {
        let AdmittedRequest { denied, agent, purpose } = request;
        let client = self.touch(now, denied.address, &agent);
        client.user = denied.user;
        client.why = denied.why;
        client.uses.insert(purpose);
        client.requests += 1;
    }

    pub(crate) fn record_cache_use(&mut self, now: Now, used: AnonymousUse) {
        let client = self.touch(now, used.address, &used.library);
        client.uses.insert("use cache");
        client.requests += used.commands;
    }

    /// Finds or adds a client, and marks it as active.
    fn touch(&mut self, now: Now, address: Arc<str>, agent: &Arc<str>) -> &mut AnonymousClient {
        let key = (address, clip(agent));
        if self.clients.len() >= CLIENTS_MAX && !self.clients.contains_key(&key) {
            self.remove_oldest();
        }
        let client =
            self.clients.entry(key).or_insert_with_key(|(address, agent)| AnonymousClient {
                address: Arc::clone(address),
                agent: Arc::clone(agent),
                user: Arc::default(),
                why: Denial::NoCredential,
                uses: BTreeSet::new(),
                requests: 0,
                last_ms: 0,
            });
        client.last_ms = now.unix_ms;
        client
    }

    pub(crate) fn list(&self) -> Vec<AnonymousClient> {
        self.clients.values().cloned().collect()
    }

    fn remove_oldest(&mut self) {
        let oldest = self.clients.iter().min_by_key(|(_, client)| client.last_ms);
        if let Some(key) = oldest.map(|(key, _)| key.clone()) {
            self.clients.remove(&key);
        }
    }
}

/// Truncates the agent name, because the client can choose any length.
fn clip(agent: &Arc<str>) -> Arc<str> {
    const CHARS_MAX: usize = 128;
    match agent.char_indices().nth(CHARS_MAX) {
        None => Arc::clone(agent),
        Some((end, _)) => agent[..end].into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use access::DeniedRequest;

    fn request(address: &str, purpose: &'static str) -> AdmittedRequest {
        let denied = DeniedRequest::new(Denial::NoCredential, "", address, "/path");
        AdmittedRequest { denied, agent: "x".repeat(1_000).into(), purpose }
    }

    #[test]
    fn anonymous_clients_are_limited_to_the_newest() {
        let mut clients = AnonymousClients::default();
        let at = |unix_ms| Now { unix_ms, ..Now::START };
        for number in 0..3 * CLIENTS_MAX as u64 {
            clients.record(at(number), request(&number.to_string(), "read configs"));
            clients.record(at(number), request("frequent", "write services"));
        }
        clients.record(at(9_999), request("frequent", "read configs"));
        let list = clients.list();
        assert_eq!(list.len(), CLIENTS_MAX);
        assert!(list.iter().all(|client| client.last_ms > 2_000 && client.agent.len() == 128));
        let frequent = list.iter().find(|client| &*client.address == "frequent").expect("listed");
        assert_eq!((frequent.requests, frequent.last_ms), (3_001, 9_999));
        assert!(frequent.uses.iter().eq(&["read configs", "write services"]));
    }
}
