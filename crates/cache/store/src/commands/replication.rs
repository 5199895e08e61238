//! Commands for replication: `REPLCONF`, `PSYNC` and `SYNC`, which replicas send, and `REPLICAOF`, `ROLE` and `WAIT`.
//! Also contains the replication section of `INFO`.

use super::{Context, Handler};
use crate::{
    replication::{LogStage, Replica, ReplicaState, ReplicaWait},
    role::Role,
    session::Waits,
};
use base::{Duration, LogIndex};
use keyspace::{CommandError, Dialect};
use std::net::IpAddr;

/// Maximum length of the host name that a replica announces.
const HOST_BYTES_MAX: usize = 255;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("replconf", configure),
    ("psync", synchronise),
    ("sync", copy),
    ("replicaof", follow),
    ("slaveof", follow),
    ("role", role),
    ("wait", wait),
    ("waitaof", wait_for_disks),
];

/// Checks that the user may read all keys, because a replica receives all keys.
fn check_rights(context: &Context<'_, '_>) -> Result<(), CommandError> {
    if context.session.caller.rights.allow_reading_all_keys(&context.args[0]) {
        return Ok(());
    }
    Err("NOPERM a replica needs the right to read all keys: add the permission `cache/*`".into())
}

/// Returns the state of the replica on this connection. Creates the state on first use.
fn replica<'c>(context: &'c mut Context<'_, '_>) -> &'c mut Replica {
    let session = &context.session;
    let now = context.state.now.instant;
    let replicas = &mut context.state.replication.replicas;
    replicas.entry(session.caller.client).or_insert_with(|| Replica::new(&session.address, now))
}

/// `REPLCONF NAME VALUE...`. A replica sends it before `PSYNC` to describe itself, and afterwards to report its offset.
fn configure(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check_rights(context)?;
    if context.args.len().is_multiple_of(2) {
        return Err(CommandError::Syntax);
    }
    for number in (1..context.args.len()).step_by(2) {
        let name = context.text(number).to_lowercase();
        let value = context.text(number + 1);
        match name.as_str() {
            "ack" => return accept_offset(context, number + 1),
            "listening-port" => {
                replica(context).port = value.parse().map_err(|_| CommandError::NotInteger)?;
            }
            "set-cluster-node-id" => replica(context).id = value.parse().ok(),
            "follow" => admit_store(context, &value)?,
            "import" => {
                let (store, id) =
                    context.session.store.zip(value.parse().ok()).ok_or(CommandError::Syntax)?;
                let client = context.session.caller.client;
                let bytes = context.state.accept_import((client, store), LogIndex(id))?;
                context.reply.integer(bytes as i64);
                return Ok(());
            }
            // Like `ACK`, it has no reply.
            "imported" if context.session.store.is_some() => {
                context.state.confirm_export(context.session.caller.client);
                return Ok(());
            }
            "ip-address" if value.len() > HOST_BYTES_MAX => {
                return Err("ERR REPLCONF ip-address is longer than 255 bytes".into());
            }
            "ip-address" => replica(context).address = format!("{value}:0"),
            "capa" if value.eq_ignore_ascii_case("eof") => replica(context).accepts_mark = true,
            // Other capabilities are ignored. `rdb-only` needs no action either, because such a client closes the connection
            // after it has received the RDB file.
            "capa" | "rdb-only" => {}
            // Only Valkey sends its version.
            "version" => {
                let major = value.split('.').next().and_then(|major| major.parse::<u32>().ok());
                let is_new = major.is_some_and(|major| major >= 9);
                replica(context).dialect = if is_new { Dialect::Valkey } else { Dialect::Redis };
            }
            _ => {
                return Err(CommandError::Other(
                    format!("ERR Unrecognized REPLCONF option: {name}").into(),
                ));
            }
        }
    }
    context.reply.ok();
    Ok(())
}

