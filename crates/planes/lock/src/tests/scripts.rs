//! Runs the scripts in `tests/scripts`. A client is named by its node and connection, for example
//! `0.1`. Steps:
//!
//! * `CLIENT acquire KEY OWNER TTL [WAIT]`, `CLIENT renew KEY TOKEN [TTL]`,
//!   `CLIENT release KEY TOKEN|*`
//! * `CLIENT enter|reenter KEY OWNER TTL`, `CLIENT leave KEY OWNER`, `CLIENT keep KEY OWNER TTL`
//! * `CLIENT acquire-anonymous KEY TTL`, `CLIENT release-anonymous KEY`
//! * `CLIENT cancel KEY REQUEST`, `CLIENT ends-with-connection yes|no`
//! * `nodes COUNT`: starts a new cluster
//! * `leader NODE`, `restart NODE`, `close CLIENT`
//! * `lag NODE`: a node other than the first applies no further entries, until `snapshot` sends it
//!   the current rows
//! * `hold`: keeps all proposals pending until `commit`
//! * `commit N`, `lose N`, `give-up N`: acts on one pending proposal, counted from 0
//! * `events`: prints the journal of the first node

use super::cluster::{Cluster, connection};
use crate::{Input, Request, Requester, Token};
use base::{ConnectionId, Duration, RequestId};
use std::{fmt::Write as _, sync::Arc};
use testkit::{Subject, duration};

impl Subject for Cluster {
    fn run_step(&mut self, words: &[&str]) -> String {
        match *words {
            ["nodes", count] => *self = Self::new(number(count)),
            ["leader", node] => self.lead(number(node)),
            ["restart", node] => self.restart(number(node)),
            ["lag", node] => self.lagging = Some(number(node)),
            ["snapshot"] => self.install_snapshot(),
            ["events"] => self.views.append(&mut self.events),
            ["hold"] => self.holds = true,
            ["commit"] => self.holds = false,
            ["commit", at] => self.commit(number(at)),
            ["give-up", at] => self.give_up(number(at)),
            ["lose", at] => self.lose(number(at)),
            ["close", client] => {
                let from = client_of(client);
                self.step(usize::try_from(from.node.0).expect("small"), Input::Closed(from));
            }
            [client, ref rest @ ..] => {
                self.ask(client_of(client), request(rest));
            }
            [] => testkit::unknown(words),
        }
        self.output()
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.advance(time, !self.holds);
        self.output()
    }
}

impl Cluster {
    /// Published views and replies to clients since the last step.
    fn output(&mut self) -> String {
        if !self.holds {
            self.commit_all();
        }
        let mut text = String::new();
        for view in self.views.drain(..) {
            writeln!(text, "[{view}]").expect("writing to a string cannot fail");
        }
        for (Requester { connection, id }, reply, _) in self.replies.drain(..) {
            writeln!(text, "{}.{} {id}: {reply}", connection.node.0, connection.counter)
                .expect("writing to a string cannot fail");
        }
        text
    }
}

/// Parses `0.1`: the first connection of node 0.
fn client_of(text: &str) -> ConnectionId {
    let (node, counter) = text.split_once('.').expect("node.connection");
    connection(number(node), number(counter) as u64)
}

fn request(words: &[&str]) -> Request {
    let name = |text: &str| Arc::<str>::from(text.replace("''", "").replace("\\a", "\u{7}"));
    match words {
        ["acquire", key, owner, ttl] => Request::Acquire {
            key: name(key),
            owner: name(owner),
            ttl: duration(ttl),
            wait: Duration::ZERO,
        },
        ["acquire", key, owner, ttl, wait] => Request::Acquire {
            key: name(key),
            owner: name(owner),
            ttl: duration(ttl),
            wait: duration(wait),
        },
        ["renew", key, token] => {
            Request::Renew { key: name(key), token: Token(number(token) as u64), ttl: None }
        }
        ["renew", key, token, ttl] => Request::Renew {
            key: name(key),
            token: Token(number(token) as u64),
            ttl: Some(duration(ttl)),
        },
        ["release", key, "*"] => Request::Release { key: name(key), token: None },
        ["release", key, token] => {
            Request::Release { key: name(key), token: Some(Token(number(token) as u64)) }
        }
        [verb @ ("enter" | "reenter"), key, owner, ttl] => Request::Enter {
            key: name(key),
            owner: name(owner),
            ttl: duration(ttl),
            is_reentrant: *verb == "reenter",
        },
        ["leave", key, owner] => Request::Leave { key: name(key), owner: name(owner) },
        ["keep", key, owner, ttl] => {
            Request::KeepAlive { key: name(key), owner: name(owner), ttl: duration(ttl) }
        }
        ["acquire-anonymous", key, ttl] => {
            Request::AcquireAnonymous { key: name(key), ttl: duration(ttl) }
        }
        ["release-anonymous", key] => Request::ReleaseAnonymous { key: name(key) },
        ["cancel", key, id] => Request::Cancel { key: name(key), id: RequestId(number(id) as u64) },
        ["ends-with-connection", ends] => Request::EndWithConnection(*ends == "yes"),
        _ => testkit::unknown(words),
    }
}

fn number(text: &str) -> usize {
    text.parse().unwrap_or_else(|_| panic!("not a number: {text}"))
}

testkit::scripts! {
    Cluster::new(1) => {
        lease_can_be_renewed_released_and_expires
        journal_records_holders_waiters_and_lease_ends
        waiters_are_granted_in_order_until_they_time_out
        waiters_of_closed_connection_leave_the_queue
        grant_to_closed_connection_is_released
        grant_inside_snapshot_ends_with_connection
        owner_can_repeat_request_after_unknown_outcome
        grant_after_unknown_outcome_ends_unless_repeated
        new_leader_continues_the_ttl_of_every_lease
        restart_restarts_the_ttl_of_every_lease
        lost_end_is_repeated_and_ignored_after_renewal
        invalid_requests_are_rejected_without_effect
        request_without_decision_gets_unknown_reply
        holds_are_counted_and_survive_restart
        queued_grant_gets_its_first_hold_on_entry
        cancelled_request_never_keeps_the_lock
        leases_end_with_their_latest_connection
        anonymous_release_frees_only_anonymous_leases
    }
}
