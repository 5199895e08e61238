//! English texts for the causes. The first cause completes the sentence that `Explanation::opening`
//! begins. Each further cause is a sentence of its own.

use crate::event_text::trigger;
use api_types::{
    CallerCause, Cause, ConfigCause, Doubt, EventGap, ListedCause, LockCause, MissingCause, Time,
    Trigger, moment,
};

pub(super) trait English {
    /// The text. Times in it are relative to `now_ms`.
    fn text(&self, now_ms: u64) -> String;
}

impl English for Cause {
    fn text(&self, now_ms: u64) -> String {
        match self {
            Self::Listed(cause) => cause.text(now_ms),
            Self::Missing(cause) => cause.text(now_ms),
            Self::Callers(cause) => cause.text(now_ms),
            Self::Config(cause) => cause.text(now_ms),
            Self::Lock(cause) => cause.text(now_ms),
            Self::Slot(cause) => cause.text(now_ms),
            Self::Unknown(gap) => gap.text(now_ms),
        }
    }
}

impl English for Time {
    fn text(&self, now_ms: u64) -> String {
        moment(self.unix_ms, now_ms)
    }
}

fn reason(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::Reconnecting => "its client may be about to reconnect",
        Doubt::Moving => "its client is moving to another node",
        Doubt::NodeEnded => "its node has stopped or restarted, so its client must reconnect",
        Doubt::NodeSilent => "its client may be connected to a silent node",
        Doubt::ClientsLost => "its client was lost together with many others",
    }
}

impl English for ListedCause {
    fn text(&self, now_ms: u64) -> String {
        match self {
            Self::Listed { since, by } => {
                format!(" since {}; registered by {}", since.text(now_ms), client(by))
            }
            Self::StillListed { registered_at, by } => {
                format!("; last registered at {} by {}", registered_at.text(now_ms), client(by))
            }
            Self::ListedUnexplained { gap } => {
                format!("; its registration is unknown: {}", gap.text(now_ms))
            }
            Self::Preserved { until, doubt } => {
                format!("it is preserved until {}: {}", String::from(*until), reason(*doubt))
            }
            Self::ListedAsFallback { until, doubt } => format!(
                "it is a fallback until {}: {}, and no other instance takes traffic",
                String::from(*until),
                reason(*doubt)
            ),
            Self::OwnerUnreachable { at } => format!(
                "its owner was unreachable at {}: it will be hidden unless its owner or its client returns",
                at.text(now_ms)
            ),
            Self::BeatMissed { since } => format!(
                "it is unhealthy since {}: no beat came; it will be removed unless one comes",
                since.text(now_ms)
            ),
            Self::CheckFailed { since } => {
                format!("it is unhealthy since {}: its health checks failed", since.text(now_ms))
            }
            Self::Unhealthy {} => {
                "it is unhealthy: it was registered or set so, no beat came, or its health checks failed"
                    .to_owned()
            }
            Self::Protected { instances, healthy, protect_threshold } => format!(
                "callers see it as healthy, because only {healthy} of {instances} instances are healthy and the \
                 protect threshold is {protect_threshold}"
            ),
            Self::Disabled {} => "it is disabled: callers do not see it".to_owned(),
            Self::WeightZero {} => "its weight is 0: it gets no traffic".to_owned(),
            Self::Copied { source } => {
                format!("`trine migrate --follow` copies it from {source}")
            }
        }
    }
}

impl English for MissingCause {
    fn text(&self, now_ms: u64) -> String {
        match self {
            Self::KeptAsFallback { until, doubt } => format!(
                "{}; until {}, it is listed again if no other instance takes traffic",
                reason(*doubt),
                String::from(*until)
            ),
            Self::Deregistered { at, by } => {
                format!("it was deregistered at {} by {}", at.text(now_ms), client(by))
            }
            Self::RegistrationRefused { at, reason } => {
                format!("its registration was refused at {}: {reason}", at.text(now_ms))
            }
            Self::ConnectionClosed { at, reason } => {
                let reason = reason.as_ref().map_or_else(String::new, |it| format!(" ({it})"));
                format!("its connection closed at {}{reason}", at.text(now_ms))
            }
            Self::BeatLost { at } => {
                format!("no beat came, so it was removed at {}", at.text(now_ms))
            }
            Self::OwnerDown { at, hidden, silent } => {
                owner_down(&at.text(now_ms), *hidden, &silent.join(" and "))
            }
            Self::LinkCut { node, at, silent } => format!(
                "{node} has no link to {}, so it was hidden at {}",
                silent.join(" and "),
                at.text(now_ms)
            ),
            Self::NotReceived { registered_at, by, listed_by } => format!(
                "it was registered at {} by {}, and is listed by {}, but has not arrived here",
                registered_at.text(now_ms),
                client(by),
                listed_by.join(" and ")
            ),
            Self::OtherCluster { cluster } => {
                format!("it is registered under the cluster name {cluster}")
            }
            Self::OtherGroup { group, cluster: _ } => {
                format!("it is registered in the group {group}")
            }
            Self::OtherNamespace { namespace, group, cluster: _ } => {
                format!("it is registered in the namespace {namespace} (group {group})")
            }
            Self::ClientGone { registered_at, by, closed_at, reason } => format!(
                "it was registered at {} by {}, which is closed: {reason} at {}",
                registered_at.text(now_ms),
                client(by),
                closed_at.text(now_ms)
            ),
            Self::RemovalForgotten { registered_at, by, node, started_at } => format!(
                "it was registered at {} by {}, and a later event may be lost: {node} started at {}, and a restart \
                 clears the journal",
                registered_at.text(now_ms),
                client(by),
                started_at.text(now_ms)
            ),
            Self::RemovalUnknown { registered_at, by } => format!(
                "it was registered at {} by {}, and the journal has no later event",
                registered_at.text(now_ms),
                client(by)
            ),
            Self::ServiceUnknown {} => {
                "it knows no service of this name in this namespace and group".to_owned()
            }
            Self::ListShrank { node, at, before, after } => format!(
                "the list of {node} last shrank at {}, from {before} to {after}",
                at.text(now_ms)
            ),
        }
    }
}

