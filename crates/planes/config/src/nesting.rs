//! Limits the nesting of commands while they are decoded, so that no input from a peer or disk can overflow the stack.

use crate::Command;
use serde::{Deserialize, Deserializer, de::Error};
use std::cell::Cell;

/// A write can be wrapped by a note and by a bypass.
const DEPTH_MAX: usize = 2;

thread_local! {
    /// Derived decoders pass no state to their fields. This is zero between two commands.
    static DEPTH: Cell<usize> = const { Cell::new(0) };
}

/// Decodes a command within another one.
pub(crate) fn inner<'de, D: Deserializer<'de>>(input: D) -> Result<Box<Command>, D::Error> {
    let outer = DEPTH.get();
    if outer == DEPTH_MAX {
        return Err(D::Error::custom("a config command is nested too deeply"));
    }
    DEPTH.set(outer + 1);
    let command = Box::deserialize(input);
    DEPTH.set(outer);
    command
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ReviewCommand;

    #[test]
    fn only_shallow_commands_are_decoded() {
        let wrappers: [fn(Box<Command>) -> Command; 2] = [
            |write| Command::Annotated { write, note: "why".into() },
            |write| Command::Review(ReviewCommand::Bypass(write)),
        ];
        for wrap in wrappers {
            let mut command = Command::RecordPast { versions: Vec::new() };
            for depth in 1..=DEPTH_MAX + 1 {
                command = wrap(Box::new(command));
                let bytes = postcard::to_allocvec(&command).expect("a command can be encoded");
                assert_eq!(postcard::from_bytes::<Command>(&bytes).is_ok(), depth <= DEPTH_MAX);
            }
        }
    }
}
