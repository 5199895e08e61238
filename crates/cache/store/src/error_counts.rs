//! Counts error replies by their code, which is their first word, for `INFO errorstats`. Also
//! collects the limits that commands have reached, for the metrics.

use base::Limit;
use std::collections::BTreeMap;

/// Limits on the number of different error codes and on the length of a code. They are needed
/// because scripts can return arbitrary codes. If a code exceeds a limit, its errors are counted
/// only in `total`.
const CODES_MAX: usize = 128;
const CODE_BYTES_MAX: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct ErrorCounts {
    total: u64,
    by_code: BTreeMap<String, u64>,
    /// The last error that a command has returned to the running script, or empty. This error has
    /// not been counted yet.
    script_error: Vec<u8>,
    /// The limits that have caused errors in this turn.
    rejections: Vec<Limit>,
}

impl ErrorCounts {
    pub fn total(&self) -> u64 {
        self.total
    }

    pub fn by_code(&self) -> &BTreeMap<String, u64> {
        &self.by_code
    }

    pub fn count_rejection(&mut self, limit: Limit) {
        self.rejections.push(limit);
    }

    pub fn take_rejection(&mut self) -> Option<Limit> {
        self.rejections.pop()
    }

    /// Counts an encoded reply if it is an error.
    #[inline]
    pub fn observe(&mut self, reply: &[u8]) {
        if let [b'-', text @ ..] = reply {
            self.count(text);
        }
    }

    /// Remembers `reply` if it is an error that a command has returned to a script. The error is
    /// counted when the next error arrives or the script ends.
    pub fn observe_script_call(&mut self, reply: &[u8]) {
        if reply.first() == Some(&b'-') {
            let earlier = std::mem::replace(&mut self.script_error, reply.to_vec());
            self.observe(&earlier);
        }
    }

    /// Counts the last error that the script has received. If the script returns this error to the
    /// client, it is not counted here, because `observe` counts the reply.
    pub fn end_script(&mut self, result: &[u8]) {
        let error = std::mem::take(&mut self.script_error);
        if !result.starts_with(error.trim_ascii_end()) {
            self.observe(&error);
        }
    }

    #[cold]
    fn count(&mut self, text: &[u8]) {
        self.total += 1;
        let word = text.split(|byte| matches!(byte, b' ' | b'\r')).next().unwrap_or_default();
        // Accepts only letters, digits and `_` in a code, because other characters could break the
        // format of `INFO`.
        let is_code = (1..=CODE_BYTES_MAX).contains(&word.len())
            && word.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
        let Some(code) = std::str::from_utf8(word).ok().filter(|_| is_code) else { return };
        if let Some(count) = self.by_code.get_mut(code) {
            *count += 1;
        } else if self.by_code.len() < CODES_MAX {
            self.by_code.insert(code.to_owned(), 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invented_codes_are_bounded() {
        let mut counts = ErrorCounts::default();
        for reply in ["+OK\r\n", "-ERR a\r\n", "-ERR\r\n", "-a:b c\r\n"] {
            counts.observe(reply.as_bytes());
        }
        assert_eq!(counts.by_code, BTreeMap::from([("ERR".to_owned(), 2)]));
        (0..200).for_each(|number| counts.observe(format!("-E{number} a\r\n").as_bytes()));
        assert_eq!((counts.total, counts.by_code.len()), (203, CODES_MAX));
    }
}
