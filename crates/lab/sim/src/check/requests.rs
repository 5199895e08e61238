//! The config requests of a history, by key and epoch.
//!
//! An *epoch* ends when the disk returns to an earlier state: the operator restored a copy, or the
//! power failed after a lost fsync. The next epoch may start from any state that the disk may have
//! returned to.

use super::History;
use crate::history::{ClientEvent, ConfigOp, Event, Outcome};
use base::Instant;
use std::collections::{BTreeMap, BTreeSet};

/// Content of a key; `None` if the config does not exist.
pub(crate) type Content<'a> = Option<&'a str>;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Request<'a> {
    pub(crate) client: usize,
    /// Machine that received the request.
    pub(crate) machine: usize,
    pub(crate) requested: Instant,
    pub(crate) op: &'a ConfigOp,
    /// Time and content of the reply, if there was one.
    pub(crate) reply: Option<(Instant, &'a Outcome)>,
}

impl<'a> Request<'a> {
    /// Content after this request, if it is a write that took effect or may have.
    pub(crate) fn effect(&self) -> Option<Content<'a>> {
        let may_have = match self.reply {
            None | Some((_, Outcome::Done | Outcome::Unknown)) => true,
            Some((
                _,
                Outcome::Found(_)
                | Outcome::FoundStale(_)
                | Outcome::Conflict
                | Outcome::Refused(_),
            )) => false,
        };
        match self.op {
            ConfigOp::Publish { content, .. } if may_have => Some(Some(content)),
            ConfigOp::Remove if may_have => Some(None),
            ConfigOp::Publish { .. } | ConfigOp::Remove | ConfigOp::Query => None,
        }
    }

    /// Time of the acknowledgement, if this is an acknowledged write.
    pub(crate) fn acknowledged(&self) -> Option<Instant> {
        self.reply.filter(|(_, outcome)| **outcome == Outcome::Done).map(|(at, _)| at)
    }
}

/// Requests for a key between two restores of the disk.
pub(crate) struct Epoch<'a> {
    pub(crate) since: Instant,
    /// Possible contents of the key at the start of the epoch.
    pub(crate) base: BTreeSet<Content<'a>>,
    /// Requests in order of time.
    pub(crate) requests: Vec<Request<'a>>,
}

impl<'a> Epoch<'a> {
    /// Possible contents of the key at the time `at`, if no acknowledged write was lost. A write A
    /// is ruled out if an acknowledged write B was requested after the acknowledgement of A.
    pub(crate) fn possible(&self, at: Instant) -> BTreeSet<Content<'a>> {
        let acknowledged: Vec<(Instant, Instant)> = self
            .requests
            .iter()
            .filter(|request| request.effect().is_some())
            .filter_map(|request| Some((request.requested, request.acknowledged()?)))
            .filter(|(_, acknowledged)| *acknowledged <= at)
            .collect();
        let replaced =
            |since: Instant| acknowledged.iter().any(|(requested, _)| *requested > since);
        let written = self
            .requests
            .iter()
            .filter(|request| request.requested <= at)
            .filter(|request| !request.acknowledged().is_some_and(&replaced));
        let mut possible: BTreeSet<Content<'a>> = written.filter_map(Request::effect).collect();
        if acknowledged.is_empty() {
            possible.extend(&self.base);
        }
        possible
    }

    /// Possible contents after the disk returned to a state that it had at `at` or later.
    fn possible_since(&self, at: Instant) -> BTreeSet<Content<'a>> {
        let mut possible = self.possible(at);
        let later = self.requests.iter().filter(|request| request.requested > at);
        possible.extend(later.filter_map(Request::effect));
        possible
    }
}

/// Epochs of each key.
pub(crate) fn epochs(history: &History) -> BTreeMap<&str, Vec<Epoch<'_>>> {
    let mut keys: BTreeMap<&str, BTreeMap<(Instant, usize, u64), Request<'_>>> = BTreeMap::new();
    let mut sent = BTreeMap::new();
    let mut restores = Vec::new();
    for (at, event) in history {
        if let Event::DiskRestored { as_of, .. } = event {
            restores.push((*at, *as_of));
        }
        let Event::Client { client, machine, event } = event else { continue };
        if let ClientEvent::ConfigSent { number, key, op } = event {
            let request =
                Request { client: *client, machine: *machine, requested: *at, op, reply: None };
            keys.entry(key).or_default().insert((*at, *client, *number), request);
            sent.insert((*client, *number), (key.as_str(), *at));
        } else if let ClientEvent::ConfigReplied { number, outcome } = event {
            let (key, requested) = sent[&(*client, *number)];
            let requests = keys.get_mut(key).expect("recorded with the request");
            let request = requests.get_mut(&(requested, *client, *number));
            request.expect("recorded with the request").reply = Some((*at, outcome));
        }
    }
    keys.into_iter()
        .map(|(key, requests)| (key, split(requests.into_values().collect(), &restores)))
        .collect()
}

fn split<'a>(requests: Vec<Request<'a>>, restores: &[(Instant, Instant)]) -> Vec<Epoch<'a>> {
    let first = Epoch { since: Instant::START, base: BTreeSet::from([None]), requests: Vec::new() };
    let mut epochs = vec![first];
    let mut left = requests.into_iter().peekable();
    for (at, as_of) in restores {
        let epoch = epochs.last_mut().expect("there is a first one");
        while let Some(request) = left.next_if(|request| request.requested < *at) {
            epoch.requests.push(request);
        }
        let base = if *as_of >= epoch.since {
            epoch.possible_since(*as_of)
        } else {
            // The state is from before an earlier restore, so any content ever written is possible.
            epochs.iter().flat_map(|epoch| epoch.possible_since(Instant::START)).collect()
        };
        epochs.push(Epoch { since: *at, base, requests: Vec::new() });
    }
    epochs.last_mut().expect("there is a first one").requests.extend(left);
    epochs
}
