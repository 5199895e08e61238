//! Tests of whole stores.

mod amplification;
mod cluster;
mod failover;
mod full_memory;
mod functions;
mod host;
mod limits;
mod logins;
mod operators;
mod pipelines;
mod replication;
mod rights;
mod rollback;
mod scaling;
mod script_limits;
mod web_pages;

pub(crate) const NAME: shards::StoreName = shards::StoreName { node: base::NodeId(1), number: 1 };

/// The role of a new shard's first primary, whose lease begins with the test.
pub(crate) fn first_epoch() -> shards::Leading {
    shards::Leading {
        lineage: 1,
        epoch: base::LogIndex(2),
        start: None,
        lease_end: base::Instant::START.after(shards::LEASE),
        acks: shards::Acks::Primary,
        awaited: Default::default(),
        has_replica: true,
        holds_writes: false,
        has_leader: true,
    }
}
