//! `CLUSTER` commands that describe the cluster.

use super::{Context, member, parse_id, single};
use crate::cluster::{Member, PreferredEndpoint, ip};
use keyspace::{CommandError, ReplyWriter};
use slots::{ClusterInfo, MessageCount, NodeDescription, Shard, ShardNode};
use std::fmt::Write as _;

/// `CLUSTER INFO`
pub(super) fn info(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Some(member) = context.state.cluster.member() else { return single::info(context) };
    let info = member.info();
    let mut text = format!("cluster_state:{}\r\n", if info.cluster_ok { "ok" } else { "fail" });
    for (name, value) in numbers(&info) {
        let _ = write!(text, "cluster_{name}:{value}\r\n");
    }
    for (counts, direction) in [(&info.sent, "sent"), (&info.received, "received")] {
        for MessageCount { name, count } in counts {
            let _ = write!(text, "cluster_stats_messages_{name}_{direction}:{count}\r\n");
        }
        let total: u64 = counts.iter().map(|message| message.count).sum();
        let _ = write!(text, "cluster_stats_messages_{direction}:{total}\r\n");
    }
    let exceeded = member.bus().map_or(0, |bus| bus.traffic.links_over_limit());
    let _ = write!(text, "total_cluster_links_buffer_limit_exceeded:{exceeded}\r\n");
    context.reply.verbatim(&text);
    Ok(())
}

fn numbers(info: &ClusterInfo) -> [(&'static str, u64); 8] {
    [
        ("slots_assigned", info.slots_assigned as u64),
        ("slots_ok", info.slots_ok as u64),
        ("slots_pfail", info.slots_pfail as u64),
        ("slots_fail", info.slots_fail as u64),
        ("known_nodes", info.known_nodes as u64),
        ("size", info.size as u64),
        ("current_epoch", info.current_epoch),
        ("my_epoch", info.my_epoch),
    ]
}

/// `CLUSTER NODES`
pub(super) fn nodes(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Some(member) = context.state.cluster.member() else { return single::nodes(context) };
    let nodes = member.nodes();
    let text: String = nodes.iter().map(|node| format!("{node}\n")).collect();
    context.reply.verbatim(&text);
    Ok(())
}

/// `CLUSTER REPLICAS ID`
pub(super) fn replicas(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let id = parse_id(&context.args[2])?;
    let nodes = member(context)?.replicas(id)?;
    context.reply.array(nodes.len());
    let lines = nodes.iter().map(NodeDescription::to_string);
    lines.for_each(|line| context.reply.bulk(line.as_bytes()));
    Ok(())
}

/// `CLUSTER COUNT-FAILURE-REPORTS ID`
pub(super) fn failure_reports(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let id = parse_id(&context.args[2])?;
    let count = member(context)?.failure_reports(id)?;
    context.reply.integer(count as i64);
    Ok(())
}

/// `CLUSTER MYID`
pub(super) fn my_id(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Some(member) = context.state.cluster.member() else { return single::my_id(context) };
    context.reply.bulk(member.map().me.to_string().as_bytes());
    Ok(())
}

/// `CLUSTER MYSHARDID`
pub(super) fn my_shard_id(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Some(member) = context.state.cluster.member() else { return single::my_id(context) };
    context.reply.bulk(member.shard_id().as_bytes());
    Ok(())
}

/// `CLUSTER LINKS`
pub(super) fn links(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Context { state, reply, .. } = context;
    let Some(bus) = state.cluster.member().and_then(Member::bus) else {
        reply.array(0);
        return Ok(());
    };
    let links = bus.read(slots::Bus::links);
    reply.array(links.len());
    for link in links {
        let unsent = bus.traffic.unsent_bytes(link.link) as i64;
        reply.map(6);
        for (name, value) in [
            ("direction", if link.inbound { "from" } else { "to" }),
            ("node", &link.node.to_string()),
            ("events", if unsent > 0 { "rw" } else { "r" }),
        ] {
            reply.bulk(name.as_bytes());
            reply.bulk(value.as_bytes());
        }
        for (name, value) in [
            ("create-time", link.created as i64),
            ("send-buffer-allocated", unsent),
            ("send-buffer-used", unsent),
        ] {
            reply.bulk(name.as_bytes());
            reply.integer(value);
        }
    }
    Ok(())
}

/// `CLUSTER SLOTS`
pub(super) fn slots(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Some(member) = context.state.cluster.member() else { return single::slots(context) };
    let ranges = member.map().ranges();
    let reply = &mut context.reply;
    reply.array(ranges.len());
    for range in ranges {
        let owner = range.owner;
        reply.array(3 + owner.replicas.len());
        reply.integer(range.first.into());
        reply.integer(range.last.into());
        let nodes = std::iter::once(&owner.primary).chain(&owner.replicas);
        nodes.for_each(|node| show_endpoint(node, member.endpoint(), reply));
    }
    Ok(())
}

/// Writes one store for `CLUSTER SLOTS`: its preferred address, its port, its id, and its other
/// addresses as metadata.
fn show_endpoint(node: &ShardNode, preferred: PreferredEndpoint, reply: &mut ReplyWriter<'_>) {
    reply.array(4);
    reply.optional(preferred.host(node).as_deref().map(str::as_bytes));
    reply.integer(node.address.port.into());
    reply.bulk(node.id.to_string().as_bytes());
    let ip = (preferred != PreferredEndpoint::Ip).then(|| ("ip", ip(node)));
    let shows_name = preferred != PreferredEndpoint::Hostname && !node.hostname.is_empty();
    let name = shows_name.then(|| ("hostname", node.hostname.clone()));
    let others: Vec<_> = ip.into_iter().chain(name).collect();
    reply.map(others.len());
    for (name, value) in others {
        reply.bulk(name.as_bytes());
        reply.bulk(value.as_bytes());
    }
}

/// `CLUSTER SHARDS`
pub(super) fn shards(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Some(member) = context.state.cluster.member() else { return single::shards(context) };
    let shards = member.shards(&context.state.replication);
    let reply = &mut context.reply;
    reply.array(shards.len());
    for Shard { slots, nodes, .. } in shards {
        reply.map(2);
        reply.bulk(b"slots");
        let ranges: Vec<_> = slots.ranges().collect();
        reply.array(ranges.len() * 2);
        for (first, last) in ranges {
            reply.integer(first.into());
            reply.integer(last.into());
        }
        reply.bulk(b"nodes");
        reply.array(nodes.len());
        nodes.iter().for_each(|node| show_node(node, member.endpoint(), reply));
    }
    Ok(())
}

fn show_node(node: &ShardNode, endpoint: PreferredEndpoint, reply: &mut ReplyWriter<'_>) {
    let health = match node {
        _ if node.failed => "fail",
        _ if node.is_loading => "loading",
        _ => "online",
    };
    let mut texts = vec![
        ("id", node.id.to_string()),
        ("ip", ip(node)),
        ("endpoint", endpoint.host(node).unwrap_or_default()),
        ("role", if node.is_replica { "replica" } else { "master" }.to_owned()),
        ("health", health.to_owned()),
    ];
    if !node.hostname.is_empty() {
        texts.push(("hostname", node.hostname.clone()));
    }
    reply.map(texts.len() + 2);
    for (name, value) in texts {
        reply.bulk(name.as_bytes());
        reply.bulk(value.as_bytes());
    }
    for (name, value) in
        [("port", i64::from(node.address.port)), ("replication-offset", node.offset as i64)]
    {
        reply.bulk(name.as_bytes());
        reply.integer(value);
    }
}
