//! `CLIENT TRACKING` and related commands, for client-side caching.

use super::{Context, Handler};
use crate::tracking::{Mode, TrackingOptions};
use keyspace::{ClientId, CommandError};
use std::{
    collections::BTreeSet,
    ops::Bound::{Included, Unbounded},
};

/// Maximum number of prefixes of one client.
const PREFIXES_MAX: usize = 1000;
const PREFIX_BYTES_MAX: usize = 256;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("client|tracking", tracking),
    ("client|caching", caching),
    ("client|trackinginfo", info),
    ("client|getredir", redirect),
];

/// `CLIENT TRACKING ON|OFF [REDIRECT ID] [PREFIX PREFIX...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]`
fn tracking(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let (modes, mut options) = parse(context)?;
    if context.is_word(2, "on") {
        options.mode = choose_mode(&modes, &options, context.session.tracking.as_deref())?;
        if options.mode == Mode::Broadcast {
            add_prefixes(&mut options, context.session.tracking.as_deref())?;
        }
        let client = context.session.caller.client;
        context.state.tracking.enable(client, &options);
        context.session.tracking = Some(Box::new(options));
        context.state.keyspace.record_changes(true);
    } else if context.is_word(2, "off") {
        context.session.end_tracking(context.state);
    } else {
        return Err(CommandError::Syntax);
    }
    context.reply.ok();
    Ok(())
}

/// Reads the options. Returns the modes separately, so that the caller can refuse modes that
/// exclude each other.
fn parse(context: &Context<'_, '_>) -> Result<(Vec<Mode>, TrackingOptions), CommandError> {
    let mut modes = Vec::new();
    let mut options = TrackingOptions::default();
    let mut next = 3;
    while next < context.args.len() {
        let has_value = next + 1 < context.args.len();
        if context.is_word(next, "redirect") && has_value {
            next += 1;
            if options.redirect.is_some() {
                return Err("ERR A client can only redirect to a single other client".into());
            }
            let client = ClientId(context.integer(next)? as u64);
            if !context.state.clients.contains(client) {
                return Err("ERR The client ID you want redirect to does not exist".into());
            }
            let receiver = context.state.clients.get(client);
            let is_foreign = receiver.is_some_and(|it| it.user != context.session.user);
            if is_foreign && !context.session.caller.rights.is_administrator {
                return Err("NOPERM only an administrator may redirect to another user".into());
            }
            options.redirect = Some(client);
        } else if context.is_word(next, "prefix") && has_value {
            next += 1;
            let prefix = &context.args[next];
            check_prefixes(options.prefixes.len() + 1, prefix)?;
            if let Some(other) = overlapping(&options.prefixes, prefix) {
                let first = String::from_utf8_lossy(other);
                let second = context.text(next);
                return Err(CommandError::Other(format!("ERR Prefix '{first}' overlaps with another provided prefix '{second}'. Prefixes for a single client must not overlap.").into()));
            }
            options.prefixes.insert(prefix.into());
        } else if context.is_word(next, "noloop") {
            options.skips_own = true;
        } else if context.is_word(next, "bcast") {
            modes.push(Mode::Broadcast);
        } else if context.is_word(next, "optin") {
            modes.push(Mode::OptIn);
        } else if context.is_word(next, "optout") {
            modes.push(Mode::OptOut);
        } else {
            return Err(CommandError::Syntax);
        }
        next += 1;
    }
    Ok((modes, options))
}

/// Checks the number of a client's prefixes, and the length of one of them.
fn check_prefixes(count: usize, prefix: &[u8]) -> Result<(), CommandError> {
    if count <= PREFIXES_MAX && prefix.len() <= PREFIX_BYTES_MAX {
        return Ok(());
    }
    let text = format!(
        "ERR a client can track {PREFIXES_MAX} prefixes of up to {PREFIX_BYTES_MAX} bytes: use fewer or shorter ones"
    );
    Err(CommandError::Other(text.into()))
}

/// Finds a prefix that begins with `new`, or with which `new` begins. `prefixes` do not overlap, so
/// only the two neighbours of `new` can.
fn overlapping<'p>(prefixes: &'p BTreeSet<Box<[u8]>>, new: &[u8]) -> Option<&'p [u8]> {
    let before = prefixes.range::<[u8], _>((Unbounded, Included(new))).next_back();
    let after = prefixes.range::<[u8], _>((Included(new), Unbounded)).next();
    let before = before.filter(|it| new.starts_with(it));
    before.or(after.filter(|it| it.starts_with(new))).map(|it| &**it)
}

