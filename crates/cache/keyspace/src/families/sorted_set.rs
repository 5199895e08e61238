//! Sorted sets.

mod add;
mod algebra;
mod bounds;
mod pop;
mod random;
mod range;
mod read;
mod remove;

pub(super) use add::{AddOptions, add_members};

use crate::{
    command::Handler,
    compact::Item,
    reply::{Protocol, ReplyWriter},
};

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("bzmpop", pop::bzmpop),
    ("bzpopmax", pop::bzpopmax),
    ("bzpopmin", pop::bzpopmin),
    ("zadd", add::zadd),
    ("zcard", read::zcard),
    ("zcount", read::zcount),
    ("zdiff", algebra::zdiff),
    ("zdiffstore", algebra::zdiffstore),
    ("zincrby", add::zincrby),
    ("zinter", algebra::zinter),
    ("zintercard", algebra::zintercard),
    ("zinterstore", algebra::zinterstore),
    ("zlexcount", read::zlexcount),
    ("zmpop", pop::zmpop),
    ("zmscore", read::zmscore),
    ("zpopmax", pop::zpopmax),
    ("zpopmin", pop::zpopmin),
    ("zrandmember", random::zrandmember),
    ("zrange", range::zrange),
    ("zrangebylex", range::zrangebylex),
    ("zrangebyscore", range::zrangebyscore),
    ("zrangestore", range::zrangestore),
    ("zrank", read::zrank),
    ("zrem", remove::zrem),
    ("zremrangebylex", remove::zremrangebylex),
    ("zremrangebyrank", remove::zremrangebyrank),
    ("zremrangebyscore", remove::zremrangebyscore),
    ("zrevrange", range::zrevrange),
    ("zrevrangebylex", range::zrevrangebylex),
    ("zrevrangebyscore", range::zrevrangebyscore),
    ("zrevrank", read::zrevrank),
    ("zscan", read::zscan),
    ("zscore", read::zscore),
    ("zunion", algebra::zunion),
    ("zunionstore", algebra::zunionstore),
];

/// Replies with members. If the scores are included, RESP3 clients receive pairs, and RESP2 clients
/// a flat array.
fn reply_members<'a>(
    reply: &mut ReplyWriter<'_>,
    members: impl ExactSizeIterator<Item = (Item<'a>, f64)>,
    with_scores: bool,
) {
    let as_pairs = with_scores && reply.protocol() == Protocol::V3;
    let is_flat = with_scores && !as_pairs;
    reply.array(members.len() * if is_flat { 2 } else { 1 });
    // Unlike a loop, `for_each` tells the encodings of a set apart only once.
    members.for_each(|(member, score)| {
        if as_pairs {
            reply.array(2);
        }
        reply.bulk(&member);
        if with_scores {
            reply.double(score);
        }
    });
}
