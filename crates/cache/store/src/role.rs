//! The role of a store, in all modes.
//!
//! An [`Assignment`] comes from `REPLICAOF` or `FAILOVER`, from the cluster bus, or from the node.
//! It stays pending while the store is busy, and a later one replaces it. [`RoleState::advance`]
//! turns it into a [`Role`], which owns the data that ends with it. `change.rs` then tells the
//! other components.
//!
//! | pending role | condition | result |
//! |---|---|---|
//! | the present one, perhaps with a new lease or a new address | | [`Transition::Update`] |
//! | another one | the store is busy | it stays pending |
//! | `Leading` | the store lacks keys that it had when it was elected | it refuses the epoch, and waits |
//! | another one | otherwise | [`Transition::Change`] |
//!
//! # Invariants
//!
//! * The role never changes within a script or transaction, so the replication stream has all of
//!   its writes or none.
//! * A lease ends as soon as another role is assigned, even if that role stays pending.

mod change;
#[cfg(test)]
mod tests;

use crate::replication::{Link, LinkStatus, PrimaryAddress, Upstream};
use base::Instant;
use shards::{Epoch, Leading, Position};

/// The role that a store is told to take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Assignment {
    /// A standalone primary, or a primary on the cluster bus.
    Primary,
    /// The primary of a shard, for one epoch.
    Leading(Leading),
    /// Applies the stream of this primary.
    Replica(PrimaryAddress),
    /// A replica without a primary. It keeps its keys as they are.
    Waiting,
}

impl Assignment {
    /// The role that `REPLICAOF` assigns. `None` stands for `NO ONE`.
    pub fn replica_of(primary: Option<(String, u16)>) -> Self {
        match primary {
            Some((host, port)) => {
                Self::Replica(PrimaryAddress { host, port, upstream: Upstream::Address })
            }
            None => Self::Primary,
        }
    }
}

/// The role that a store has. See [`Assignment`] for the variants.
#[derive(Debug, Default)]
enum Role {
    #[default]
    Primary,
    Leading {
        leading: Leading,
        /// Upper bound of the writes that this primary or an earlier one has acknowledged.
        acknowledged: Position,
    },
    Replica(Box<Link>),
    Waiting {
        since: Instant,
        /// Whether the keys match a known offset of the stream.
        can_continue: bool,
    },
}

impl Role {
    fn new(assignment: Assignment, conditions: Conditions) -> Self {
        let Conditions { now, position, can_continue, .. } = conditions;
        match assignment {
            Assignment::Primary => Self::Primary,
            Assignment::Leading(leading) => {
                let Leading { lineage, epoch, .. } = leading;
                // Earlier primaries may have acknowledged all that it inherits.
                let inherited = position.filter(|position| position.lineage == lineage);
                let acknowledged = inherited.unwrap_or(Position { lineage, epoch, offset: 0 });
                Self::Leading { leading, acknowledged }
            }
            Assignment::Replica(primary) => {
                Self::Replica(Box::new(Link::new(primary, now, can_continue)))
            }
            Assignment::Waiting => Self::Waiting { since: now, can_continue },
        }
    }

    /// Applies an assignment with which the store keeps its stream and its replication links.
    /// Returns any other one.
    fn update(&mut self, next: Assignment) -> Option<Assignment> {
        match (self, next) {
            (Self::Primary, Assignment::Primary) | (Self::Waiting { .. }, Assignment::Waiting) => {}
            (Self::Leading { leading, .. }, Assignment::Leading(next))
                if leading.epoch == next.epoch =>
            {
                *leading = next
            }
            (Self::Replica(link), Assignment::Replica(primary))
                if link.continues_with(&primary) =>
            {
                link.readdress(primary)
            }
            (_, next) => return Some(next),
        }
        None
    }
}

/// The facts about a store on which a role change depends.
#[derive(Clone, Copy, Debug, Default)]
struct Conditions {
    /// Whether it is loading its files, or running a script or transaction.
    is_busy: bool,
    /// Whether its keys match a known offset of a recorded stream.
    can_continue: bool,
    now: Instant,
    position: Option<Position>,
}

/// The work that a new present role requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Transition {
    /// The role goes on. Only its lease, its replicas or the address of its primary may differ.
    Update,
    /// The store must leave its primary and its replicas.
    Change,
}

#[derive(Debug, Default)]
pub(crate) struct RoleState {
    present: Role,
    pending: Option<Assignment>,
    /// The last epoch that the store was assigned, if it has refused to lead it.
    refused: Option<Epoch>,
}

impl RoleState {
    /// Whether the store's keys change only with the stream of a primary.
    pub fn is_replica(&self) -> bool {
        matches!(self.present, Role::Replica(_) | Role::Waiting { .. })
    }

