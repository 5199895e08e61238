//! Records effects of commands.
//!
//! An effect is the command that is written to the log. Most commands are logged unchanged. A
//! command that depends on time or randomness is replaced in the log: `EXPIRE` is logged as
//! `PEXPIREAT`, and `SPOP` as `SREM`. Effects are recorded only while the log has a reader, such as
//! a replica or the append-only file.

use crate::{
    arguments::{Arguments, OwnedArguments},
    command::Command,
    databases::Database,
    reply::{Protocol, ReplyWriter},
};
use slots::SlotSet;
use std::mem;

const MULTI: &[u8] = b"*1\r\n$5\r\nMULTI\r\n";
const EXEC: &[u8] = b"*1\r\n$4\r\nEXEC\r\n";
/// Size of the items from which a long effect continues in another command.
const PART_BYTES: usize = 1 << 20;
/// Up to this size, effects are copied to their reader, so that the buffer is reused. Above it, the
/// reader gets the buffer.
const COPIED_BYTES_MAX: usize = 1 << 20;
/// Least size of an argument's framing.
const FRAME_BYTES: usize = "$0\r\n\r\n".len();

#[derive(Debug, Default)]
pub(crate) struct Effects {
    pub has_reader: bool,
    /// The database of the running command.
    pub selected: Database,
    /// The database that a reader has selected: at the end of `log`, at `group`, and before `log`.
    logged: Database,
    at_group: Database,
    pub taken: Database,
    /// Whether a reader may be in another database than `logged`.
    needs_select: bool,
    /// Encoded effects that no reader has taken yet.
    log: Vec<u8>,
    /// Offset in `log` at which the current group starts. A group holds the effects of one command,
    /// script or transaction.
    group: usize,
    /// Number of effects in the current group.
    group_len: usize,
    /// Encoded commands that are logged instead of the running command.
    named: Vec<u8>,
    named_len: usize,
    /// The slots that move to another store, and a copy of their effects.
    pub export: Option<Box<(SlotSet, Vec<u8>)>>,
}

impl Effects {
    /// Adds a replacement command, which is recorded instead of the current command. A command can
    /// have several replacements.
    pub fn name<'a, I>(&mut self, args: I)
    where
        I: IntoIterator<Item = &'a [u8], IntoIter: Clone>,
    {
        if self.has_reader {
            write_command(&mut self.named, args.into_iter());
            self.named_len += 1;
        }
    }

    /// Like [`Self::name`], for a command with any number of items between `head` and `tail`.
    /// Without items, it adds nothing.
    ///
    /// Readers limit the size of a command, so a long one is split. Each part repeats `head`, and
    /// therefore has at least as many bytes of items: a long key at most doubles the effect.
    pub fn name_in_parts<T: AsRef<[u8]>, const N: usize>(
        &mut self,
        head: &[&[u8]],
        items: impl Iterator<Item = [T; N]>,
        tail: &[&[u8]],
    ) {
        if !self.has_reader {
            return;
        }
        let part_bytes = PART_BYTES.max(head.iter().map(|arg| arg.len()).sum());
        let mut items = items.peekable();
        while items.peek().is_some() {
            let mut part = OwnedArguments::default();
            let mut bytes = 0;
            while bytes < part_bytes
                && let Some(item) = items.next()
            {
                for arg in item {
                    bytes += FRAME_BYTES + arg.as_ref().len();
                    part.push(arg.as_ref());
                }
            }
            let args = head.iter().copied().chain(part.borrow().iter_from(0));
            self.name(args.chain(tail.iter().copied()));
        }
    }

    /// Whether [`Self::record`] would log the running command as it was sent.
    pub fn logs_verbatim(&self) -> bool {
        self.has_reader && self.named_len == 0
    }

    /// Records the effect of a command that has changed something.
    pub fn record(&mut self, command: &Command, args: Arguments<'_>) {
        if !self.has_reader {
            return self.discard();
        }
        // In a cluster, all keys of a command have the same slot.
        let key = || Some(&args[command.keys_in(args).first()?.0]);
        let append = |log: &mut Vec<u8>, named: &[u8]| match named {
            [] => write_command(log, args.iter_from(0)),
            _ => log.extend_from_slice(named),
        };
        if let Some(exported) = exported(&mut self.export, key) {
            append(exported, &self.named);
        }
        self.begin(self.named_len.max(1));
        if self.named.len() > COPIED_BYTES_MAX.max(self.log.len()) {
            let earlier = mem::replace(&mut self.log, mem::take(&mut self.named));
            self.log.splice(..0, earlier);
        } else {
            append(&mut self.log, &self.named);
        }
        self.discard();
    }

