//! The role of a store, in all modes.
//!
//! A role is *assigned* by `REPLICAOF` or `FAILOVER`, by the cluster bus, or by the node. It stays pending while the store is
//! busy, and a later assignment replaces it. [`RoleState::advance`] makes every decision, and `change.rs` carries it out.
//!
//! | pending role | condition | result |
//! |---|---|---|
//! | the present one, perhaps with new terms or a new address | | [`Transition::Update`] |
//! | another one | the store is busy | it stays pending |
//! | `Leading` | the store lacks keys that it had when it was elected | it refuses the epoch, and waits |
//! | another one | otherwise | [`Transition::Change`] |
//!
//! # Invariants
//!
//! * The role never changes within a script or transaction, so the replication stream has all of its writes or none.
//! * A lease ends as soon as another role is assigned, even if that role stays pending.

mod change;
#[cfg(test)]
mod tests;

use crate::replication::Upstream;
use shards::{Epoch, Leading, Position};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Role {
    /// A standalone primary, or a primary on the cluster bus.
    #[default]
    Primary,
    /// The primary of a shard, for one epoch and on its node's terms.
    Leading(Leading),
    /// Applies the stream of the primary that clients reach at this host and port.
    Replica { host: String, port: u16, upstream: Upstream },
    /// A replica without a primary. It keeps its keys as they are.
    Waiting,
}

impl Role {
    /// The role that `REPLICAOF` assigns. `None` stands for `NO ONE`.
    pub fn replica_of(primary: Option<(String, u16)>) -> Self {
        match primary {
            Some((host, port)) => Self::Replica { host, port, upstream: Upstream::Address },
            None => Self::Primary,
        }
    }

    /// Whether the store's keys change only with the stream of a primary.
    pub fn is_replica(&self) -> bool {
        matches!(self, Self::Replica { .. } | Self::Waiting)
    }

    /// Whether the store can pass to `next` and keep its stream and its replication links.
    fn continues_as(&self, next: &Self, has_link_stopped: bool) -> bool {
        match (self, next) {
            (Self::Leading(present), Self::Leading(next)) => present.epoch == next.epoch,
            // Repeating `REPLICAOF` is how an operator restarts a link that has stopped.
            (Self::Replica { upstream: Upstream::Address, .. }, _) => {
                self == next && !has_link_stopped
            }
            (Self::Replica { upstream, .. }, Self::Replica { upstream: next, .. }) => {
                upstream == next
            }
            _ => self == next,
        }
    }
}

/// The facts about a store on which a role change depends.
#[derive(Clone, Copy, Debug, Default)]
struct Conditions {
    /// Whether it is loading its files, or running a script or transaction.
    is_busy: bool,
    /// Whether it has rejected a command of its primary, and does not reconnect by itself.
    has_link_stopped: bool,
    position: Option<Position>,
}

/// The work that a new present role requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Transition {
    /// Only terms or addresses may differ.
    Update,
    /// The store must leave its primary and its replicas.
    Change,
}

#[derive(Debug, Default)]
pub(crate) struct RoleState {
    present: Role,
    pending: Option<Role>,
    /// The last epoch that the store was assigned, if it has refused to lead it.
    refused: Option<Epoch>,
}

impl RoleState {
    pub fn is_replica(&self) -> bool {
        self.present.is_replica()
    }

    pub fn is_pending(&self) -> bool {
        self.pending.is_some()
    }

    /// The role that the store has, or takes when it is no longer busy.
    pub fn assigned(&self) -> &Role {
        self.pending.as_ref().unwrap_or(&self.present)
    }

    /// Whether the store has refused to lead the epoch of its last assignment.
    pub fn has_refused(&self) -> bool {
        self.refused.is_some()
    }

    /// The terms on which the store may acknowledge the writes of its shard.
    pub fn terms(&self) -> Option<&Leading> {
        match (&self.present, &self.pending) {
            (Role::Leading(terms), None) => Some(terms),
            _ => None,
        }
    }

    /// Forgets the pending role, because whoever has assigned it no longer decides.
    pub fn cancel_pending(&mut self) {
        self.pending = None;
    }

    fn assign(&mut self, role: Role) {
        let is_refused = matches!(&role, Role::Leading(terms) if self.refused == Some(terms.epoch));
        if !is_refused {
            self.refused = None;
            self.pending = Some(role);
        }
    }

    /// Makes the pending role the present one, if the conditions allow it.
    fn advance(&mut self, conditions: Conditions) -> Option<Transition> {
        let next = self.pending.take()?;
        if self.present.continues_as(&next, conditions.has_link_stopped) {
            self.present = next;
            return Some(Transition::Update);
        }
        if conditions.is_busy {
            self.pending = Some(next);
            return None;
        }
        if let Role::Leading(Leading { epoch, start: Some(start), .. }) = next
            && !conditions.position.is_some_and(|position| position.reaches(start))
        {
            self.refused = Some(epoch);
            self.present = Role::Waiting;
        } else {
            self.present = next;
        }
        Some(Transition::Change)
    }
}