/// `REPLCONF FOLLOW EPOCH:RUN`, which only another store of the mode `auto` may send.
fn admit_store(context: &mut Context<'_, '_>, value: &str) -> Result<(), CommandError> {
    let numbers =
        value.split_once(':').and_then(|(epoch, run)| epoch.parse().ok().zip(run.parse().ok()));
    let (name, (epoch, run)) = context.session.store.zip(numbers).ok_or(CommandError::Syntax)?;
    if !context.state.shard().is_some_and(|shard| shard.admits(name, LogIndex(epoch))) {
        return Err("ERR this store does not lead that shard".into());
    }
    // The replica would drop the slots too. If it then took over, no store would keep their keys.
    if context.state.shard().is_some_and(|shard| shard.aside.is_some()) {
        return Err("ERR this store is setting its files aside".into());
    }
    // An earlier connection of the replica may still look alive.
    let earlier = context.state.replication.replicas.iter();
    let earlier = earlier.filter(|(_, it)| it.store.is_some_and(|(other, _)| other == name));
    for client in earlier.map(|(client, _)| *client).collect::<Vec<_>>() {
        context.state.replication.replicas.remove(&client);
        context.state.clients.hang_up([client]);
    }
    replica(context).store = Some((name, run));
    Ok(())
}

/// `REPLCONF ACK OFFSET [FACK OFFSET]` has no reply.
fn accept_offset(context: &mut Context<'_, '_>, number: usize) -> Result<(), CommandError> {
    let offset = u64::try_from(context.integer(number)?).unwrap_or(0);
    let durable = context.integer(number + 2).ok().filter(|_| context.is_word(number + 1, "fack"));
    let now = context.state.now.instant;
    let replication = &mut context.state.replication;
    if let Some(replica) = replication.replicas.get_mut(&context.session.caller.client) {
        replica.offset = offset;
        replica.last_message = now;
        replica.durable_offset = durable.and_then(|offset| u64::try_from(offset).ok());
        if replica.state == ReplicaState::Loading {
            replica.state = ReplicaState::Loaded;
        }
        replication.has_offsets = true;
    }
    Ok(())
}

/// Common first step of `SYNC` and `PSYNC`: checks that this store can serve the replica, and starts recording the
/// replication stream.
fn begin_sync(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check_rights(context)?;
    if context.state.replication.link.as_ref().is_some_and(|link| !link.is_online()) {
        return Err("NOMASTERLINK Can't SYNC while not connected with my master".into());
    }
    if context.session.store.is_some() && replica(context).store.is_none() {
        return Err("ERR this store has changed its role meanwhile".into());
    }
    if context.session.store.is_none() {
        let user = context.session.user.as_deref();
        let is_replication_user = user.is_some() && user == context.state.replication.user();
        context.state.replication.check_replicas_max(is_replication_user)?;
        replica(context).is_replication_user = is_replication_user;
    }
    context.session.is_replica = true;
    context.state.begin_stream();
    Ok(())
}

/// `SYNC` sends a file with all keys. Tools such as `redis-cli --rdb` use it.
fn copy(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    begin_sync(context)?;
    let replica = replica(context);
    replica.is_tool = true;
    replica.state = ReplicaState::Requested;
    Ok(())
}

/// `PSYNC ID OFFSET` continues the replication stream at the offset if possible. Otherwise, it starts a full synchronisation.
fn synchronise(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let next = context.integer(2)?;
    if context.is_word(3, "failover") {
        super::failover::promote(context)?;
    }
    begin_sync(context)?;
    report_login(context);
    let replication = &mut context.state.replication;
    let known = u64::try_from(next.saturating_sub(1)).ok();
    if let Some(known) = known.filter(|offset| replication.continues_at(&context.args[1], *offset))
    {
        replication.counts.partial += 1;
        // Another store also learns where the id begins. Until then its position belongs to the former epoch.
        // The present end tells a restarted store when it has regained the writes that it had confirmed.
        let start = replication.former.as_ref().map_or(known, |(_, offset)| *offset);
        let offsets =
            context.session.store.map(|_| format!(" {start} {}", replication.backlog.end));
        context.reply.status(&format!(
            "CONTINUE {}{}",
            replication.id,
            offsets.unwrap_or_default()
        ));
        let replica = replica(context);
        replica.state = ReplicaState::Online;
        replica.offset = known;
        replica.sent = Some(known);
        context.state.replicate_key_events();
        return Ok(());
    }
    replication.counts.refused += u64::from(context.args[1] != *b"?");
    if let Some((store, offset)) = context.session.store.zip(known) {
        context.state.note_divergence(store, &context.args[1], offset);
    }
    replica(context).state = ReplicaState::Requested;
    Ok(())
}

/// Tells the cluster bus about a replica. The store will then follow this replica after a failover.
fn report_login(context: &mut Context<'_, '_>) {
    let Replica { id, port, ref address, .. } = *replica(context);
    let host = address.rsplit_once(':').map_or("", |(host, _)| host.trim_matches(['[', ']']));
    let ip = host.parse().ok().map(|ip: IpAddr| ip.to_canonical());
    if let Some(bus) = context.state.bus() {
        let now = context.state.now;
        let login = slots::ReplicaLogin { id, ip, port };
        bus.change(|bus| bus.replica_logged_in(now, login));
    }
}

