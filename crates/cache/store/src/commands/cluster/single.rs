//! `CLUSTER` replies of a store that is not in a cluster. They describe a cluster of one node that
//! owns all slots.

use super::Context;
use keyspace::{CommandError, SLOTS};

pub(super) fn info(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let text = "cluster_enabled:1\r\ncluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\ncluster_slots_pfail:0\r\n\
                cluster_slots_fail:0\r\ncluster_known_nodes:1\r\ncluster_size:1\r\ncluster_current_epoch:1\r\ncluster_my_epoch:1\r\n";
    context.reply.verbatim(text);
    Ok(())
}

/// IP address at which the client has reached this store. The client can use it for further
/// connections.
fn host(context: &Context<'_, '_>) -> String {
    base::host_of(&context.session.local_address).to_owned()
}

pub(super) fn slots(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let host = host(context);
    let facts = &context.state.facts;
    let reply = &mut context.reply;
    reply.array(1);
    reply.array(3);
    reply.integer(0);
    reply.integer(SLOTS as i64 - 1);
    reply.array(4);
    reply.bulk(host.as_bytes());
    reply.integer(facts.port.into());
    reply.bulk(facts.run_id.as_bytes());
    reply.array(0);
    Ok(())
}

pub(super) fn shards(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let host = host(context);
    let facts = &context.state.facts;
    let reply = &mut context.reply;
    reply.array(1);
    reply.map(2);
    reply.bulk(b"slots");
    reply.array(2);
    reply.integer(0);
    reply.integer(SLOTS as i64 - 1);
    reply.bulk(b"nodes");
    reply.array(1);
    let texts = [
        ("id", facts.run_id.as_str()),
        ("endpoint", &host),
        ("ip", &host),
        ("role", "master"),
        ("health", "online"),
    ];
    reply.map(texts.len() + 2);
    for (key, value) in texts {
        reply.bulk(key.as_bytes());
        reply.bulk(value.as_bytes());
    }
    for (key, value) in [("port", i64::from(facts.port)), ("replication-offset", 0)] {
        reply.bulk(key.as_bytes());
        reply.integer(value);
    }
    Ok(())
}

pub(super) fn nodes(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let host = host(context);
    let facts = &context.state.facts;
    let line = format!(
        "{} {host}:{}@0 myself,master - 0 0 1 connected 0-16383\n",
        facts.run_id, facts.port
    );
    context.reply.verbatim(&line);
    Ok(())
}

pub(super) fn my_id(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.bulk(context.state.facts.run_id.as_bytes());
    Ok(())
}
