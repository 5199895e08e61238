//! Strings.

mod access;
mod compare;
mod condition;
mod number;
mod options;
mod range;
mod set;

pub(crate) use condition::digest_of;
pub(super) use options::TimeUnit;

use crate::command::Handler;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("get", access::get),
    ("getdel", access::getdel),
    ("mget", access::mget),
    ("strlen", access::strlen),
    ("set", set::set),
    ("setnx", set::setnx),
    ("setex", set::setex),
    ("psetex", set::psetex),
    ("getset", set::getset),
    ("getex", set::getex),
    ("mset", set::mset),
    ("msetex", set::msetex),
    ("msetnx", set::msetnx),
    ("append", range::append),
    ("setrange", range::setrange),
    ("getrange", range::getrange),
    ("substr", range::getrange),
    ("incr", number::incr),
    ("decr", number::decr),
    ("incrby", number::incrby),
    ("decrby", number::decrby),
    ("incrbyfloat", number::incrbyfloat),
    ("lcs", compare::lcs),
    ("delifeq", condition::delifeq),
    ("delex", condition::delex),
    ("digest", condition::digest),
];
