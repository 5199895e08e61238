//! Requests about accounts and namespaces: see [`access::Request`].

use super::{Failure, unavailable};
use crate::Request::Access as wrap;
use access::{Outcome, Reply, Request};

requests! {
    Change { change: access::Change } [Request::Change(change)] -> Outcome { Reply::Outcome(outcome) => outcome }
}

type Answer<T> = T;

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<T, Failure> {
    let crate::Reply::Access(reply) = reply else { return Err(unavailable(reply)) };
    match reply {
        Reply::Refused(why) => Err(Failure::Access(why)),
        reply => Ok(answer(reply)),
    }
}