impl English for CallerCause {
    fn text(&self, now_ms: u64) -> String {
        match self {
            Self::StaleSubscribers { count, subscribers, since } => {
                let shown = subscribers.join(", ");
                let more = if *count > subscribers.len() { ", …" } else { "" };
                format!(
                    "{count} of its callers did not confirm the list of {} and may use an old one: {shown}{more}",
                    since.text(now_ms)
                )
            }
        }
    }
}

/// Describes the client that changed an instance.
fn client(by: &Trigger) -> String {
    match by {
        // A write over HTTP is forwarded to the responsible node. Its event names only the
        // forwarding node, not the client.
        Trigger::Message { from } => format!("a client of {from}"),
        // A forwarded write timed out, so the node that had received it from the client made the
        // change itself. Or a sweep has found that the client of an orphan had reconnected.
        Trigger::Deadline => "a client".to_owned(),
        _ => trigger(by),
    }
}

fn owner_down(at: &str, hidden: bool, silent: &str) -> String {
    let mut text = if hidden {
        format!("its owner was gone and its client did not reconnect, so it was hidden at {at}")
    } else {
        format!("its owner is gone since {at}, and its client did not reconnect")
    };
    if !silent.is_empty() {
        text += &format!("; the events of {silent} are missing");
    }
    text
}

impl English for ConfigCause {
    fn text(&self, now_ms: u64) -> String {
        match self {
            Self::Published { revision, md5, at, user, address } => format!(
                "at revision {revision} (md5 {md5}), published at {} by {}",
                at.text(now_ms),
                author(user, address)
            ),
            Self::Removed { at, revision } => {
                format!("it was removed at {} (revision {revision})", at.text(now_ms))
            }
            Self::WriteRefused { at, reason } => {
                format!("a later write was refused at {}: {reason}", at.text(now_ms))
            }
        }
    }
}

impl English for LockCause {
    fn text(&self, now_ms: u64) -> String {
        let lease = |owner: &Option<String>, token: &u64| match owner {
            Some(owner) => format!("the lease of {owner} with token {token}"),
            None => format!("the lease with token {token}"),
        };
        match self {
            Self::Held { owner, token, since, ttl_ms, renewed_at, waiters } => {
                let waiters = match waiters {
                    0 => String::new(),
                    1 => ". One waits for it".to_owned(),
                    waiters => format!(". {waiters} wait for it"),
                };
                format!(
                    "held by {owner} with token {token} since {}; the lease is of {ttl_ms} ms, renewed at {}{waiters}",
                    since.text(now_ms),
                    renewed_at.text(now_ms)
                )
            }
            Self::Granted { owner, token, at } => {
                format!("held by {owner} with token {token} since {}", at.text(now_ms))
            }
            Self::Released { owner, token, at } => {
                format!("{} was released at {}", lease(owner, token), at.text(now_ms))
            }
            Self::LeaseExpired { owner, token, at } => {
                format!("{} expired at {}", lease(owner, token), at.text(now_ms))
            }
            Self::LeaseDisconnected { owner, token, at } => {
                format!("{} ended with its connection at {}", lease(owner, token), at.text(now_ms))
            }
            Self::LeaseUndelivered { owner, token, at } => format!(
                "{} ended at {}, because its client had stopped waiting for it",
                lease(owner, token),
                at.text(now_ms)
            ),
        }
    }
}

impl English for EventGap {
    fn text(&self, now_ms: u64) -> String {
        match self {
            Self::EventsDropped { count } => {
                format!("the journals have dropped {count} older events")
            }
            Self::NodeRestarted { node, at } => format!(
                "no event since {node} started at {}, and a restart clears the journal",
                at.text(now_ms)
            ),
            Self::NodesSilent { silent } => {
                format!("no event was found, but those of {} are missing", silent.join(" and "))
            }
            Self::NoEvent { node } => format!("no event since {node} started"),
        }
    }
}

fn author(user: &str, address: &str) -> String {
    match (user, address) {
        ("", "") => "an unknown client".to_owned(),
        ("", address) => format!("a client at {address} that was not logged in"),
        (user, "") => user.to_owned(),
        (user, address) => format!("{user} from {address}"),
    }
}

pub(super) fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}
