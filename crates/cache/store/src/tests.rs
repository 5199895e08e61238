//! Tests of whole stores.

mod cluster;
mod failover;
mod host;
mod limits;
mod logins;
mod pipelines;
mod replication;
mod rights;
mod script_limits;
mod web_pages;

const NAME: shards::StoreName = shards::StoreName { node: base::NodeId(1), number: 1 };
