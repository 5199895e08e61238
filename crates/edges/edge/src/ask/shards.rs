//! Requests about the shards of the cache: see [`shards::Request`].

use super::{Failure, unavailable};
use crate::Request::Shards as wrap;
use base::NodeId;
use shards::{Epoch, Refusal, RemovalRefusal, Reply, Request, ShardId, SlotLoad, Step, StoreName};
use std::{collections::BTreeMap, sync::Arc};

requests! {
    Plan {} -> Vec<Step> { Reply::Plan(steps) => steps }
    HandOver { shard: ShardId, to: Option<StoreName> } -> Result<Epoch, Refusal>
        { Reply::Begun(epoch) => Ok(epoch), Reply::Refused(why) => Err(why) }
    Loads {} -> BTreeMap<ShardId, SlotLoad> { Reply::Loads(loads) => loads }
    Move { slots: (u16, u16), to: ShardId } -> Result<Epoch, Refusal>
        { Reply::Begun(version) => Ok(version), Reply::Refused(why) => Err(why) }
    Drain { node: NodeId, is_draining: bool } -> Result<Epoch, Refusal>
        { Reply::Begun(version) => Ok(version), Reply::Refused(why) => Err(why) }
    Switch { is_adoption: bool } -> Result<Epoch, Refusal>
        { Reply::Begun(version) => Ok(version), Reply::Refused(why) => Err(why) }
    AcknowledgeLoss { shard: ShardId, epoch: Option<Epoch> } [Request::AcknowledgeLoss(shard, epoch)] -> Result<Epoch, Refusal>
        { Reply::Begun(version) => Ok(version), Reply::Refused(why) => Err(why) }
    AcceptLoss { shard: ShardId } [Request::AcceptLoss(shard)] -> Result<Epoch, Refusal>
        { Reply::Begun(epoch) => Ok(epoch), Reply::Refused(why) => Err(why) }
    RemoveCache { cache: Arc<str> } [Request::RemoveCache(cache)] -> Result<(), RemovalRefusal>
        { Reply::Removal(outcome) => outcome }
}

type Answer<T> = T;

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<T, Failure> {
    let crate::Reply::Shards(reply) = reply else { return Err(unavailable(reply)) };
    Ok(answer(reply))
}
