//! Explains why an instance is listed or missing.

use super::{Explanation, Timeline};
use api_types::{
    COPIED_FROM, CallerCause, Cause, Instance, ListedCause, MissingCause, Time, Trigger,
};
use base::{Duration, NodeId};
use journal::{Event, Kind, Subject};
use naming::{ORPHAN_LISTED_TIME, Preserved};

/// Current state of an instance, besides its events.
#[derive(Debug, Default)]
pub(crate) struct InstanceFacts {
    /// The instance, if the node lists it.
    pub(crate) listed: Option<Instance>,
    /// `ListedCause::Protected`, if the service has reached its protect threshold.
    pub(crate) protection: Option<ListedCause>,
    /// Set if the node preserves the instance although its client is not heard.
    pub(crate) preserved: Option<Preserved>,
    /// Other cluster name, group or namespace in which the same address is registered.
    pub(crate) elsewhere: Option<MissingCause>,
    /// Whether the node does not know the service of the instance.
    pub(crate) is_service_unknown: bool,
    /// Other nodes that list the instance.
    pub(crate) listed_by: Vec<NodeId>,
    /// Nodes that this node cannot reach. Empty unless they are a majority of the other nodes.
    pub(crate) cut_off_from: Vec<NodeId>,
    /// Cause that names subscribers with an outdated list, if there are any.
    pub(crate) callers: Option<CallerCause>,
}

/// Explains an instance. `name` is shown in the text.
pub(crate) fn explain_instance(
    timeline: &Timeline<'_>,
    name: &str,
    facts: &InstanceFacts,
) -> Explanation {
    let node = timeline.node_name();
    let (opening, mut causes) = match &facts.listed {
        Some(instance) => {
            let causes = timeline.causes_of_listed(instance, facts);
            (format!("{node} lists {name}"), causes.into_iter().map(Cause::Listed).collect())
        }
        None => (format!("{node} does not list {name}: "), timeline.causes_of_missing(facts)),
    };
    if let (None, Some(Preserved { is_fallback: true, doubt, left })) =
        (&facts.listed, facts.preserved)
    {
        causes.push(Cause::Missing(MissingCause::KeptAsFallback {
            until: timeline.time_after(left),
            doubt: doubt.into(),
        }));
    }
    causes.extend(facts.callers.clone().map(Cause::Callers));
    Explanation { opening, exists: facts.listed.is_some(), causes }
}

fn registers(kind: &Kind) -> bool {
    matches!(kind, Kind::Registered | Kind::Adopted)
}

/// Whether the instance is no longer listed after this event. An orphan stays listed until it is
/// hidden.
fn removes(kind: &Kind) -> bool {
    matches!(kind, Kind::Deregistered | Kind::ConnectionLost | Kind::Expired | Kind::OrphanHidden)
}

fn list_length(event: &Event) -> Option<u32> {
    if let Kind::Listed { instances, .. } = event.kind { Some(instances) } else { None }
}

