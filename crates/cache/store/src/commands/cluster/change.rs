//! `CLUSTER` commands that change the cluster. A change takes effect at once, but the client
//! receives its reply only when the change is durable.

use super::{Context, member, parse_id, parse_slot};
use crate::state::StoreState;
use keyspace::{Arguments, CommandError};
use slots::{Command, FailoverMode, SlotChange, SlotSet};
use std::{net::IpAddr, ops::Range};

/// If `CLUSTER MEET` gives no bus port, the bus port is the client port plus this offset.
const BUS_PORT_OFFSET: u16 = 10_000;

/// Runs a command. For `BumpEpoch`, returns whether the epoch was raised. Other commands return
/// `true`.
fn run(context: &mut Context<'_, '_>, command: Command) -> Result<bool, CommandError> {
    member(context)?;
    let StoreState { cluster, keyspace, now, .. } = &mut *context.state;
    cluster.run(context.session.caller.client, command, keyspace, *now)
}

/// Runs a command, and replies `OK`.
fn confirm(context: &mut Context<'_, '_>, command: Command) -> Result<(), CommandError> {
    run(context, command)?;
    context.reply.ok();
    Ok(())
}

/// Reads the slots of `ADDSLOTS` and `DELSLOTS`.
fn read_slots(args: Arguments<'_>) -> Result<SlotSet, CommandError> {
    let mut slots = SlotSet::default();
    for text in args.iter_from(2) {
        add(&mut slots, parse_slot(text)?)?;
    }
    Ok(slots)
}

/// Reads the slot ranges of `ADDSLOTSRANGE` and `DELSLOTSRANGE`. Each range is two arguments: its
/// first and its last slot.
fn read_ranges(args: Arguments<'_>, name: &'static str) -> Result<SlotSet, CommandError> {
    if !args.len().is_multiple_of(2) {
        return Err(CommandError::Arity(name));
    }
    parse_ranges(args, 2..args.len())
}

/// Reads the arguments at these positions as pairs of a first and a last slot.
pub(super) fn parse_ranges(
    args: Arguments<'_>,
    positions: Range<usize>,
) -> Result<SlotSet, CommandError> {
    let mut slots = SlotSet::default();
    for number in positions.step_by(2) {
        let first = parse_slot(&args[number])?;
        let last = parse_slot(&args[number + 1])?;
        if first > last {
            return Err(CommandError::Other(
                format!("ERR start slot number {first} is greater than end slot number {last}")
                    .into(),
            ));
        }
        (first..=last).try_for_each(|slot| add(&mut slots, slot))?;
    }
    Ok(slots)
}

fn add(slots: &mut SlotSet, slot: u16) -> Result<(), CommandError> {
    if slots.insert(slot) {
        return Ok(());
    }
    Err(CommandError::Other(format!("ERR Slot {slot} specified multiple times").into()))
}

/// `CLUSTER ADDSLOTS SLOT...`
pub(super) fn add_slots(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let slots = read_slots(context.args)?;
    confirm(context, Command::AddSlots(slots))
}

/// `CLUSTER ADDSLOTSRANGE FIRST LAST...`
pub(super) fn add_ranges(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let slots = read_ranges(context.args, "cluster|addslotsrange")?;
    confirm(context, Command::AddSlots(slots))
}

/// `CLUSTER DELSLOTS SLOT...`
pub(super) fn delete_slots(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let slots = read_slots(context.args)?;
    confirm(context, Command::DelSlots(slots))
}

/// `CLUSTER DELSLOTSRANGE FIRST LAST...`
pub(super) fn delete_ranges(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let slots = read_ranges(context.args, "cluster|delslotsrange")?;
    confirm(context, Command::DelSlots(slots))
}

/// `CLUSTER FLUSHSLOTS`
pub(super) fn flush_slots(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    confirm(context, Command::FlushSlots)
}

/// `CLUSTER SETSLOT SLOT (MIGRATING | IMPORTING | NODE) ID`, `CLUSTER SETSLOT SLOT STABLE`
pub(super) fn set_slot(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let slot = parse_slot(&context.args[2])?;
    let change = match context.args.len() {
        4 if context.is_word(3, "stable") => SlotChange::Stable,
        5 if context.is_word(3, "migrating") => SlotChange::Migrating(parse_id(&context.args[4])?),
        5 if context.is_word(3, "importing") => SlotChange::Importing(parse_id(&context.args[4])?),
        5 if context.is_word(3, "node") => SlotChange::Node(parse_id(&context.args[4])?),
        _ => {
            return Err(
                "ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP"
                    .into(),
            );
        }
    };
    confirm(context, Command::SetSlot(slot, change))
}

/// `CLUSTER MEET IP PORT [BUS-PORT]`
pub(super) fn meet(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    if context.args.len() > 5 {
        return Err(CommandError::Arity("cluster|meet"));
    }
    let port = |number: usize| context.integer(number).ok().and_then(|port| port.try_into().ok());
    let bus_port = if context.args.len() == 5 {
        port(4)
    } else {
        port(3).and_then(|port: u16| port.checked_add(BUS_PORT_OFFSET))
    };
    let port = port(3);
    let ip = context.text(2).parse::<IpAddr>().ok();
    let (Some(ip), Some(port), Some(bus_port)) = (ip, port, bus_port) else {
        let ip = context.text(2);
        let port = context.text(3);
        return Err(CommandError::Other(
            format!("ERR Invalid node address specified: {ip}:{port}").into(),
        ));
    };
    confirm(context, Command::Meet { ip, port, bus_port })
}

/// `CLUSTER FORGET ID`
pub(super) fn forget(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let id = parse_id(&context.args[2])?;
    confirm(context, Command::Forget(id))
}

/// `CLUSTER REPLICATE ID`
pub(super) fn replicate(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let id = parse_id(&context.args[2])?;
    confirm(context, Command::Replicate(id))
}

/// `CLUSTER FAILOVER [FORCE | TAKEOVER]`
pub(super) fn fail_over(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let mode = match context.args.len() {
        2 => FailoverMode::Coordinated,
        3 if context.is_word(2, "force") => FailoverMode::Force,
        3 if context.is_word(2, "takeover") => FailoverMode::Takeover,
        _ => return Err(CommandError::Syntax),
    };
    confirm(context, Command::Failover(mode))
}

/// `CLUSTER RESET [HARD | SOFT]`
pub(super) fn reset(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let hard = match context.args.len() {
        2 => false,
        3 if context.is_word(2, "hard") => true,
        3 if context.is_word(2, "soft") => false,
        _ => return Err(CommandError::Syntax),
    };
    confirm(context, Command::Reset { hard })
}

/// `CLUSTER SET-CONFIG-EPOCH EPOCH`
pub(super) fn set_epoch(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let epoch = context.integer(2)?;
    let epoch = u64::try_from(epoch).map_err(|_| {
        CommandError::Other(format!("ERR Invalid config epoch specified: {epoch}").into())
    })?;
    confirm(context, Command::SetConfigEpoch(epoch))
}

/// `CLUSTER BUMPEPOCH`
pub(super) fn bump_epoch(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let word = if run(context, Command::BumpEpoch)? { "BUMPED" } else { "STILL" };
    let epoch = member(context)?.info().my_epoch;
    context.reply.status(&format!("{word} {epoch}"));
    Ok(())
}

/// `CLUSTER SAVECONFIG`
pub(super) fn save(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    confirm(context, Command::SaveConfig)
}