/// Refuses the command `name` if a cluster assigns the roles.
pub(super) fn check_role_change(context: &Context<'_, '_>, name: &str) -> Result<(), CommandError> {
    if context.state.is_sharded() {
        return Err(CommandError::Other(format!("ERR {name} not allowed in cluster mode.").into()));
    }
    if context.state.cluster.is_some() {
        return Err(
            "ERR Trine assigns the roles of a cache with replicas: use `trine cache failover`"
                .into(),
        );
    }
    Ok(())
}

/// `REPLICAOF HOST PORT` or `REPLICAOF NO ONE`
fn follow(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check_role_change(context, "REPLICAOF")?;
    if context.state.replication.handover.is_some() {
        return Err("ERR REPLICAOF not allowed while failing over.".into());
    }
    let primary = if context.is_word(1, "no") && context.is_word(2, "one") {
        None
    } else {
        let port = context.integer(2).ok().and_then(|port| u16::try_from(port).ok());
        Some((context.text(1), port.ok_or(CommandError::from("ERR Invalid master port"))?))
    };
    context.state.config.record_role();
    context.state.assign_role(Role::replica_of(primary));
    context.reply.ok();
    Ok(())
}

/// `ROLE`
fn role(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let replication = &context.state.replication;
    let reply = &mut context.reply;
    if let Some(link) = &replication.link {
        reply.array(5);
        reply.bulk(b"slave");
        reply.bulk(link.host.as_bytes());
        reply.integer(link.port.into());
        reply.bulk(link.state_name().as_bytes());
        reply.integer(if link.is_online() { replication.backlog.end as i64 } else { -1 });
        return Ok(());
    }
    let replicas = replication.replicas.values();
    let online: Vec<&Replica> = replicas.filter(|it| it.state == ReplicaState::Online).collect();
    reply.array(3);
    reply.bulk(b"master");
    reply.integer(replication.backlog.end as i64);
    reply.array(online.len());
    for replica in online {
        let (host, port) = replica.endpoint();
        reply.array(3);
        reply.bulk(host.as_bytes());
        reply.bulk(port.to_string().as_bytes());
        reply.bulk(replica.offset.to_string().as_bytes());
    }
    Ok(())
}

/// `WAIT REPLICAS TIMEOUT` returns the number of replicas that have applied all changes made before this command.
fn wait(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    begin_wait(context, LogStage::Written, false)
}

/// `WAITAOF LOCAL REPLICAS TIMEOUT` returns whether these changes are on the own disk, and on how many disks of replicas.
fn wait_for_disks(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let stage = match context.integer(1)? {
        0 => LogStage::Written,
        1 => LogStage::Durable,
        _ => return Err("ERR value is out of range, value must between 0 and 1".into()),
    };
    if context.integer(2)? < 0 {
        return Err("ERR value is out of range, must be positive".into());
    }
    if stage == LogStage::Durable && !context.state.persistence.has_files() {
        return Err(
            "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.".into()
        );
    }
    begin_wait(context, stage, true)
}

/// The last two arguments are the number of replicas and the timeout.
fn begin_wait(
    context: &mut Context<'_, '_>,
    stage: LogStage,
    counts_disks: bool,
) -> Result<(), CommandError> {
    let last = context.args.len() - 1;
    let replicas = usize::try_from(context.integer(last - 1)?).unwrap_or(0);
    let timeout = u64::try_from(context.integer(last)?)
        .map_err(|_| CommandError::from("ERR timeout is negative"))?;
    if context.state.role.is_replica() {
        let name = context.text(0).to_uppercase();
        let text = format!(
            "ERR {name} cannot be used with replica instances. Please also note that writes to replicas are just local and are not propagated."
        );
        return Err(CommandError::Other(text.into()));
    }
    context.state.flush_log();
    let client = context.session.caller.client;
    let offset = context.state.replication.backlog.end;
    let until =
        (timeout > 0).then(|| context.state.now.instant.after(Duration::from_millis(timeout)));
    let wait = ReplicaWait { client, replicas, offset, until, log_end: None, stage, counts_disks };
    if wait.is_met(context.state) || !context.session.caller.may_wait {
        wait.reply(context.state, &mut context.reply);
    } else {
        context.state.wait_for_replicas(wait);
        context.session.waits = Some(Waits::Replicas);
    }
    Ok(())
}

