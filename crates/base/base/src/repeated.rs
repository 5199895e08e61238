//! Writes long lists in which neighbors have much in common.

use alloc::vec::Vec;
use core::ops::Range;

/// A part of each item of a list, such as the metadata of an instance. It is encoded only if it
/// differs from that of the previous item, because a copy is many times faster.
#[derive(Debug)]
pub struct Repeated<T> {
    last: Option<(T, Range<usize>)>,
}

impl<T> Default for Repeated<T> {
    fn default() -> Self {
        Self { last: None }
    }
}

impl<T: PartialEq> Repeated<T> {
    /// Appends the encoding of `value`. It must depend on nothing else, and `output` must still
    /// contain the last one.
    pub fn write(&mut self, output: &mut Vec<u8>, value: T, encode: impl FnOnce(&mut Vec<u8>, &T)) {
        match &self.last {
            Some((last, bytes)) if *last == value => output.extend_from_within(bytes.clone()),
            Some(_) | None => {
                let start = output.len();
                encode(output, &value);
                self.last = Some((value, start..output.len()));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_neighbors_are_encoded_once() {
        let (mut part, mut output, mut encoded) = (Repeated::default(), Vec::new(), Vec::new());
        for text in ["a", "a", "bc", "bc", "bc", "a"] {
            part.write(&mut output, text, |output, text| {
                output.extend_from_slice(text.as_bytes());
                encoded.push(*text);
            });
            output.push(b' ');
        }
        assert_eq!(output, b"a a bc bc bc a ");
        assert_eq!(encoded, ["a", "bc", "a"]);
    }
}
