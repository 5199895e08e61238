//! Checks that the history of the cache's clients is linearizable. It sees only what they send and
//! receive.
//!
//! Each key is a list to which clients append unique numbers. A reply therefore shows where its
//! operation belongs in the order of that key, and no search is needed (Kingsbury and Alvaro,
//! "Elle", 2020). These rules remain:
//!
//! 1. All replies agree about the number at each position, and no number has two positions.
//! 2. A read has all that any reply showed before the read began. A write lands behind that.
//! 3. A number appears only in the list to which it was sent, and never if its write was rejected.
//!
//! A write without a reply may take effect at any later time, or never.

use super::clients::Operation;
use std::collections::BTreeMap;

/// The reply to an operation.
#[derive(Debug)]
pub(super) enum Outcome {
    /// The list has this length after the write.
    Appended(usize),
    Read(Vec<u64>),
    Rejected,
}

/// An operation that has begun, and was not rejected.
struct Call {
    operation: Operation,
    /// The greatest length of its list that a reply had shown when it began.
    known_length: usize,
}

#[derive(Default)]
pub(super) struct History {
    /// Operations up to this number began before the check, and may have had any outcome.
    unchecked: u64,
    calls: BTreeMap<u64, Call>,
    /// For each key, the numbers that replies have shown, by their position from 1.
    lists: BTreeMap<usize, BTreeMap<usize, u64>>,
    /// The position of each of these numbers.
    positions: BTreeMap<u64, usize>,
}

impl History {
    /// Checks the operations after the one with this number.
    pub fn after(unchecked: u64) -> Self {
        Self { unchecked, ..Self::default() }
    }

    pub fn begin(&mut self, operation: Operation) {
        let last = self.lists.get(&operation.key).and_then(BTreeMap::last_key_value);
        let known_length = last.map_or(0, |(position, _)| *position);
        self.calls.insert(operation.number, Call { operation, known_length });
    }

    pub fn end(&mut self, operation: Operation, outcome: Outcome) -> Result<(), String> {
        let Operation { key, number, .. } = operation;
        let Some(&Call { known_length, .. }) = self.calls.get(&number) else { return Ok(()) };
        let result = match outcome {
            Outcome::Appended(length) => self.place(key, length, number),
            Outcome::Read(list) if list.len() < known_length => {
                Err(format!("has {} elements, but had {known_length} before", list.len()))
            }
            Outcome::Read(list) => {
                (1..).zip(list).try_for_each(|(position, number)| self.place(key, position, number))
            }
            Outcome::Rejected if self.positions.contains_key(&number) => {
                Err(format!("has {number}, which is rejected"))
            }
            Outcome::Rejected => {
                self.calls.remove(&number);
                Ok(())
            }
        };
        result.map_err(|problem| format!("not linearizable: key{key} {problem} ({operation:?})"))
    }

    /// Notes that a reply has shown a number at this position.
    fn place(&mut self, key: usize, position: usize, number: u64) -> Result<(), String> {
        match self.lists.entry(key).or_default().insert(position, number) {
            Some(known) if known == number => return Ok(()),
            Some(known) => return Err(format!("has {number} at {position}, where {known} was")),
            None => {}
        }
        if let Some(other) = self.positions.insert(number, position) {
            return Err(format!("has {number} at both {other} and {position}"));
        }
        let is_its_write = |call: &&Call| call.operation.key == key && !call.operation.is_read;
        match self.calls.get(&number).filter(is_its_write) {
            Some(call) if position > call.known_length => Ok(()),
            Some(_) => Err(format!("has {number} at {position}, ahead of an earlier write")),
            None if number <= self.unchecked => Ok(()),
            None => Err(format!("has {number}, which was rejected or never sent")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `w1` and `r2` begin an operation. `w1=3` and `r2=1,4` end it with a length or a list, and
    /// `w1=!` with an error.
    fn is_linearizable(script: &str) -> bool {
        let mut history = History::default();
        script.split(' ').all(|step| {
            let is_read = step.starts_with('r');
            let operation = Operation { key: 0, number: step[1..2].parse().unwrap(), is_read };
            let outcome = match step.get(3..) {
                None => {
                    history.begin(operation);
                    return true;
                }
                Some("!") => Outcome::Rejected,
                Some(list) if is_read => {
                    Outcome::Read(list.split(',').flat_map(str::parse).collect())
                }
                Some(length) => Outcome::Appended(length.parse().unwrap()),
            };
            history.end(operation, outcome).is_ok()
        })
    }

    #[test]
    fn concurrent_and_unanswered_operations_have_any_order() {
        for script in ["w1 w2 w1=2 w2=1 r3 r3=2,1", "w1 r2 w1=1 r2=", "w1 r2 r2= r3 r3=1"] {
            assert!(is_linearizable(script), "{script}");
        }
    }

    #[test]
    fn each_anomaly_is_reported() {
        for (anomaly, script) in [
            ("stale read", "w1 w1=1 r2 r2="),
            ("dirty read", "w1 r2 r2=1 r3 r3="),
            ("lost write", "w1 w1=1 w2 w2=1"),
            ("repeated write", "w1 r2 r2=1,1"),
            ("write into the past", "w1 w2 w2=2 w3 w3=1"),
            ("effect after a rejection", "w1 w1=! r2 r2=1"),
            ("rejection after an effect", "w1 r2 r2=1 w1=!"),
            ("read from the future", "r1 r1=2"),
        ] {
            assert!(!is_linearizable(script), "{anomaly}");
        }
    }
}
