//! The first line of a script, such as `#!lua flags=no-writes`.

use crate::{commands::shown, inline};
use keyspace::CommandError;

/// Maximum length of the first line, if it begins with `#!`.
const LINE_BYTES_MAX: usize = 64 * 1024;

/// Flags that a script declares in its first line, or a function when it is registered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ScriptFlags {
    /// Whether the script has a `#!` line. If such a script lacks `no-writes` and the store refuses
    /// writes, the whole script is refused before it starts. A script without the line always
    /// starts, and each of its commands is checked separately.
    pub are_declared: bool,
    /// `no-writes`
    pub is_read_only: bool,
    /// `allow-oom`
    pub ignores_memory_limit: bool,
    /// `allow-cross-slot-keys`
    pub allows_slots: bool,
    /// `no-cluster`
    pub refuses_cluster: bool,
    /// `allow-stale`
    pub allows_stale: bool,
}

impl ScriptFlags {
    /// Reads the flags of a function. Returns `None` if one is unknown.
    pub fn of_function(names: &[Vec<u8>]) -> Option<Self> {
        let mut flags = Self { are_declared: true, ..Self::default() };
        for name in names {
            *flags.field(name)? = true;
        }
        Some(flags)
    }

    /// Names of the flags that are set.
    pub fn names(mut self) -> Vec<&'static str> {
        self.fields().into_iter().filter(|(_, is_set)| **is_set).map(|(name, _)| name).collect()
    }

    fn field(&mut self, wanted: &[u8]) -> Option<&mut bool> {
        self.fields().into_iter().find(|(name, _)| name.as_bytes() == wanted).map(|(_, it)| it)
    }

    fn fields(&mut self) -> [(&'static str, &mut bool); 5] {
        [
            ("no-writes", &mut self.is_read_only),
            ("allow-oom", &mut self.ignores_memory_limit),
            ("allow-stale", &mut self.allows_stale),
            ("no-cluster", &mut self.refuses_cluster),
            ("allow-cross-slot-keys", &mut self.allows_slots),
        ]
    }
}

/// Parses the first line if it begins with `#!`, and returns the flags and the remaining code. The
/// returned code begins with the line break of the `#!` line, so that line numbers in error
/// messages stay correct.
pub(crate) fn split_shebang(text: &[u8]) -> Result<(ScriptFlags, &[u8]), CommandError> {
    if !text.starts_with(b"#!") {
        return Ok((ScriptFlags::default(), text));
    }
    let end = memchr::memchr(b'\n', text)
        .filter(|end| *end <= LINE_BYTES_MAX)
        .ok_or("ERR Invalid script shebang")?;
    let (line, code) = text.split_at(end);
    let words = inline::split(line).map_err(|_| "ERR Invalid engine in script shebang")?;
    let words = words.borrow();
    if &words[0] != b"#!lua" {
        return Err(refuse("Unexpected engine in script shebang", &words[0]));
    }
    let mut flags = ScriptFlags { are_declared: true, ..ScriptFlags::default() };
    for word in words.iter_from(1) {
        let names = word.strip_prefix(b"flags=");
        let names = names.ok_or_else(|| refuse("Unknown lua shebang option", word))?;
        for name in names.split(|byte| *byte == b',').filter(|_| !names.is_empty()) {
            *flags
                .field(name)
                .ok_or_else(|| refuse("Unexpected flag in script shebang", name))? = true;
        }
    }
    Ok((flags, code))
}

fn refuse(reason: &str, word: &[u8]) -> CommandError {
    CommandError::Other(format!("ERR {reason}: {}", shown(word)).into())
}
