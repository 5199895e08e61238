//! Commands for keys of any type.

mod dump;
mod expiry;
mod keys;
mod object;
mod rename;
mod scan;
mod sort;

pub(crate) use sort::target as sort_target;

use crate::command::Handler;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("del", keys::del),
    ("unlink", keys::del),
    ("exists", keys::exists),
    ("touch", keys::touch),
    ("type", keys::type_of),
    ("randomkey", keys::randomkey),
    ("dbsize", keys::dbsize),
    ("flushall", keys::flush),
    ("flushdb", keys::flush),
    ("keys", scan::keys),
    ("scan", scan::scan),
    ("rename", rename::rename),
    ("renamenx", rename::renamenx),
    ("copy", rename::copy),
    ("dump", dump::dump),
    ("restore", dump::restore),
    ("restore-asking", dump::restore),
    ("move", rename::move_key),
    ("swapdb", rename::swapdb),
    ("expire", expiry::expire),
    ("pexpire", expiry::pexpire),
    ("expireat", expiry::expireat),
    ("pexpireat", expiry::pexpireat),
    ("ttl", expiry::ttl),
    ("pttl", expiry::pttl),
    ("expiretime", expiry::expiretime),
    ("pexpiretime", expiry::pexpiretime),
    ("persist", expiry::persist),
    ("sort", sort::sort),
    ("sort_ro", sort::sort_ro),
    ("object|encoding", object::encoding),
    ("object|idletime", object::idletime),
    ("object|freq", object::freq),
    ("object|refcount", object::refcount),
];