    pub fn is_pending(&self) -> bool {
        self.pending.is_some()
    }

    /// The role that the store has, or takes when it is no longer busy.
    pub fn assigned(&self) -> Assignment {
        self.pending.clone().unwrap_or_else(|| match &self.present {
            Role::Primary => Assignment::Primary,
            Role::Leading { leading, .. } => Assignment::Leading(leading.clone()),
            Role::Replica(link) => Assignment::Replica(link.primary().clone()),
            Role::Waiting { .. } => Assignment::Waiting,
        })
    }

    /// Whether the store has refused to lead the epoch of its last assignment.
    pub fn has_refused(&self) -> bool {
        self.refused.is_some()
    }

    /// Forgets the pending role, because whoever has assigned it no longer decides.
    pub fn cancel_pending(&mut self) {
        self.pending = None;
    }

    fn assign(&mut self, role: Assignment) {
        let is_refused =
            matches!(&role, Assignment::Leading(leading) if self.refused == Some(leading.epoch));
        if !is_refused {
            self.refused = None;
            self.pending = Some(role);
        }
    }

    /// Makes the pending role the present one, if the conditions allow it.
    fn advance(&mut self, conditions: Conditions) -> Option<Transition> {
        let next = self.pending.take()?;
        let Some(next) = self.present.update(next) else { return Some(Transition::Update) };
        if conditions.is_busy {
            self.pending = Some(next);
            return None;
        }
        if let Assignment::Leading(Leading { epoch, start: Some(start), .. }) = next
            && !conditions.position.is_some_and(|position| position.reaches(start))
        {
            self.refused = Some(epoch);
            self.present = Role::new(Assignment::Waiting, conditions);
        } else {
            self.present = Role::new(next, conditions);
        }
        Some(Transition::Change)
    }
}

/// The data of a replica.
impl RoleState {
    /// `None` unless the store has a primary.
    pub fn link(&self) -> Option<&Link> {
        if let Role::Replica(link) = &self.present { Some(link) } else { None }
    }

    pub fn link_mut(&mut self) -> Option<&mut Link> {
        if let Role::Replica(link) = &mut self.present { Some(link) } else { None }
    }

    /// `None` for a primary.
    pub fn link_status(&self) -> Option<LinkStatus<'_>> {
        match &self.present {
            Role::Primary | Role::Leading { .. } => None,
            Role::Replica(link) => Some(link.status()),
            Role::Waiting { since, .. } => Some(LinkStatus::without_primary(*since)),
        }
    }

    /// Whether the store is a replica that receives no stream.
    pub fn is_stale(&self) -> bool {
        self.is_replica() && !self.link().is_some_and(Link::is_online)
    }

    /// False for a replica before its first synchronisation, after an incomplete RDB file, and
    /// after damaged or unsupported data.
    pub fn can_continue(&self) -> bool {
        match &self.present {
            Role::Primary | Role::Leading { .. } => true,
            Role::Replica(link) => link.can_continue(),
            Role::Waiting { can_continue, .. } => *can_continue,
        }
    }
}

/// The data of the primary of a shard. It stops counting as soon as another role is assigned.
impl RoleState {
    /// The epoch, lease and replicas with which the store may acknowledge the writes of its shard.
    pub fn leading(&self) -> Option<&Leading> {
        match (&self.present, &self.pending) {
            (Role::Leading { leading, .. }, None) => Some(leading),
            _ => None,
        }
    }

    /// Whether a successor waits for the final position of this primary.
    pub fn is_handing_over(&self) -> bool {
        self.leading().is_some_and(|it| it.holds_writes)
    }

    /// Whether the store leads a shard, and may append to its stream.
    pub fn may_extend_shard(&self) -> bool {
        self.leading().is_some_and(|it| !it.holds_writes)
    }

    /// Whether a write is acknowledged only after replicas have confirmed it.
    pub fn awaits_replicas(&self) -> bool {
        self.leading().is_some_and(|it| it.acks.needs_replica())
    }

    /// Whether writes need a replica, and there is none.
    pub fn lacks_replica(&self) -> bool {
        self.leading().is_some_and(|it| it.acks.needs_replica() && !it.has_replica)
    }

    /// Upper bound of the acknowledged writes of the shard.
    pub fn acknowledged(&self) -> Option<Position> {
        match (&self.present, &self.pending) {
            (Role::Leading { acknowledged, .. }, None) => Some(*acknowledged),
            _ => None,
        }
    }

    /// Notes that the replies to writes up to this offset may leave.
    pub fn acknowledge(&mut self, offset: u64) {
        if let (Role::Leading { leading, acknowledged }, None) = (&mut self.present, &self.pending)
            && offset > acknowledged.offset
        {
            acknowledged.epoch = leading.epoch;
            acknowledged.offset = offset;
        }
    }
}
