//! Implementations of the commands, grouped by family: strings, hashes, lists and so on.

mod bitmap;
mod generic;
mod geo;
mod hash;
mod hyperloglog;
mod keys;
mod list;
mod random;
mod scan;
mod set;
mod sorted_set;
mod stream;
mod string;

pub(crate) use bitmap::bitfield_len;
pub(crate) use generic::sort_target;
pub(crate) use stream::group_read_keys;
pub(crate) use string::digest_of;

use crate::command::Handler;

/// Looks up the handler of a command by name, in all families.
pub(crate) fn handler(name: &str) -> Option<Handler> {
    let families = [
        string::COMMANDS,
        generic::COMMANDS,
        bitmap::COMMANDS,
        hyperloglog::COMMANDS,
        hash::COMMANDS,
        set::COMMANDS,
        list::COMMANDS,
        sorted_set::COMMANDS,
        geo::COMMANDS,
        stream::COMMANDS,
    ];
    families.into_iter().flatten().find(|(built, _)| *built == name).map(|(_, handler)| *handler)
}
