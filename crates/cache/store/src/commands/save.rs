//! `SAVE`, `BGSAVE`, `BGREWRITEAOF` and `LASTSAVE`.

use super::{Context, Handler};
use crate::session::Waits;
use keyspace::CommandError;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("save", save),
    ("bgsave", save_in_background),
    ("bgrewriteaof", rewrite_log),
    ("lastsave", last_save),
];

fn check(context: &Context<'_, '_>) -> Result<(), CommandError> {
    if !context.state.persistence.has_files() {
        return Err("ERR the cache keeps no files: set `persist` in the section `cache`".into());
    }
    Ok(())
}

/// `SAVE`. Unlike in Redis, only the calling client waits for the file; other clients are still
/// served.
fn save(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check(context)?;
    context.state.persistence.request_dump(Some(context.session.caller.client))?;
    context.session.waits = Some(Waits::Save);
    Ok(())
}

/// `BGSAVE [SCHEDULE]`
fn save_in_background(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check(context)?;
    if context.args.len() > 2 || context.args.len() == 2 && !context.is_word(1, "schedule") {
        return Err(CommandError::Syntax);
    }
    context.state.persistence.request_dump(None)?;
    context.reply.status("Background saving started");
    Ok(())
}

fn rewrite_log(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    check(context)?;
    context.state.persistence.request_rewrite()?;
    context.reply.status("Background append only file rewriting started");
    Ok(())
}

/// `LASTSAVE` returns the Unix time of the last successful dump. Before the first dump, it returns
/// the start time of the store.
fn last_save(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let dump = context.state.persistence.status().dump;
    let ms = if dump.completed > 0 {
        dump.completed_ms
    } else {
        context.state.statistics.started().unix_ms
    };
    context.reply.integer((ms / 1000) as i64);
    Ok(())
}
