//! Lists.

mod blocking;
mod change;
mod pop;
mod read;
mod transfer;

use crate::command::Handler;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("blmove", transfer::blmove),
    ("blmpop", blocking::blmpop),
    ("blpop", blocking::blpop),
    ("brpop", blocking::brpop),
    ("brpoplpush", transfer::brpoplpush),
    ("lindex", read::lindex),
    ("linsert", change::linsert),
    ("llen", read::llen),
    ("lmove", transfer::lmove),
    ("lmpop", pop::lmpop),
    ("lpop", pop::lpop),
    ("lpos", read::lpos),
    ("lpush", change::lpush),
    ("lpushx", change::lpushx),
    ("lrange", read::lrange),
    ("lrem", change::lrem),
    ("lset", change::lset),
    ("ltrim", change::ltrim),
    ("rpop", pop::rpop),
    ("rpoplpush", transfer::rpoplpush),
    ("rpush", change::rpush),
    ("rpushx", change::rpushx),
];
