//! `CLUSTER MIGRATESLOTS` and `CLUSTER GETSLOTMIGRATIONS` of Valkey 9.

use super::{Context, change::parse_ranges, member, parse_id};
use crate::cluster::SlotMigration;
use keyspace::CommandError;

/// `CLUSTER MIGRATESLOTS SLOTSRANGE FIRST LAST... NODE ID`
pub(super) fn begin(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    member(context)?;
    context.state.cluster.check_moves()?;
    let args = context.args;
    let now = context.state.now.instant;
    let node = (5..args.len() - 1).step_by(2).find(|number| context.is_word(*number, "node"));
    let node = node.filter(|_| context.is_word(2, "slotsrange")).ok_or(CommandError::Syntax)?;
    if context.is_word(node + 2, "slotsrange") {
        return Err(
            "ERR one command moves slots to one NODE: send the next when they have moved".into()
        );
    }
    if args.len() > node + 2 {
        return Err(CommandError::Syntax);
    }
    let slots = parse_ranges(args, 3..node)?;
    let target = parse_id(&args[node + 1])?;
    context.state.cluster.request_move(slots, target, &context.state.role, now)?;
    context.reply.ok();
    Ok(())
}

/// `CLUSTER GETSLOTMIGRATIONS`
pub(super) fn list(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    member(context)?;
    let migrations = context.state.cluster.slot_migrations()?;
    context.reply.array(migrations.len());
    for SlotMigration { index, is_export, slots, stores, state, message } in migrations {
        let ranges: Vec<String> =
            slots.ranges().map(|(first, last)| format!("{first}-{last}")).collect();
        let [source, target] = stores.map(|id| id.map(|id| id.to_string()).unwrap_or_default());
        let fields = [
            ("name", format!("{state}-{}", index.0)),
            ("operation", if is_export { "EXPORT" } else { "IMPORT" }.to_owned()),
            ("slot_ranges", ranges.join(" ")),
            ("target_node", target),
            ("source_node", source),
            ("state", state.to_owned()),
            ("message", message),
        ];
        context.reply.map(fields.len());
        for (name, value) in fields {
            context.reply.bulk(name.as_bytes());
            context.reply.bulk(value.as_bytes());
        }
    }
    Ok(())
}