/// The section `Replication` of `INFO`.
pub(super) fn info(context: &Context<'_, '_>) -> Vec<(&'static str, String)> {
    let replication = &context.state.replication;
    let now = context.state.now.instant;
    let flag = |is_set: bool| u8::from(is_set).to_string();
    let offset = replication.backlog.end.to_string();
    let mut fields = Vec::new();
    if let Some(link) = &replication.link {
        let silent = link.contact.map(|contact| now.since(contact).as_secs().to_string());
        fields.extend([
            ("role", "slave".to_owned()),
            ("master_host", link.host.clone()),
            ("master_port", link.port.to_string()),
            ("master_link_status", if link.is_online() { "up" } else { "down" }.to_owned()),
            ("master_last_io_seconds_ago", silent.unwrap_or("-1".to_owned())),
            ("master_sync_in_progress", flag(link.is_receiving_keys())),
            ("slave_read_repl_offset", offset.clone()),
            ("slave_repl_offset", offset.clone()),
            ("slave_priority", "100".to_owned()),
            ("slave_read_only", "1".to_owned()),
            ("replica_announced", "1".to_owned()),
        ]);
        if !link.is_online() {
            let seconds = now.since(link.down_since).as_secs();
            fields.push(("master_link_down_since_seconds", seconds.to_string()));
        }
    } else {
        fields.push(("role", "master".to_owned()));
    }
    let replicas = replication.replicas.values().filter(|it| it.state != ReplicaState::Greeting);
    fields.push(("connected_slaves", replicas.clone().count().to_string()));
    // Only the first eight replicas are listed. `ROLE` lists all that are online.
    const NAMES: [&str; 8] =
        ["slave0", "slave1", "slave2", "slave3", "slave4", "slave5", "slave6", "slave7"];
    for (name, replica) in NAMES.into_iter().zip(replicas) {
        let (host, port) = replica.endpoint();
        let is_online = replica.state == ReplicaState::Online;
        let state = if is_online { "online" } else { "send_bulk" };
        let offset = replica.offset;
        let lag = now.since(replica.last_message).as_secs();
        let text = format!("ip={host},port={port},state={state},offset={offset},lag={lag}");
        fields.push((name, text));
    }
    let (former, former_end) = match &replication.former {
        Some((id, offset)) => (id.clone(), (offset + 1).to_string()),
        None => ("0".repeat(40), "-1".to_owned()),
    };
    let backlog = &replication.backlog;
    fields.extend([
        ("master_failover_state", context.state.handover_state().to_owned()),
        ("master_replid", replication.id.clone()),
        ("master_replid2", former),
        ("master_repl_offset", offset),
        ("second_repl_offset", former_end),
        ("repl_backlog_active", flag(backlog.is_active)),
        ("repl_backlog_size", backlog.bytes_max().to_string()),
        ("repl_backlog_first_byte_offset", (backlog.start() + 1).to_string()),
        ("repl_backlog_histlen", backlog.bytes().to_string()),
    ]);
    fields
}

#[cfg(test)]
mod tests {
    use crate::{Facts, Store};
    use base::{Now, Rng};
    use keyspace::{Selector, Use};
    use std::sync::Arc;

    /// Replicas receive all keys, so a user who may read only some keys must be refused.
    #[test]
    fn replica_needs_right_to_read_all_keys() {
        const READ: Use = Use { reads: true, writes: false };
        const WRITE: Use = Use { reads: false, writes: true };
        for (pattern, usage, is_allowed) in
            [("*", READ, true), ("*", WRITE, false), ("?", READ, false), ("a*", READ, false)]
        {
            let mut clients = Store::new(Now::START, Rng::from_seed([1; 32]), Facts::default());
            let client = clients.connect("10.0.0.9:1", "10.0.0.1:6379");
            let session = clients.state.clients.get_mut(client);
            session.expect("a session").caller.rights =
                Arc::new(Selector::for_patterns([(pattern, usage)]).into());
            for command in ["replconf capa eof", "psync ? -1", "sync"] {
                clients.begin_turn(Now::START);
                clients.receive(client, format!("{command}\r\n").as_bytes());
                let is_refused =
                    clients.take_output().is_some_and(|(_, reply)| reply.starts_with(b"-NOPERM"));
                assert_eq!(is_refused, !is_allowed, "{pattern} {command}");
            }
        }
    }
}
