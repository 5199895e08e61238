//! Writes a stream as short commands of Redis 7.0.
//!
//! `XCLAIM` creates a pending entry only if the entry exists, but that may be deleted. So the
//! groups come first, and each pending entry is claimed from a placeholder. The real entries
//! follow. The idle times of consumers begin anew.

use crate::{
    arguments::OwnedArguments,
    log::write_command,
    value::stream::{PendingEntry, Stream},
};

/// The next command to write. The numbers are ranks: of the group or node, and of the item in it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum StreamStep {
    #[default]
    Create,
    Group(usize),
    Consumer(usize, usize),
    Pending(usize, usize),
    Entries(usize, usize),
    /// Comes last, because newer servers limit `ENTRIESREAD` to the number of added entries.
    Position(usize),
}

fn write(log: &mut Vec<u8>, args: &[&[u8]]) {
    write_command(log, args.iter().copied());
}

/// Size of the names that the commands repeat, while the stream stores them once: of the key,
/// groups, consumers and fields.
pub(super) fn repeated_bytes(key: &[u8], stream: &Stream) -> usize {
    let nodes = stream.entries.nodes.iter();
    let mut bytes: usize =
        nodes.map(|node| node.len() * (key.len() + node.shared().names.len())).sum();
    for group in stream.groups.iter() {
        bytes += 4 * key.len();
        for consumer in group.consumers.iter() {
            bytes += key.len() + group.name.len();
            bytes +=
                consumer.pending.len() * (2 * key.len() + group.name.len() + consumer.name.len());
        }
    }
    bytes
}

impl StreamStep {
    /// Writes a few commands. Returns false, and starts again, at the end of the stream.
    pub fn write(&mut self, key: &[u8], stream: &Stream, log: &mut Vec<u8>) -> bool {
        let next = self.write_next(key, stream, log);
        *self = next.unwrap_or_default();
        next.is_some()
    }

    fn write_next(self, key: &[u8], stream: &Stream, log: &mut Vec<u8>) -> Option<Self> {
        Some(match self {
            Self::Create => {
                write(log, &[b"XADD", key, b"0-1", b"", b""]);
                Self::Group(0)
            }
            Self::Group(rank) => {
                write(log, &[b"XTRIM", key, b"MAXLEN", b"0"]);
                write(log, &[b"XSETID", key, b"0-0"]);
                let Some(group) = stream.groups.at(rank) else { return Some(Self::Entries(0, 0)) };
                write(log, &[b"XGROUP", b"CREATE", key, &group.name, b"0-0"]);
                Self::Consumer(rank, 0)
            }
            Self::Consumer(rank, item) => {
                let group = stream.groups.at(rank)?;
                let Some(consumer) = group.consumers.at(item) else {
                    return Some(Self::Pending(rank, 0));
                };
                write(log, &[b"XGROUP", b"CREATECONSUMER", key, &group.name, &consumer.name]);
                Self::Consumer(rank, item + 1)
            }
            Self::Pending(rank, item) => {
                let group = stream.groups.at(rank)?;
                let Some(pending) = group.pending.at(item) else {
                    return Some(Self::Group(rank + 1));
                };
                write_pending(key, &group.name, pending, log);
                Self::Pending(rank, item + 1)
            }
            Self::Entries(rank, item) => write_entries(key, stream, rank, item, log),
            Self::Position(rank) => {
                let group = stream.groups.at(rank)?;
                let (id, read) =
                    (group.last_id.text(), group.entries_read.unwrap_or(-1).to_string());
                write(
                    log,
                    &[b"XGROUP", b"SETID", key, &group.name, &id, b"ENTRIESREAD", read.as_bytes()],
                );
                Self::Position(rank + 1)
            }
        })
    }
}

fn write_pending(key: &[u8], group: &[u8], pending: &PendingEntry, log: &mut Vec<u8>) {
    let id = pending.id.text();
    let [time, count] =
        [pending.delivery.at, pending.delivery.count].map(|it| it.to_string().into_bytes());
    write(log, &[b"XADD", key, b"MAXLEN", b"1", &id, b"", b""]);
    let options = [&b"TIME"[..], &time, b"RETRYCOUNT", &count, b"FORCE", b"JUSTID"];
    write_command(
        log,
        [b"XCLAIM", key, group, pending.consumer(), b"0", &id].into_iter().chain(options),
    );
}

/// Writes entries of one node, or the counters after the last node.
fn write_entries(
    key: &[u8],
    Stream { entries, .. }: &Stream,
    rank: usize,
    first: usize,
    log: &mut Vec<u8>,
) -> StreamStep {
    let Some(node) = entries.nodes.at(rank) else {
        let (last, deleted) = (entries.last_id.text(), entries.max_deleted.text());
        let added = entries.added.to_string().into_bytes();
        write(log, &[b"XSETID", key, &last, b"ENTRIESADDED", &added, b"MAXDELETEDID", &deleted]);
        return StreamStep::Position(0);
    };
    for (item, (id, fields)) in node.iter().enumerate().skip(first) {
        let mut args: OwnedArguments = [b"XADD", key, &id.text()].into_iter().collect();
        fields.scalars().for_each(|scalar| args.push(scalar.text(&mut itoa::Buffer::new())));
        write_command(log, args.borrow().iter_from(0));
        if log.len() >= super::writer::PART_BYTES {
            return StreamStep::Entries(rank, item + 1);
        }
    }
    StreamStep::Entries(rank + 1, 0)
}
