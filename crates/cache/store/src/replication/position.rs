//! The stream of a shard.
//!
//! Its id contains the lineage of the shard and the epoch of the primary. So the id and offset of
//! `PSYNC` are the store's [`Position`], which elections compare.

use super::{Replica, ReplicaState, Replication, StreamIds};
use crate::role::RoleState;
use base::LogIndex;
use keyspace::{Database, Keyspace};
use shards::{Acks, Epoch, Leading, Position, PromotionEvent, ReplicaReport, Run, StoreName};
use std::fmt;

/// End of the id of every stream, which tells it from a random one.
const ID_SUFFIX: &str = "00000000";

/// The first 64 bits of a random id in hexadecimal digits.
pub(crate) fn number_in(id: &str) -> Option<u64> {
    u64::from_str_radix(id.get(..16)?, 16).ok()
}

fn stream_id(Position { lineage, epoch, .. }: Position) -> String {
    format!("{lineage:016x}{:016x}{ID_SUFFIX}", epoch.0)
}

/// Lineage and epoch in the id of a stream.
fn parse_stream_id(id: &str) -> Option<(u64, Epoch)> {
    let (lineage, epoch) = id.strip_suffix(ID_SUFFIX)?.split_at_checked(16)?;
    let number = |digits| u64::from_str_radix(digits, 16).ok();
    Some((number(lineage)?, LogIndex(number(epoch)?)))
}

/// The position of the keys, as the files record it, and the database in which the stream continues
/// there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mark(pub Option<Position>, pub Database);

impl Mark {
    pub fn parse(text: &str) -> Option<Self> {
        let Some((id, offset)) = text.split_once(' ') else {
            return (text == "none").then_some(Self(None, Database::FIRST));
        };
        let (lineage, epoch) = parse_stream_id(id)?;
        let (offset, database) = offset.split_once(' ').unwrap_or((offset, "0"));
        let position = Position { lineage, epoch, offset: offset.parse().ok()? };
        Some(Self(Some(position), Database::parse(database.as_bytes())?))
    }
}

impl fmt::Display for Mark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(Some(position), database) = *self else { return f.write_str("none") };
        write!(f, "{} {}", stream_id(position), position.offset)?;
        if database == Database::FIRST { Ok(()) } else { write!(f, " {database}") }
    }
}

impl Replication {
    /// `None` if the stream belongs to no shard, or the keys do not fit it.
    pub fn position(&self, role: &RoleState, keyspace: &Keyspace) -> Option<Position> {
        let (lineage, epoch) = parse_stream_id(self.id())?;
        self.fits_stream(role, keyspace).then_some(Position {
            lineage,
            epoch,
            offset: self.offset(),
        })
    }

    pub fn mark(&self, role: &RoleState, keyspace: &Keyspace) -> Mark {
        Mark(self.position(role, keyspace), self.database)
    }

    /// Prepares the stream for a shard, at the position of the loaded keys if they have one.
    pub fn join_shard(&mut self, position: Option<Position>, keyspace: &Keyspace) {
        if let Some(position) = position {
            self.ids.rename(stream_id(position));
            self.restart_stream(position.offset);
        }
        self.backlog.scale_to(keyspace.memory_limit().0);
    }

    /// Continues in the database in which the loaded files end.
    pub fn restore_database(&mut self, mark: Option<Mark>) {
        self.database = mark.map(|mark| mark.1).unwrap_or_default();
    }

    /// Turns the stream that the store had on the bus into epoch 0 of a shard. A primary and its
    /// replicas derive the same lineage from its id.
    pub fn convert_bus_stream(&mut self) {
        if let Some(lineage) = number_in(self.id()) {
            self.ids =
                StreamIds::new(stream_id(Position { lineage, epoch: LogIndex(0), offset: 0 }));
            self.backlog.is_active = true;
        }
    }

    /// Names the stream after a new epoch. Returns the offset at which it continues, or `None` if
    /// it starts empty because the keys at `position` are not those of the shard.
    pub fn begin_epoch(&mut self, leading: &Leading, position: Option<Position>) -> Option<u64> {
        let Leading { lineage, epoch, .. } = *leading;
        let id = stream_id(Position { lineage, epoch, offset: 0 });
        // A confirmation from an earlier epoch must not pass for one of this epoch.
        // `LeaseHandler::apply_role` asks anew.
        self.confirm_every_write(false);
        let inherited = position.filter(|position| position.lineage == lineage);
        if inherited.is_some() {
            self.ids.rename(id);
        } else {
            self.ids = StreamIds::new(id);
            self.restart_stream(0);
        }
        inherited.map(|position| position.offset)
    }

    /// The writes that a store loses because its offset lies beyond the end of the former stream.
    pub fn divergence(&self, store: StoreName, id: &[u8], offset: u64) -> Option<PromotionEvent> {
        let (former, end) = self.ids.former()?;
        (id == former.as_bytes() && offset > end).then(|| PromotionEvent::Discarded {
            store,
            offset: end,
            bytes: offset - end,
        })
    }

    /// The stores that receive the stream.
    fn online_stores(&self) -> impl Iterator<Item = (StoreName, Run, &Replica)> {
        let online = self.replicas.values().filter(|it| it.state == ReplicaState::Online);
        online.filter_map(|it| it.store.map(|(name, run)| (name, run, it)))
    }

    /// The offsets up to which these stores have applied the stream.
    pub fn store_offsets(&self) -> impl Iterator<Item = (StoreName, u64)> {
        self.online_stores().map(|(store, _, it)| (store, it.offset))
    }

    /// The offsets that they have confirmed, as far as they count for an acknowledgement.
    pub fn confirmations(
        &self,
        role: &RoleState,
    ) -> impl Iterator<Item = (StoreName, ReplicaReport)> {
        let needs_disk = role.leading().is_some_and(|it| it.acks == Acks::Durable);
        self.online_stores().map(move |(store, run, replica)| {
            let offset =
                if needs_disk { replica.durable_offset.unwrap_or(0) } else { replica.offset };
            (store, ReplicaReport { run, offset })
        })
    }

    /// Offset that all awaited replicas have confirmed. `None` if no replica is awaited.
    pub fn replicated(&self, role: &RoleState) -> Option<u64> {
        let offset = |store: &StoreName| {
            self.confirmations(role)
                .find(|(other, _)| other == store)
                .map_or(0, |(_, it)| it.offset)
        };
        role.leading()?.awaited.iter().map(offset).min()
    }
}
