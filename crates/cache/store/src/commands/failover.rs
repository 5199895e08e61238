//! `FAILOVER`, and the option of `PSYNC` with which it promotes a replica.

use super::{Context, Handler, replication::check_role_change};
use crate::{
    replication::{Handover, ReplicaState},
    role::Role,
};
use base::Duration;
use keyspace::CommandError;

pub(super) const COMMANDS: &[(&str, Handler)] = &[("failover", failover)];

/// `FAILOVER [TO HOST PORT [FORCE]] [TIMEOUT MILLISECONDS]` or `FAILOVER ABORT`
fn failover(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check_role_change(context, "FAILOVER")?;
    if context.args.len() == 2 && context.is_word(1, "abort") {
        context.state.replication.handover.as_ref().ok_or("ERR No failover in progress.")?;
        context.state.abort_handover();
    } else {
        let handover = parse(context)?;
        check(context, &handover)?;
        context.state.config.record_role();
        context.state.begin_handover(handover);
    }
    context.reply.ok();
    Ok(())
}

fn parse(context: &Context<'_, '_>) -> Result<Handover, CommandError> {
    let mut handover = Handover::default();
    let mut number = 1;
    while number < context.args.len() {
        number += if context.is_word(number, "to") && handover.target.is_none() {
            let port = context.integer(number + 2)?.try_into().or(Err(CommandError::NotInteger))?;
            handover.target = Some((context.text(number + 1), port));
            3
        } else if context.is_word(number, "timeout") && handover.until.is_none() {
            let timeout = u64::try_from(context.integer(number + 1)?).ok().filter(|it| *it > 0);
            let timeout = timeout.ok_or("ERR FAILOVER timeout must be greater than 0")?;
            handover.until = Some(context.state.now.instant.after(Duration::from_millis(timeout)));
            2
        } else if context.is_word(number, "force") && !handover.is_forced {
            handover.is_forced = true;
            1
        } else {
            return Err(CommandError::Syntax);
        };
    }
    Ok(handover)
}

fn check(context: &Context<'_, '_>, handover: &Handover) -> Result<(), &'static str> {
    let replication = &context.state.replication;
    if replication.handover.is_some() {
        return Err("ERR FAILOVER already in progress.");
    }
    if context.state.role.is_replica() || context.state.role.is_pending() {
        return Err("ERR FAILOVER is not valid when server is a replica.");
    }
    if replication.replicas.values().all(|it| it.state == ReplicaState::Greeting) {
        return Err("ERR FAILOVER requires connected replicas.");
    }
    if handover.is_forced && (handover.until.is_none() || handover.target.is_none()) {
        return Err(
            "ERR FAILOVER with force option requires both a timeout and target HOST and IP.",
        );
    }
    let Some((host, port)) = &handover.target else { return Ok(()) };
    match replication.replicas.values().find(|it| it.endpoint() == (host, *port)) {
        None => Err("ERR FAILOVER target HOST and PORT is not a replica."),
        Some(it) if it.state != ReplicaState::Online => {
            Err("ERR FAILOVER target replica is not online.")
        }
        Some(_) => Ok(()),
    }
}

/// Obeys `PSYNC ID OFFSET FAILOVER`. The sender takes an error as proof that this store has not become a primary.
pub(super) fn promote(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check_role_change(context, "FAILOVER")?;
    if !context.session.caller.rights.is_administrator {
        return Err("NOPERM only a user with the role ROLE_ADMIN may run 'failover'".into());
    }
    let state = &mut *context.state;
    let client = context.session.caller.client;
    if !state.role.is_replica() || state.replication.handover.is_some() {
        return Err("ERR PSYNC FAILOVER can't be sent to a master.".into());
    }
    if context.args[1] != *state.replication.id.as_bytes() {
        return Err("ERR PSYNC FAILOVER replid must match my replid.".into());
    }
    // A change of role disconnects all listed replicas.
    let sender = state.replication.replicas.remove_entry(&client);
    state.config.record_role();
    state.assign_role(Role::Primary);
    state.replication.replicas.extend(sender);
    Ok(())
}
