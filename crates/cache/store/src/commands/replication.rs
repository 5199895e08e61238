//! Commands for replication: `REPLCONF`, `PSYNC` and `SYNC`, which replicas send, and `REPLICAOF`,
//! `ROLE` and `WAIT`.

use super::{Context, Handler};
use crate::{
    replication::{Replica, ReplicaWait},
    role::Assignment,
    session::Waits,
    state::StoreState,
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
    ("role", |context| {
        context.state.replication.write_role(&context.state.role, &mut context.reply);
        Ok(())
    }),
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
    context.state.replication.greet(context.session, context.state.now.instant)
}

/// `REPLCONF NAME VALUE...`. A replica sends it before `PSYNC` to describe itself, and afterwards
/// to report its offset.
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
                let bytes = context
                    .state
                    .open_move()
                    .and_then(|mut it| it.accept_import((client, store), LogIndex(id)));
                let bytes = bytes.ok_or("ERR this store does not export these slots")?;
                context.reply.integer(bytes as i64);
                return Ok(());
            }
            // Like `ACK`, it has no reply.
            "imported" if context.session.store.is_some() => {
                if let Some(mut open) = context.state.open_move() {
                    open.confirm_export(context.session.caller.client);
                }
                return Ok(());
            }
            "ip-address" if value.len() > HOST_BYTES_MAX => {
                return Err("ERR REPLCONF ip-address is longer than 255 bytes".into());
            }
            "ip-address" => replica(context).address = format!("{value}:0"),
            "capa" if value.eq_ignore_ascii_case("eof") => replica(context).accepts_mark = true,
            // Other capabilities are ignored. `rdb-only` needs no action either, because such a
            // client closes the connection after it has received the RDB file.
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
    let StoreState { cluster, role, replication, clients, .. } = &mut *context.state;
    cluster.admit_replica(name, LogIndex(epoch), role)?;
    replication.disconnect_store(name, clients);
    replica(context).store = Some((name, run));
    Ok(())
}

/// `REPLCONF ACK OFFSET [FACK OFFSET]` has no reply.
fn accept_offset(context: &mut Context<'_, '_>, number: usize) -> Result<(), CommandError> {
    let offset = u64::try_from(context.integer(number)?).unwrap_or(0);
    let durable = context.integer(number + 2).ok().filter(|_| context.is_word(number + 1, "fack"));
    let now = context.state.now.instant;
    let durable = durable.and_then(|offset| u64::try_from(offset).ok());
    context.state.replication.note_replica_offset(
        context.session.caller.client,
        offset,
        durable,
        now,
    );
    Ok(())
}

/// Common first step of `SYNC` and `PSYNC`: checks that this store can serve the replica, and
/// starts recording the replication stream.
fn begin_sync(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check_rights(context)?;
    if context.state.role.is_stale() {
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
    let StoreState { replication, cluster, role, persistence, keyspace, now, .. } =
        &mut *context.state;
    replication.begin_stream(cluster.first_offset(*now), role, persistence, keyspace);
    Ok(())
}

/// `SYNC` sends a file with all keys. Tools such as `redis-cli --rdb` use it.
fn copy(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    begin_sync(context)?;
    replica(context).request_copy();
    Ok(())
}

/// `PSYNC ID OFFSET` continues the replication stream at the offset if possible. Otherwise, it
/// starts a full synchronisation.
fn synchronise(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let next = context.integer(2)?;
    if context.is_word(3, "failover") {
        super::failover::promote(context)?;
    }
    begin_sync(context)?;
    report_login(context);
    let StoreState { replication, role, config, cluster, now, .. } = &mut *context.state;
    let id = &context.args[1];
    let known = u64::try_from(next.saturating_sub(1)).ok();
    if let Some(reply) = replication.resume_replica(context.session, id, known, now.instant) {
        context.reply.status(&reply);
        replication.replicate_key_events(role, config);
    } else if let Some((store, offset)) = context.session.store.zip(known)
        && let Some(discarded) = replication.divergence(store, id, offset)
    {
        cluster.record(discarded);
    }
    Ok(())
}

/// Tells the cluster bus about a replica. The store will then follow this replica after a failover.
fn report_login(context: &mut Context<'_, '_>) {
    let Replica { id, port, ref address, .. } = *replica(context);
    let ip = base::host_of(address).parse().ok().map(|ip: IpAddr| ip.to_canonical());
    context
        .state
        .cluster
        .note_replica_login(slots::ReplicaLogin { id, ip, port }, context.state.now);
}

/// `REPLICAOF HOST PORT` or `REPLICAOF NO ONE`
fn follow(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.state.cluster.check_role_change("REPLICAOF")?;
    if context.state.replication.is_failing_over() {
        return Err("ERR REPLICAOF not allowed while failing over.".into());
    }
    let primary = if context.is_word(1, "no") && context.is_word(2, "one") {
        None
    } else {
        let port = context.integer(2).ok().and_then(|port| u16::try_from(port).ok());
        Some((context.text(1), port.ok_or(CommandError::from("ERR Invalid master port"))?))
    };
    context.state.config.record_role();
    context.state.assign_role(Assignment::replica_of(primary));
    context.reply.ok();
    Ok(())
}

/// `WAIT REPLICAS TIMEOUT` returns the number of replicas that have applied all changes made before
/// this command.
fn wait(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    begin_wait(context, false, false)
}

/// `WAITAOF LOCAL REPLICAS TIMEOUT` returns whether these changes are on the own disk, and on how
/// many disks of replicas.
fn wait_for_disks(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let needs_own_disk = match context.integer(1)? {
        0 => false,
        1 => true,
        _ => return Err("ERR value is out of range, value must between 0 and 1".into()),
    };
    if context.integer(2)? < 0 {
        return Err("ERR value is out of range, must be positive".into());
    }
    if needs_own_disk && !context.state.persistence.has_files() {
        return Err(
            "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.".into()
        );
    }
    begin_wait(context, needs_own_disk, true)
}

/// The last two arguments are the number of replicas and the timeout.
fn begin_wait(
    context: &mut Context<'_, '_>,
    needs_own_disk: bool,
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
    let offset = context.state.replication.offset();
    let until =
        (timeout > 0).then(|| context.state.now.instant.after(Duration::from_millis(timeout)));
    let wait = ReplicaWait {
        client,
        replicas,
        offset,
        until,
        log_end: None,
        needs_own_disk,
        counts_disks,
    };
    let StoreState { replication, keyspace, .. } = &mut *context.state;
    if wait.is_met(replication, keyspace) || !context.session.caller.may_wait {
        wait.reply(replication, keyspace, &mut context.reply);
    } else {
        replication.wait_for_replicas(wait);
        context.session.waits = Some(Waits::Replicas);
    }
    Ok(())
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
