//! Checks the guarantees of locks. A later grant has a greater token. A lock is not granted while
//! its holder relies on it. A lease that was renewed in time is not lost. The holder's writes to a
//! fenced register are never rejected. Such a register rejects every token that is smaller than the
//! greatest token it has received.
//!
//! A lease always ends earlier for its holder than for the servers. The holder counts from the time
//! it sends the request, and the servers count from the time they apply the request.

use super::{Findings, History, seconds};
use crate::history::{ClientEvent, Event, LockEvent};
use base::Instant;
use std::collections::BTreeMap;

/// A grant, as its holder knows it.
#[derive(Clone, Copy)]
struct Grant {
    client: usize,
    /// Time at which the client received it.
    received: Instant,
    /// End of the lease, as the client counts it: from the time of its request.
    until: Instant,
}

#[derive(Default)]
struct Lock {
    requested: BTreeMap<usize, Instant>,
    grants: BTreeMap<u64, Grant>,
    /// Greatest token that the register has received.
    greatest_token: u64,
}

pub(crate) fn check(history: &History) -> Findings {
    let mut findings = Findings::of("locks");
    let mut locks: BTreeMap<&str, Lock> = BTreeMap::new();
    for (at, event) in history {
        let (client, key, violation) = match event {
            // The restored disk has lost all grants that were made after its state.
            Event::DiskRestored { .. } => {
                locks.clear();
                continue;
            }
            Event::Client { client, event: ClientEvent::Lock { key, event }, .. } => {
                let lock = locks.entry(key).or_default();
                let is_reply =
                    !matches!(event, LockEvent::Requested | LockEvent::ReleaseSent { .. });
                findings.counts.required += usize::from(is_reply);
                (client, key, lock.record(*at, *client, *event))
            }
            Event::Client { client, event: ClientEvent::FencedWrite { key, token }, .. } => {
                findings.counts.required += 1;
                (client, key, locks.entry(key).or_default().write(*at, *token))
            }
            _ => continue,
        };
        if let Some(what) = violation {
            findings.violations.push(format!("{}: client {client} {what} of {key}", seconds(*at)));
        }
    }
    findings
}

impl Lock {
    fn record(&mut self, at: Instant, client: usize, event: LockEvent) -> Option<String> {
        match event {
            LockEvent::Requested => {
                self.requested.insert(client, at);
                None
            }
            LockEvent::Granted { token, until } => {
                let requested = self.requested.get(&client).copied().unwrap_or(at);
                let known = self.grants.get(&token);
                if let Some(other) = known.filter(|grant| grant.client != client) {
                    return Some(format!("got the token {token} of client {}", other.client));
                }
                let late = self.grants.iter().find(|(t, g)| **t > token && g.received <= requested);
                if let Some((greater, _)) = late {
                    return Some(format!("got the token {token} after {greater} was granted"));
                }
                self.grants.insert(token, Grant { client, received: at, until });
                self.shared_lease(token)
            }
            LockEvent::Renewed { token, until } => {
                let grant = self.grants.get_mut(&token)?;
                grant.until = grant.until.max(until);
                self.shared_lease(token)
            }
            LockEvent::Lost { token } => {
                let grant = self.grants.get_mut(&token)?;
                let until = grant.until;
                grant.until = until.min(at);
                (at < until).then(|| format!("lost the token {token} before its lease ended"))
            }
            LockEvent::ReleaseSent { token } => {
                let grant = self.grants.get_mut(&token)?;
                grant.until = grant.until.min(at);
                None
            }
        }
    }

    /// Describes an overlap between the lease of this token and another lease, if there is an
    /// overlap. Two leases overlap if the greater token was received before the lease of the
    /// smaller token ended.
    fn shared_lease(&self, token: u64) -> Option<String> {
        let grant = self.grants[&token];
        let describe = |older: (u64, Grant), newer: (u64, Grant)| {
            format!(
                "shares the lock: the lease of token {} ends at {}, and token {} was received at {}",
                older.0,
                seconds(older.1.until),
                newer.0,
                seconds(newer.1.received)
            )
        };
        let others = self.grants.iter().map(|(token, grant)| (*token, *grant));
        others.filter(|(other, _)| *other != token).find_map(|other| {
            let (older, newer) =
                if other.0 < token { (other, (token, grant)) } else { ((token, grant), other) };
            (newer.1.received < older.1.until).then(|| describe(older, newer))
        })
    }