fn choose_mode(
    modes: &[Mode],
    options: &TrackingOptions,
    before: Option<&TrackingOptions>,
) -> Result<Mode, CommandError> {
    let has = |mode| modes.contains(&mode);
    let before = before.map(|before| before.mode);
    if !has(Mode::Broadcast) && !options.prefixes.is_empty() {
        return Err("ERR PREFIX option requires BCAST mode to be enabled".into());
    }
    if before.is_some_and(|before| has(Mode::Broadcast) != (before == Mode::Broadcast)) {
        return Err("ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.".into());
    }
    if has(Mode::Broadcast) && (has(Mode::OptIn) || has(Mode::OptOut)) {
        return Err("ERR OPTIN and OPTOUT are not compatible with BCAST".into());
    }
    if has(Mode::OptIn) && has(Mode::OptOut) {
        return Err("ERR You can't specify both OPTIN mode and OPTOUT mode".into());
    }
    if has(Mode::OptIn) && before == Some(Mode::OptOut)
        || has(Mode::OptOut) && before == Some(Mode::OptIn)
    {
        return Err("ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.".into());
    }
    Ok(modes.first().copied().unwrap_or_default())
}

/// Merges the client's existing prefixes into `options`, and refuses overlapping prefixes. If the
/// command gives no prefix, adds the empty prefix, which matches all keys.
fn add_prefixes(
    options: &mut TrackingOptions,
    before: Option<&TrackingOptions>,
) -> Result<(), CommandError> {
    for prefix in before.iter().flat_map(|before| &before.prefixes) {
        if let Some(other) = overlapping(&options.prefixes, prefix) {
            let new = String::from_utf8_lossy(other);
            let old = String::from_utf8_lossy(prefix);
            return Err(CommandError::Other(format!("ERR Prefix '{new}' overlaps with an existing prefix '{old}'. Prefixes for a single client must not overlap.").into()));
        }
    }
    if options.prefixes.is_empty() {
        options.prefixes.insert(Box::default());
    }
    options.prefixes.extend(before.iter().flat_map(|before| before.prefixes.iter().cloned()));
    check_prefixes(options.prefixes.len(), b"")
}

/// `CLIENT CACHING YES|NO` turns tracking on (in `OPTIN` mode) or off (in `OPTOUT` mode) for the
/// next command only.
fn caching(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let is_yes = context.is_word(2, "yes");
    let is_no = context.is_word(2, "no");
    let Some(options) = &mut context.session.tracking else {
        return Err("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled".into());
    };
    match options.mode {
        _ if !is_yes && !is_no => return Err(CommandError::Syntax),
        Mode::OptIn if is_yes => {}
        Mode::OptOut if is_no => {}
        _ if is_yes => {
            return Err(
                "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
                    .into(),
            );
        }
        _ => {
            return Err(
                "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."
                    .into(),
            );
        }
    }
    options.has_exception = true;
    context.reply.ok();
    Ok(())
}

fn redirect_of(options: Option<&TrackingOptions>) -> i64 {
    options.map_or(-1, |options| options.redirect.map_or(0, |client| client.0 as i64))
}

fn info(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let options = context.session.tracking.as_deref();
    let mut flags = vec![if options.is_some() { "on" } else { "off" }];
    if let Some(options) = options {
        match options.mode {
            Mode::All => {}
            Mode::Broadcast => flags.push("bcast"),
            Mode::OptIn => flags.push("optin"),
            Mode::OptOut => flags.push("optout"),
        }
        if options.has_exception {
            flags.push(if options.mode == Mode::OptIn { "caching-yes" } else { "caching-no" });
        }
        flags.extend(options.skips_own.then_some("noloop"));
        flags.extend(options.is_redirect_broken.then_some("broken_redirect"));
    }
    let reply = &mut context.reply;
    reply.map(3);
    reply.bulk(b"flags");
    reply.set(flags.len());
    flags.iter().for_each(|flag| reply.bulk(flag.as_bytes()));
    reply.bulk(b"redirect");
    reply.integer(redirect_of(options));
    reply.bulk(b"prefixes");
    reply.array(options.map_or(0, |options| options.prefixes.len()));
    options.iter().flat_map(|options| &options.prefixes).for_each(|prefix| reply.bulk(prefix));
    Ok(())
}

fn redirect(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    context.reply.integer(redirect_of(context.session.tracking.as_deref()));
    Ok(())
}
