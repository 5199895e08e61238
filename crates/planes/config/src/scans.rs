//! Answers queries about listeners, and visits a fixed number of listeners in each step.
//!
//! A scan is no snapshot. It finds each listener that exists from its start to its end exactly once, in the state at the
//! time of the visit. It may or may not find a listener that is added or removed meanwhile.

use crate::{
    Config, ConfigKey, Effect, KeyListener, LISTENERS_SHOWN_MAX, Output, ROLLOUTS_MAX, Refusal,
    Reply,
    fan_out::LISTENERS_PER_STEP,
    listeners::{Listener, Listening},
};
use base::{ConnectionId, NodeId, RequestId};
use std::{collections::BTreeMap, sync::Arc};

/// Maximum number of unfinished scans. Rollouts have room for `ROLLOUTS_MAX` more, so that operators cannot crowd them out.
pub(crate) const SCANS_MAX: usize = 256;

#[derive(Debug)]
pub(crate) struct Scan {
    query: Query,
    /// The last visited listener and key.
    after: Option<(Listener, ConfigKey)>,
    /// The last listener of the node at the start. The scan ends there, so that new connections cannot prolong it.
    until: Option<Listener>,
}

/// A query with its sender, and the part of its answer that is found so far.
#[derive(Debug)]
enum Query {
    Listeners { to: ConnectionId, id: RequestId, key: ConfigKey, found: Vec<KeyListener> },
    Keys { to: ConnectionId, id: RequestId, address: Arc<str>, found: HeldMd5s },
    Buckets { to: NodeId, id: u64, key: ConfigKey, found: Vec<u64> },
}

type HeldMd5s = BTreeMap<ConfigKey, Arc<str>>;

impl Query {
    fn client(&self) -> Option<(ConnectionId, RequestId)> {
        match *self {
            Self::Listeners { to, id, .. } | Self::Keys { to, id, .. } => Some((to, id)),
            Self::Buckets { .. } => None,
        }
    }

    fn into_answer(self) -> Output {
        match self {
            Self::Listeners { to, id, found, .. } => {
                Output::Reply { to, id, reply: Reply::Listeners(found) }
            }
            Self::Keys { to, id, found, .. } => {
                Output::Reply { to, id, reply: Reply::ListenersAt(found) }
            }
            Self::Buckets { to, id, found, .. } => {
                Output::Effect(Effect::Buckets { to, id, buckets: found })
            }
        }
    }
}

impl Config {
    pub(crate) fn scan_listeners(&mut self, to: ConnectionId, id: RequestId, key: ConfigKey) {
        // A growing vector would copy all of its items in one step.
        let found = Vec::with_capacity(self.listeners.count(&key));
        self.start_scan(Query::Listeners { to, id, key, found });
    }

    pub(crate) fn scan_address(&mut self, to: ConnectionId, id: RequestId, address: Arc<str>) {
        self.start_scan(Query::Keys { to, id, address, found: BTreeMap::new() });
    }

    pub(crate) fn scan_buckets(&mut self, to: NodeId, id: u64, key: ConfigKey) {
        let found = Vec::with_capacity(self.listeners.count(&key));
        self.start_scan(Query::Buckets { to, id, key, found });
    }

    pub(crate) fn continue_scan(&mut self) {
        if let Some(scan) = self.scans.pop_front() {
            let unfinished = self.advance(scan);
            self.scans.extend(unfinished);
        }
    }

    pub(crate) fn cancel_scans(&mut self, connection: ConnectionId) {
        self.scans.retain(|scan| scan.query.client().is_none_or(|(to, _)| to != connection));
    }

    /// A scan that ends in its first step needs no room in the queue.
    fn start_scan(&mut self, query: Query) {
        let scan = Scan { query, after: None, until: self.listeners.last() };
        let Some(scan) = self.advance(scan) else { return };
        match scan.query.client() {
            Some((to, id)) if self.scans.len() >= SCANS_MAX => {
                let reply = Reply::Refused(Refusal::TooManyScans { limit: SCANS_MAX });
                self.outputs.push_back(Output::Reply { to, id, reply });
            }
            // The leader treats this like a lost message.
            None if self.scans.len() >= SCANS_MAX + ROLLOUTS_MAX => {}
            Some(_) | None => self.scans.push_back(scan),
        }
    }

    /// Visits the next listeners. Emits the answer, or returns the unfinished scan.
    fn advance(&mut self, Scan { mut query, after, until }: Scan) -> Option<Scan> {
        let next = match &query {
            Query::Listeners { key, .. } | Query::Buckets { key, .. } => {
                one_step(self.listeners.to(key, after.map(|(listener, _)| listener)), until)
            }
            Query::Keys { address, .. } => one_step(self.listeners.at(address, after), until),
        };
        self.record(&mut query, &next);
        let Some(last) = next.get(LISTENERS_PER_STEP - 1) else {
            self.outputs.push_back(query.into_answer());
            return None;
        };
        Some(Scan { query, after: Some((last.listener, last.key.clone())), until })
    }

    fn record(&self, query: &mut Query, visited: &[Listening<'_>]) {
        match query {
            Query::Listeners { key, found, .. } => {
                let versions = self.versions(key);
                found.extend(visited.iter().map(|it| KeyListener {
                    connection: it.listener.0,
                    audience: Arc::clone(it.audience),
                    md5: Arc::clone(it.held_md5),
                    is_current: it.held_md5 == versions.md5_for(it.audience),
                }));
            }
            Query::Keys { address, found, .. } => {
                for it in visited.iter().filter(|it| it.audience.addresses.contains(address)) {
                    if found.len() < LISTENERS_SHOWN_MAX {
                        found.entry(it.key.clone()).or_insert_with(|| Arc::clone(it.held_md5));
                    }
                }
            }
            Query::Buckets { key, found, .. } => {
                found.extend(visited.iter().filter_map(|it| self.rollout_bucket(key, it.audience)));
            }
        }
    }
}

fn one_step<'a>(
    rest: impl Iterator<Item = Listening<'a>>,
    until: Option<Listener>,
) -> Vec<Listening<'a>> {
    rest.take_while(|it| Some(it.listener) <= until).take(LISTENERS_PER_STEP).collect()
}