    fn write(&mut self, at: Instant, token: u64) -> Option<String> {
        if token >= self.greatest_token {
            self.greatest_token = token;
            return None;
        }
        let holds = self.grants.get(&token).is_some_and(|grant| at < grant.until);
        let greatest_token = self.greatest_token;
        holds.then(|| {
            format!(
                "holds token {token} and is rejected by the register, which received {greatest_token}"
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::test_history::at;

    /// Runs a script with lines of `second client what [token [until]]`, separated by `;`. Returns
    /// the number of violations.
    fn found(script: &str) -> usize {
        let line = |line: &str| {
            let words: Vec<&str> = line.split_whitespace().collect();
            let number = |n: usize| words[n].parse::<u64>().expect("a number");
            let token = || number(3);
            let until = || at(number(4));
            let key = "k".to_owned();
            let lock = |event| ClientEvent::Lock { key: key.clone(), event };
            let event = match words[2] {
                "requests" => lock(LockEvent::Requested),
                "has" => lock(LockEvent::Granted { token: token(), until: until() }),
                "renews" => lock(LockEvent::Renewed { token: token(), until: until() }),
                "loses" => lock(LockEvent::Lost { token: token() }),
                "releases" => lock(LockEvent::ReleaseSent { token: token() }),
                "writes" => ClientEvent::FencedWrite { key: key.clone(), token: token() },
                other => panic!("{other}"),
            };
            (at(number(0)), Event::Client { client: number(1) as usize, machine: 0, event })
        };
        let history: Vec<_> = script.split(';').map(line).collect();
        check(&history).violations.len()
    }

    #[test]
    fn shared_lock_or_smaller_token_is_reported() {
        for (script, violations) in [
            ("1 0 requests; 2 0 has 5 4; 5 1 requests; 6 1 has 7 9", 0),
            ("1 0 requests; 2 0 has 5 9; 5 1 requests; 6 1 has 7 9", 1),
            ("1 0 requests; 2 0 has 5 9; 4 0 releases 5; 5 1 requests; 6 1 has 7 9", 0),
            ("1 0 requests; 2 0 has 5 4; 3 0 renews 5 9; 5 1 requests; 6 1 has 7 9", 1),
            ("1 1 requests; 1 0 requests; 2 1 has 7 9; 3 0 has 5 4", 1),
            ("1 0 requests; 2 0 has 5 4; 5 1 requests; 6 1 has 5 9", 1),
            ("1 0 requests; 2 0 has 5 4; 5 1 requests; 6 1 has 4 9", 1),
            ("1 0 requests; 2 0 has 5 9; 3 0 loses 5", 1),
            ("1 0 requests; 2 0 has 5 4; 6 0 loses 5", 0),
            (
                "1 0 requests; 2 0 has 5 4; 4 1 requests; 5 1 has 7 8; 6 0 loses 5; 7 1 renews 7 9",
                0,
            ),
            ("1 0 requests; 2 0 has 5 4; 5 0 requests; 6 0 has 5 9", 0),
        ] {
            assert_eq!(found(script), violations, "{script}");
        }
    }

    #[test]
    fn rejected_write_of_the_holder_is_reported() {
        let before = "1 0 requests; 2 0 has 5 4; 5 1 requests; 6 1 has 7 9; 7 1 writes 7";
        assert_eq!(found(&format!("{before}; 8 0 writes 5; 8 1 writes 7")), 0);
        let violated = "1 1 requests; 2 1 has 7 3; 2 0 writes 9; 2 1 writes 7";
        assert_eq!(found(violated), 1);
    }
}
