//! Streams in the RDB format.

use super::{
    ConsumerGroup, Delivery, NAME_BYTES_MAX, NODE_ENTRIES_MAX, NodeLimits, PendingEntry, Stream,
    StreamEntries, is_within_limits,
};
use rdb::{Error, StreamId, StreamPart};

/// Loaded nodes keep their borders, unless they exceed this size.
const LOADED_BYTES_MAX: usize = 64 * 1024;

/// The next part to write. The numbers are ranks: of the group, of its consumer, and of the item.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum StreamCursor {
    #[default]
    Start,
    Node(usize),
    Group(usize),
    Pending(usize, usize),
    Consumer(usize, usize),
    Owner(usize, usize, usize),
}

fn signed(number: u64) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}

impl Stream {
    /// Writes parts until the output has the length `end`. Returns true if there may be more.
    pub fn write_part(&self, cursor: &mut StreamCursor, output: &mut Vec<u8>, end: usize) -> bool {
        while output.len() < end {
            let Some(next) = self.write_next(*cursor, output) else { return false };
            *cursor = next;
        }
        true
    }

    fn write_next(&self, cursor: StreamCursor, output: &mut Vec<u8>) -> Option<StreamCursor> {
        use StreamCursor::{Consumer, Group, Node, Owner, Pending, Start};
        let (count, next) = match cursor {
            Start => (self.entries.nodes.len(), Node(0)),
            Node(rank) => {
                if let Some(node) = self.entries.nodes.at(rank) {
                    rdb::write_node(output, node.base, node.shared(), node.len(), node.iter());
                    return Some(Node(rank + 1));
                }
                let StreamEntries { last_id, max_deleted, added, .. } = self.entries;
                let (len, first_id, added) =
                    (self.len() as u64, self.entries.first_id(), added as u64);
                StreamPart::Counters { len, last_id, first_id, max_deleted, added }.write(output);
                (self.groups.len(), Group(0))
            }
            Group(rank) => {
                let group @ &ConsumerGroup { last_id, entries_read, .. } = self.groups.at(rank)?;
                StreamPart::Group { name: &group.name, last_id, entries_read }.write(output);
                (group.pending.len(), Pending(rank, 0))
            }
            Pending(rank, item) => {
                let ConsumerGroup { name: group, pending, consumers, .. } = self.groups.at(rank)?;
                if let Some(&PendingEntry { id, delivery, .. }) = pending.at(item) {
                    let (delivered_at, deliveries) = (delivery.at, delivery.count as u64);
                    StreamPart::Pending { group, id, delivered_at, deliveries }.write(output);
                    return Some(Pending(rank, item + 1));
                }
                (consumers.len(), Consumer(rank, 0))
            }
            Consumer(rank, member) => {
                let ConsumerGroup { name: group, consumers, .. } = self.groups.at(rank)?;
                let Some(consumer) = consumers.at(member) else { return Some(Group(rank + 1)) };
                let (name, seen_at) = (&consumer.name, consumer.seen_at);
                StreamPart::Consumer { group, name, seen_at, active_at: seen_at }.write(output);
                (consumer.pending.len(), Owner(rank, member, 0))
            }
            Owner(rank, member, item) => {
                let ConsumerGroup { name: group, consumers, .. } = self.groups.at(rank)?;
                let consumer = consumers.at(member)?;
                let Some(&id) = consumer.pending.at(item) else {
                    return Some(Consumer(rank, member + 1));
                };
                StreamPart::Owner { group, consumer: &consumer.name, id }.write(output);
                return Some(Owner(rank, member, item + 1));
            }
        };
        StreamPart::Count(count).write(output);
        Some(next)
    }

    /// Adds a part that was read. The result is a stream that commands can create, because slots
    /// move as commands.
    pub fn load(&mut self, part: StreamPart<'_>) -> Result<(), Error> {
        match part {
            StreamPart::Group { name, .. } | StreamPart::Consumer { name, .. }
                if name.len() > NAME_BYTES_MAX =>
            {
                Err(Error::Unsupported("names of groups and consumers above 4096 bytes"))
            }
            StreamPart::Entry { fields, .. } if !is_within_limits(fields) => {
                Err(Error::Unsupported("stream entries above 128 MiB or 500000 fields"))
            }
            _ => self
                .add_part(part)
                .ok_or(Error::Corrupt("the parts of a stream contradict each other")),
        }
    }

    fn add_part(&mut self, part: StreamPart<'_>) -> Option<()> {
        let Self { entries, groups } = self;
        match part {
            StreamPart::Entry { id, fields, begins_node } => {
                let bytes =
                    LOADED_BYTES_MAX.saturating_sub(fields.names.len() + fields.values.len());
                let limits =
                    NodeLimits { entries: if begins_node { 0 } else { NODE_ENTRIES_MAX }, bytes };
                (id > entries.last_id).then(|| entries.push(id, fields, limits))
            }
            StreamPart::Counters { len, last_id, max_deleted, added, .. } => {
                (len == entries.len() as u64 && last_id >= entries.last_id).then(|| {
                    (entries.last_id, entries.max_deleted) = (last_id, max_deleted.min(last_id));
                    entries.added = signed(added.max(len));
                })
            }
            StreamPart::Group { name, last_id, entries_read } => {
                let read = entries_read.or_else(|| entries.added_until(last_id));
                let group = ConsumerGroup::new(name, last_id, read.filter(|read| *read >= 0));
                groups.insert(group).is_none().then_some(())
            }
            StreamPart::Pending { group, id, delivered_at, deliveries } => {
                let delivery = Delivery { at: delivered_at.max(0), count: signed(deliveries) };
                let pending = PendingEntry { id, owner: None, delivery };
                let former = groups.update(group, |group| group.pending.insert(pending))?;
                (former.is_none() && id > StreamId::MIN).then_some(())
            }
            StreamPart::Consumer { group, name, seen_at, active_at } => {
                groups.update(group, |group| {
                    group.add_consumer(name, seen_at.max(0)).then_some(())?;
                    group
                        .consumers
                        .update(name, |it| it.active_at = (active_at >= 0).then_some(active_at))
                })?
            }
            StreamPart::Owner { group, consumer, id } => groups.update(group, |group| {
                let delivery = group.pending.get(&id).filter(|it| it.owner.is_none())?.delivery;
                group.add_consumer(consumer, delivery.at);
                group.assign(id, consumer, delivery);
                Some(())
            })?,
            StreamPart::Count(_) => None,
        }
    }
}
