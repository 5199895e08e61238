//! `ZREM` and the removal of ranges.

use super::bounds::{Bounds, RangeKind};
use crate::{call::Call, error::CommandError, observers::Class, value::SortedSet};

pub(super) fn zrem(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    let members = call.args.iter_from(2);
    let hasher = call.keyspace.keys.hasher();
    remove(call, "zrem", |set| {
        members.filter(|member| set.remove(hasher, member).is_some()).count()
    })
}

pub(super) fn zremrangebyrank(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    remove_range(call, RangeKind::Rank, "zremrangebyrank")
}

pub(super) fn zremrangebyscore(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    remove_range(call, RangeKind::Score, "zremrangebyscore")
}

pub(super) fn zremrangebylex(call: &mut Call<'_, '_>) -> Result<(), CommandError> {
    remove_range(call, RangeKind::Name, "zremrangebylex")
}

fn remove_range(
    call: &mut Call<'_, '_>,
    kind: RangeKind,
    event: &'static str,
) -> Result<(), CommandError> {
    let bounds = Bounds::parse(kind, call.arg(2)?, call.arg(3)?)?;
    let hasher = call.keyspace.keys.hasher();
    remove(call, event, |set| {
        let range = bounds.resolve(set);
        let removed = range.len();
        set.remove_range(hasher, range);
        removed
    })
}

/// Runs `change` to remove members, and replies with the number of removed members.
fn remove(
    call: &mut Call<'_, '_>,
    event: &'static str,
    change: impl FnOnce(&mut SortedSet) -> usize,
) -> Result<(), CommandError> {
    let key = &call.args[1];
    let removed = call.keyspace.update(call.at, key, change)?;
    if removed > 0 {
        call.keyspace.removed_elements(call.at, key, Class::SortedSet, event);
    }
    call.reply.integer(removed as i64);
    Ok(())
}
