//! The `SENTINEL` commands with which clients find the primary, in the mode `single` with replicas.
//! Every store answers from its map, so each is also a sentinel. The name of the *master* is that
//! of the cache.
//!
//! Source: <https://redis.io/docs/latest/develop/reference/sentinel-clients/>.

use super::{Context, Handler};
use crate::session::NO_COMMAND;
use keyspace::{CommandError, ReplyWriter};
use shards::StoreName;
use slots::ShardNode;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("sentinel|get-master-addr-by-name", address),
    ("sentinel|master", master),
    ("sentinel|masters", masters),
    ("sentinel|replicas", replicas),
    ("sentinel|sentinels", sentinels),
    ("sentinel|slaves", replicas),
];

const NO_SENTINEL: &str =
    "ERR only the mode single with --cache-replicas of 1 or more answers SENTINEL";

type Fields = Vec<(&'static str, String)>;

/// The cache in the terms of Sentinel.
struct Group {
    name: String,
    /// Host and port of the primary. `None` while it does not seem to serve, so that clients ask
    /// the next sentinel.
    address: Option<[String; 2]>,
    /// The value of `master0` in `INFO`.
    summary: String,
    master: Fields,
    replicas: Vec<Fields>,
    /// All other stores of the cache, spares included.
    sentinels: Vec<Fields>,
}

/// `None` until the cache has its first primary.
fn group(context: &Context<'_, '_>) -> Result<Option<Group>, CommandError> {
    let (member, topology) = context.state.cluster.sentinel_group().ok_or(NO_SENTINEL)?;
    let view = &topology.view;
    let Some((_, shard)) = view.single_shard(topology.me.node) else { return Ok(None) };
    let Some(primary) = shard.primary.map(|it| it.store) else { return Ok(None) };
    // A store that is cut off receives neither failure reports nor the map with the next primary.
    let serves = if primary == topology.me {
        context.state.cluster.has_lease(context.state.now.instant)
    } else {
        view.nodes.get(&primary.node).is_some_and(|node| node.is_up)
    };
    let primary = topology.node(primary);
    let address = |node: &ShardNode| [member.sentinel_host(node), node.address.port.to_string()];
    let describe = |name: String, node: &ShardNode, flags: &str, more: Fields| {
        let [ip, port] = address(node);
        let id = node.id.to_string();
        let flags = flags.to_owned();
        let common = [("name", name), ("ip", ip), ("port", port), ("runid", id), ("flags", flags)];
        common.into_iter().chain(more).collect::<Fields>()
    };
    let replica = |store: StoreName| {
        let node = topology.node(store);
        let [host, port] = address(&primary);
        let is_down = node.failed || node.is_loading;
        let status = ("master-link-status", if is_down { "err" } else { "ok" }.to_owned());
        let more = vec![("master-host", host), ("master-port", port), status];
        let flags = if is_down { "s_down,slave" } else { "slave" };
        describe(address(&node).join(":"), &node, flags, more)
    };
    let sentinel = |store: StoreName| {
        let node = topology.node(store);
        let flags = if view.is_available(store) { "sentinel" } else { "s_down,sentinel" };
        describe(node.id.to_string(), &node, flags, Vec::new())
    };
    let nodes = view.nodes.iter().filter(|(_, node)| node.stores.cache == shard.cache);
    let others =
        nodes.flat_map(|(id, node)| node.stores.names(*id)).filter(|it| *it != topology.me);
    let sentinels: Vec<Fields> = others.map(sentinel).collect();
    let replicas: Vec<Fields> = shard.replicas().map(replica).collect();
    let more = vec![
        ("config-epoch", shard.epoch.0.to_string()),
        ("num-slaves", replicas.len().to_string()),
        ("num-other-sentinels", sentinels.len().to_string()),
        ("quorum", (view.map.voters.current.len() / 2 + 1).to_string()),
    ];
    let (flags, status) = match (primary.failed, serves) {
        (true, _) => ("s_down,o_down,master", "odown"),
        (false, false) => ("s_down,master", "sdown"),
        (false, true) => ("master", "ok"),
    };
    let name = shard.cache.to_string();
    let summary = format!(
        "name={name},status={status},address={},slaves={},sentinels={}",
        address(&primary).join(":"),
        replicas.len(),
        sentinels.len() + 1
    );
    let master = describe(name.clone(), &primary, flags, more);
    Ok(Some(Group {
        name,
        address: serves.then(|| address(&primary)),
        summary,
        master,
        replicas,
        sentinels,
    }))
}

/// Whether a connection begins as one to a sentinel: with `SENTINEL`, directly after its login.
///
/// `StackExchange.Redis` requires `redis_mode:sentinel` from a sentinel, and `standalone` from a
/// server, and a store is both on one port. That client sends `SENTINEL MASTERS` and `INFO` to
/// both, but to a server it sends `CLIENT` and `CONFIG` first.
pub(crate) fn opens_sentinel_dialog(previous: &str, command: &str) -> bool {
    command.starts_with("sentinel|") && [NO_COMMAND, "auth", "hello"].contains(&previous)
}

/// The section `Sentinel` of `INFO`.
pub(super) fn info(context: &Context<'_, '_>) -> Fields {
    let master = group(context).ok().flatten().map(|group| ("master0", group.summary));
    let count = ("sentinel_masters", u8::from(master.is_some()).to_string());
    [count, ("sentinel_tilt", "0".to_owned())].into_iter().chain(master).collect()
}

/// The group that the command names.
fn find(context: &Context<'_, '_>) -> Result<Option<Group>, CommandError> {
    Ok(group(context)?.filter(|group| group.name.as_bytes() == &context.args[2]))
}

fn named(context: &Context<'_, '_>) -> Result<Group, CommandError> {
    find(context)?.ok_or_else(|| "ERR No such master with that name".into())
}

fn write_fields(reply: &mut ReplyWriter<'_>, fields: &Fields) {
    reply.map(fields.len());
    for (name, value) in fields {
        reply.bulk(name.as_bytes());
        reply.bulk(value.as_bytes());
    }
}

fn write_list(reply: &mut ReplyWriter<'_>, list: &[Fields]) {
    reply.array(list.len());
    list.iter().for_each(|fields| write_fields(reply, fields));
}

/// `SENTINEL GET-MASTER-ADDR-BY-NAME NAME`
fn address(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    match find(context)?.and_then(|group| group.address) {
        Some(address) => {
            context.reply.array(2);
            address.iter().for_each(|part| context.reply.bulk(part.as_bytes()));
        }
        None => context.reply.null_array(),
    }
    Ok(())
}

/// `SENTINEL MASTER NAME`
fn master(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    named(context).map(|group| write_fields(&mut context.reply, &group.master))
}

/// `SENTINEL MASTERS`
fn masters(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let masters = group(context)?.map(|group| group.master);
    write_list(&mut context.reply, masters.as_slice());
    Ok(())
}

/// `SENTINEL REPLICAS NAME`
fn replicas(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    named(context).map(|group| write_list(&mut context.reply, &group.replicas))
}

/// `SENTINEL SENTINELS NAME`
fn sentinels(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    named(context).map(|group| write_list(&mut context.reply, &group.sentinels))
}
