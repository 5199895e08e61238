//! `CLUSTER`.

mod change;
mod keys;
mod migrations;
mod show;
mod single;
mod slot_stats;

use super::{Context, Handler};
use crate::{cluster::Member, commands::refused};
use keyspace::{CommandError, SLOTS};
use slots::StoreId;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("cluster|addslots", change::add_slots),
    ("cluster|addslotsrange", change::add_ranges),
    ("cluster|bumpepoch", change::bump_epoch),
    ("cluster|count-failure-reports", show::failure_reports),
    ("cluster|countkeysinslot", keys::count),
    ("cluster|delslots", change::delete_slots),
    ("cluster|delslotsrange", change::delete_ranges),
    ("cluster|failover", change::fail_over),
    ("cluster|flushslots", change::flush_slots),
    ("cluster|forget", change::forget),
    ("cluster|getkeysinslot", keys::get),
    ("cluster|getslotmigrations", migrations::list),
    ("cluster|info", show::info),
    ("cluster|keyslot", keys::slot),
    ("cluster|links", show::links),
    ("cluster|meet", change::meet),
    ("cluster|migrateslots", migrations::begin),
    ("cluster|myid", show::my_id),
    ("cluster|myshardid", show::my_shard_id),
    ("cluster|nodes", show::nodes),
    ("cluster|replicas", show::replicas),
    ("cluster|replicate", change::replicate),
    ("cluster|reset", change::reset),
    ("cluster|saveconfig", change::save),
    ("cluster|set-config-epoch", change::set_epoch),
    ("cluster|setslot", change::set_slot),
    ("cluster|shards", show::shards),
    ("cluster|slaves", show::replicas),
    ("cluster|slot-stats", slot_stats::run),
    ("cluster|slots", show::slots),
];

/// Returns the store's state as a cluster member, or an error for the client if the store is not in
/// a cluster.
fn member<'c>(context: &'c Context<'_, '_>) -> Result<&'c Member, CommandError> {
    let name = context.text(1).to_lowercase();
    context.state.cluster.member().ok_or_else(|| {
        CommandError::Other(
            format!("ERR unknown command 'cluster|{name}': {}", refused::SINGLE_NODE).into(),
        )
    })
}

fn parse_slot(text: &[u8]) -> Result<u16, CommandError> {
    let slot = keyspace::parse_integer(text).and_then(|slot| u16::try_from(slot).ok());
    let slot = slot.filter(|slot| usize::from(*slot) < SLOTS);
    slot.ok_or_else(|| "ERR Invalid or out of range slot".into())
}

fn parse_id(text: &[u8]) -> Result<StoreId, CommandError> {
    StoreId::parse(text).ok_or_else(|| {
        let text = super::shown(text);
        CommandError::Other(format!("ERR Unknown node {text}").into())
    })
}
