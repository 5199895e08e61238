//! Limit for commands that read a whole value each time they name its key.
//!
//! Without repeated keys, such a command reads at most the stored data. With them, the client
//! chooses a factor.

use crate::{
    call::Call,
    command::{Command, Flag},
    error::CommandError,
};
use std::collections::BTreeMap;

/// Groups of the commands that combine the values of several keys.
const GROUPS: [&str; 4] = ["set", "sorted-set", "bitmap", "hyperloglog"];
/// A key can be named this often without counting, for example as the destination and as two
/// sources.
const FREE_MENTIONS: usize = 3;
/// Maximum size of the values that one command reads again, in bytes.
const REPEATED_BYTES_MAX: usize = 64 << 20;
/// Size that a value counts at least, because even a sparse HyperLogLog stands for this many
/// registers.
const VALUE_BYTES_MIN: usize = 16 * 1024;

impl Call<'_, '_> {
    /// Refuses a command that would read the same values too often. A command of a log is never
    /// refused, because it has run before.
    pub(crate) fn check_repeats(&mut self, command: &Command) -> Result<(), CommandError> {
        if self.args.len() <= FREE_MENTIONS + 1
            || !GROUPS.contains(&command.group)
            || command.has(Flag::Fast)
            || self.caller.output_budget.is_none()
        {
            return Ok(());
        }
        let (mut mentions, mut bytes) = (BTreeMap::<&[u8], usize>::new(), 0);
        for (number, _) in command.keys_in(self.args) {
            let key = self.arg(number)?;
            let count = mentions.entry(key).or_default();
            *count += 1;
            if *count > FREE_MENTIONS {
                bytes += self.keyspace.key_size(key).map_or(0, |size| size.max(VALUE_BYTES_MIN));
            }
            if bytes > REPEATED_BYTES_MAX {
                return Err("ERR the command would read more than 64 MiB of values again: name each key once".into());
            }
        }
        Ok(())
    }
}