impl Timeline<'_> {
    fn causes_of_listed(&self, instance: &Instance, facts: &InstanceFacts) -> Vec<ListedCause> {
        let mut causes = vec![match (self.listed_since(), self.last(registers)) {
            (Some(first), Some(last)) => ListedCause::Listed {
                since: self.time_of(first),
                by: Trigger::of(&last.cause, self.names),
            },
            // The instance is listed despite a later removal event. Either that event removed
            // another client's registration at the same address, or the owner node has returned.
            (None, Some(last)) => ListedCause::StillListed {
                registered_at: self.time_of(last),
                by: Trigger::of(&last.cause, self.names),
            },
            (_, None) => ListedCause::ListedUnexplained { gap: self.gap() },
        }];
        let source = instance.metadata.get(COPIED_FROM);
        causes.extend(source.map(|source| ListedCause::Copied { source: source.to_string() }));
        causes.extend(match facts.preserved {
            Some(Preserved { is_fallback: false, doubt, left }) => {
                Some(ListedCause::Preserved { until: self.time_after(left), doubt: doubt.into() })
            }
            Some(Preserved { is_fallback: true, doubt, left }) => {
                Some(ListedCause::ListedAsFallback {
                    until: self.time_after(left),
                    doubt: doubt.into(),
                })
            }
            None => self.unreachable_owner(),
        });
        if !instance.healthy {
            causes.push(self.cause_of_unhealthy(instance));
            causes.extend(facts.protection.clone());
        }
        if !instance.enabled {
            causes.push(ListedCause::Disabled {});
        }
        if instance.weight == 0.0 {
            causes.push(ListedCause::WeightZero {});
        }
        causes
    }

    fn time_after(&self, left: Duration) -> Time {
        Time { unix_ms: self.now_ms + left.as_millis() as u64 }
    }

    fn cause_of_unhealthy(&self, instance: &Instance) -> ListedCause {
        match self.last(|kind| *kind == Kind::BecameUnhealthy) {
            Some(event) if instance.ephemeral => {
                ListedCause::BeatMissed { since: self.time_of(event) }
            }
            // A health check caused the event. If a log entry had caused it, a client would have
            // set the health status explicitly.
            Some(event) if !matches!(event.cause, journal::Cause::Log(_)) => {
                ListedCause::CheckFailed { since: self.time_of(event) }
            }
            _ => ListedCause::Unhealthy {},
        }
    }

    /// First registration since the instance was last removed. Later ones only repeat the
    /// registration of a listed instance.
    fn listed_since(&self) -> Option<&Event> {
        let is_listed = |event: &&Event| !removes(&event.kind);
        let since_removal = self.own_events().rev().take_while(is_listed);
        since_removal.filter(|event| registers(&event.kind)).last()
    }

    /// Returns `OwnerUnreachable` if the instance is currently an orphan, and will therefore be
    /// hidden soon.
    fn unreachable_owner(&self) -> Option<ListedCause> {
        let newest = self.last(|kind| registers(kind) || *kind == Kind::Orphaned)?;
        let age = Duration::from_millis(self.now_ms.saturating_sub(newest.unix_ms));
        // The journal has no event for the return of an owner. But an instance that is still listed
        // after `ORPHAN_LISTED_TIME` is no longer an orphan, so its owner is back.
        let is_orphan = newest.kind == Kind::Orphaned && age <= ORPHAN_LISTED_TIME;
        is_orphan.then(|| ListedCause::OwnerUnreachable { at: self.time_of(newest) })
    }

    fn causes_of_missing(&self, facts: &InstanceFacts) -> Vec<Cause> {
        let is_relevant = |kind: &Kind| {
            registers(kind) || removes(kind) || matches!(kind, Kind::Orphaned | Kind::Refused(_))
        };
        let newest = self.last(is_relevant);
        let elsewhere = facts.elsewhere.clone().map(Cause::Missing);
        if let Some(removal) = newest.and_then(|event| self.removal(event, facts)) {
            return std::iter::once(Cause::Missing(removal)).chain(elsewhere).collect();
        }
        if let Some(elsewhere) = elsewhere {
            return vec![elsewhere];
        }
        if newest.is_none() && facts.is_service_unknown {
            let gap = (!self.silent.is_empty()).then(|| Cause::Unknown(self.gap()));
            return [Cause::Missing(MissingCause::ServiceUnknown {})]
                .into_iter()
                .chain(gap)
                .collect();
        }
        let cause = match newest {
            Some(registration) => self.unknown_removal(registration, facts),
            None => Cause::Unknown(self.gap()),
        };
        let is_explained = !matches!(
            cause,
            Cause::Unknown(_) | Cause::Missing(MissingCause::RemovalForgotten { .. })
        );
        let shrink = if is_explained { None } else { self.last_shrink() };
        std::iter::once(cause).chain(shrink).collect()
    }

    /// Cause of a missing instance whose newest event is `event`. `None` if the event is a
    /// registration by a client that may still be connected.
    fn removal(&self, event: &Event, facts: &InstanceFacts) -> Option<MissingCause> {
        let (at, by) = (self.time_of(event), Trigger::of(&event.cause, self.names));
        let owner_down = |hidden| {
            if facts.cut_off_from.is_empty() {
                return MissingCause::OwnerDown {
                    at,
                    hidden,
                    silent: self.names.of_all(self.silent),
                };
            }
            let (node, silent) = (self.node_name(), self.names.of_all(&facts.cut_off_from));
            MissingCause::LinkCut { node, at, silent }
        };
        Some(match &event.kind {
            Kind::Deregistered => MissingCause::Deregistered { at, by },
            Kind::ConnectionLost => {
                // The removal event contains the id of the connection, unless a timer removed the
                // instance after waiting for a reconnect. In that case the id comes from the
                // registration event.
                let end =
                    self.end_of_client(event).or_else(|| self.end_of_client(self.last(registers)?));
                match end {
                    Some((at, reason)) => {
                        MissingCause::ConnectionClosed { at, reason: Some(reason) }
                    }
                    None => MissingCause::ConnectionClosed { at, reason: None },
                }
            }
            Kind::Expired => MissingCause::BeatLost { at },
            Kind::OrphanHidden => owner_down(true),
            Kind::Orphaned => owner_down(false),
            Kind::Refused(reason) => {
                MissingCause::RegistrationRefused { at, reason: reason.to_string() }
            }
            _ => {
                let (closed_at, reason) = self.end_of_client(event)?;
                MissingCause::ClientGone { registered_at: at, by, closed_at, reason }
            }
        })
    }

    /// Explains a missing instance whose newest event is a registration, so that no removal is
    /// recorded.
    fn unknown_removal(&self, registration: &Event, facts: &InstanceFacts) -> Cause {
        let (registered_at, by) =
            (self.time_of(registration), Trigger::of(&registration.cause, self.names));
        let restart = self.last_start().filter(|start| start.id > registration.id);
        Cause::Missing(if !facts.listed_by.is_empty() {
            MissingCause::NotReceived {
                registered_at,
                by,
                listed_by: self.names.of_all(&facts.listed_by),
            }
        } else if let Some(start) = restart {
            let (node, started_at) = (self.names.of(start.id.node), self.time_of(start));
            MissingCause::RemovalForgotten { registered_at, by, node, started_at }
        } else {
            MissingCause::RemovalUnknown { registered_at, by }
        })
    }

    /// Finds the connection that caused `event`, and returns when and why it was closed.
    fn end_of_client(&self, event: &Event) -> Option<(Time, String)> {
        let journal::Cause::Connection(id) = event.cause else { return None };
        self.events.iter().rev().find_map(|event| match &event.kind {
            Kind::Closed(reason) if event.subject == Subject::Connection(id) => {
                Some((self.time_of(event), reason.to_string()))
            }
            _ => None,
        })
    }

    /// Finds the latest event in which the service's instance list became shorter on some node.
    fn last_shrink(&self) -> Option<Cause> {
        self.events.iter().enumerate().rev().find_map(|(index, event)| {
            let after = list_length(event)?;
            let older = self.events[..index].iter().rev();
            let before =
                older.filter(|older| older.id.node == event.id.node).find_map(list_length)?;
            let (node, at) = (self.names.of(event.id.node), self.time_of(event));
            let shrank = MissingCause::ListShrank { node, at, before, after };
            (after < before).then_some(Cause::Missing(shrank))
        })
    }
}
