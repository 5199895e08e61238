//! `FAILOVER`, and the option of `PSYNC` with which it promotes a replica.

use super::{Context, Handler};
use crate::{
    replication::{Failover, FailoverStep},
    state::StoreState,
};
use base::Duration;
use keyspace::CommandError;

pub(super) const COMMANDS: &[(&str, Handler)] = &[("failover", failover)];

/// `FAILOVER [TO HOST PORT [FORCE]] [TIMEOUT MILLISECONDS]` or `FAILOVER ABORT`
fn failover(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.state.cluster.check_role_change("FAILOVER")?;
    if context.args.len() == 2 && context.is_word(1, "abort") {
        if !context.state.replication.is_failing_over() {
            return Err("ERR No failover in progress.".into());
        }
        context.state.take_failover_step(FailoverStep::Abort);
    } else {
        let failover = parse(context)?;
        let StoreState { replication, role, pauses, keyspace, config, .. } = &mut *context.state;
        replication.begin_failover(failover, role, pauses, keyspace)?;
        config.record_role();
    }
    context.reply.ok();
    Ok(())
}

fn parse(context: &Context<'_, '_>) -> Result<Failover, CommandError> {
    let mut failover = Failover::default();
    let mut number = 1;
    while number < context.args.len() {
        number += if context.is_word(number, "to") && failover.target.is_none() {
            let port = context.integer(number + 2)?.try_into().or(Err(CommandError::NotInteger))?;
            failover.target = Some((context.text(number + 1), port));
            3
        } else if context.is_word(number, "timeout") && failover.until.is_none() {
            let timeout = u64::try_from(context.integer(number + 1)?).ok().filter(|it| *it > 0);
            let timeout = timeout.ok_or("ERR FAILOVER timeout must be greater than 0")?;
            failover.until = Some(context.state.now.instant.after(Duration::from_millis(timeout)));
            2
        } else if context.is_word(number, "force") && !failover.is_forced {
            failover.is_forced = true;
            1
        } else {
            return Err(CommandError::Syntax);
        };
    }
    Ok(failover)
}

/// Obeys `PSYNC ID OFFSET FAILOVER`. The sender takes an error as proof that this store has not
/// become a primary.
pub(super) fn promote(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.state.cluster.check_role_change("FAILOVER")?;
    if !context.session.caller.rights.is_administrator {
        return Err("NOPERM only a user with the role ROLE_ADMIN may run 'failover'".into());
    }
    let state = &mut *context.state;
    let client = context.session.caller.client;
    if !state.role.is_replica() || state.replication.is_failing_over() {
        return Err("ERR PSYNC FAILOVER can't be sent to a master.".into());
    }
    if context.args[1] != *state.replication.id().as_bytes() {
        return Err("ERR PSYNC FAILOVER replid must match my replid.".into());
    }
    state.config.record_role();
    state.accept_promotion(client);
    Ok(())
}