    /// Records a `DEL` for a key that the store has removed on its own, for example because the key
    /// expired. In the log, the `DEL` precedes the current command.
    pub fn record_removal(&mut self, key: &[u8]) {
        self.record_unasked(key, [b"DEL", key]);
    }

    /// Records a change of a key that no command has requested. In the log, it precedes the current
    /// command.
    pub fn record_unasked<'a, I>(&mut self, key: &[u8], args: I)
    where
        I: IntoIterator<Item = &'a [u8], IntoIter: Clone>,
    {
        let args = args.into_iter();
        if let Some(exported) = exported(&mut self.export, || Some(key)) {
            write_command(exported, args.clone());
        }
        self.record_command(args);
    }

    /// Appends a command to the log.
    pub fn record_command<'a, I>(&mut self, args: I)
    where
        I: IntoIterator<Item = &'a [u8], IntoIter: Clone>,
    {
        if self.has_reader {
            self.begin(1);
            write_command(&mut self.log, args.into_iter());
        }
    }

    /// Discards the replacements for the current command, for example because the command has
    /// changed nothing.
    pub fn discard(&mut self) {
        self.named.clear();
        self.named_len = 0;
    }

    /// Counts `effects` more effects in the current group. When the group gets its second effect,
    /// inserts `MULTI` at the start of the group.
    fn begin(&mut self, effects: usize) {
        if self.selected != self.logged || self.needs_select {
            self.write_select();
        }
        if self.group_len < 2 && self.group_len + effects > 1 {
            self.log.splice(self.group..self.group, MULTI.iter().copied());
        }
        self.group_len += effects;
    }

    /// As in Redis 7.0, the first `SELECT` of a transaction precedes its `MULTI`. It must be in
    /// lower case: in a torn file, a `SELECT` in upper case shows that Redis has appended to it.
    #[cold]
    fn write_select(&mut self) {
        (self.logged, self.needs_select) = (self.selected, false);
        write_command(&mut self.log, [b"select", self.selected.to_string().as_bytes()].into_iter());
        if self.group_len == 0 {
            self.end_group();
        }
    }

    /// Writes a `SELECT` before the next effect.
    pub fn reselect(&mut self) {
        self.needs_select = true;
    }

    /// Ends the current group of effects. Appends `EXEC` if the group has more than one effect.
    pub fn end_group(&mut self) {
        if self.group_len > 1 {
            self.log.extend_from_slice(EXEC);
        }
        (self.group, self.at_group) = (self.log.len(), self.logged);
        self.group_len = 0;
    }

    /// Size of the effects that no reader has taken yet.
    pub fn len(&self) -> usize {
        self.log.len()
    }

    /// Size of the effects in the current group.
    pub fn group_bytes(&self) -> usize {
        self.log.len() - self.group
    }

    /// Moves all complete groups to the end of `log`.
    pub fn take(&mut self, log: &mut Vec<u8>) {
        if self.group > COPIED_BYTES_MAX.max(log.len()) {
            let open_group = self.log.split_off(self.group);
            let earlier = mem::replace(log, mem::replace(&mut self.log, open_group));
            log.splice(..0, earlier);
        } else {
            log.extend_from_slice(&self.log[..self.group]);
            self.log.drain(..self.group);
        }
        (self.group, self.taken) = (0, self.at_group);
    }
}

/// The effects for the next owner, if the slot of `key` is being exported.
fn exported<'a, 'k>(
    export: &'a mut Option<Box<(SlotSet, Vec<u8>)>>,
    key: impl FnOnce() -> Option<&'k [u8]>,
) -> Option<&'a mut Vec<u8>> {
    let (slots, exported) = export.as_deref_mut()?;
    slots.contains(slots::slot(key()?)).then_some(exported)
}

/// Encodes a command as clients send it.
pub fn write_command<'a>(log: &mut Vec<u8>, args: impl Iterator<Item = &'a [u8]> + Clone) {
    let mut command = ReplyWriter::new(log, Protocol::V2);
    command.array(args.clone().count());
    args.for_each(|arg| command.bulk(arg));
}
