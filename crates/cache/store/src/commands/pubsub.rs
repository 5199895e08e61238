//! Channels: subscriptions, messages, and `PUBSUB`.

use super::{Context, Handler};
use crate::{state::StoreState, subscriptions::check_names};
use keyspace::{CommandError, Subscription};

/// Maximum number of different patterns of a store. Each message is matched against all of them.
const PATTERNS_MAX: usize = 65_536;
/// A connection with more patterns than this gets only the first half of `PATTERNS_MAX`, so that
/// room remains for usual clients.
const USUAL_PATTERNS_MAX: usize = 100;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("subscribe", |context| subscribe(context, Subscription::Channel)),
    ("psubscribe", |context| subscribe(context, Subscription::Pattern)),
    ("ssubscribe", |context| subscribe(context, Subscription::Shard)),
    ("unsubscribe", |context| unsubscribe(context, Subscription::Channel)),
    ("punsubscribe", |context| unsubscribe(context, Subscription::Pattern)),
    ("sunsubscribe", |context| unsubscribe(context, Subscription::Shard)),
    ("publish", |context| publish(context, Subscription::Channel)),
    ("spublish", |context| publish(context, Subscription::Shard)),
    ("pubsub|channels", |context| channels(context, Subscription::Channel)),
    ("pubsub|shardchannels", |context| channels(context, Subscription::Shard)),
    ("pubsub|numsub", |context| subscribers(context, Subscription::Channel)),
    ("pubsub|shardnumsub", |context| subscribers(context, Subscription::Shard)),
    ("pubsub|numpat", patterns),
];

/// Adds the prefix for `kind` to `word`. For example, `subscribe` becomes `psubscribe` for a
/// pattern. Replies begin with this word.
fn prefixed(kind: Subscription, word: &str) -> String {
    let prefix = match kind {
        Subscription::Channel => "",
        Subscription::Pattern => "p",
        Subscription::Shard => "s",
    };
    format!("{prefix}{word}")
}

fn subscribe(context: &mut Context<'_, '_>, kind: Subscription) -> Result<(), CommandError> {
    let known = &context.session.subscriptions;
    let new = context.args.iter_from(1).filter(|name| !known.of(kind).contains(*name));
    check_names(known.bytes(), new, "subscriptions")?;
    if kind == Subscription::Pattern {
        check_patterns(context)?;
    }
    for name in context.args.iter_from(1) {
        let client = context.session.caller.client;
        context.state.keyspace.pubsub.subscribe(client, kind, name);
        context.session.subscriptions.insert(kind, name);
        let count = context.session.subscriptions.count(kind);
        context.reply.push(3);
        context.reply.bulk(prefixed(kind, "subscribe").as_bytes());
        context.reply.bulk(name);
        context.reply.integer(count);
    }
    Ok(())
}

/// Checks the length of the patterns of a `PSUBSCRIBE`, and that the store has room for them.
fn check_patterns(context: &Context<'_, '_>) -> Result<(), CommandError> {
    context.args.iter_from(1).try_for_each(keyspace::check_pattern)?;
    let pubsub = &context.state.keyspace.pubsub;
    let kind = Subscription::Pattern;
    let new = context.args.iter_from(1).filter(|name| pubsub.subscribers(kind, name) == 0).count();
    let is_usual = context.session.subscriptions.of(kind).len() + new <= USUAL_PATTERNS_MAX;
    let room = if is_usual { PATTERNS_MAX } else { PATTERNS_MAX / 2 };
    if new == 0 || pubsub.count(kind) + new <= room {
        return Ok(());
    }
    let text = format!("ERR this store would have more than {room} patterns: subscribe to fewer");
    Err(CommandError::Other(text.into()))
}

/// Ends the named subscriptions, or all subscriptions of this kind if no name is given.
fn unsubscribe(context: &mut Context<'_, '_>, kind: Subscription) -> Result<(), CommandError> {
    let mut names: Vec<Box<[u8]>> = context.args.iter_from(1).map(Into::into).collect();
    if names.is_empty() {
        names = context.session.subscriptions.of(kind).iter().cloned().collect();
    }
    let none = names.is_empty();
    for name in names.into_iter().map(Some).chain(none.then_some(None)) {
        if let Some(name) = &name {
            context.state.keyspace.pubsub.unsubscribe(context.session.caller.client, kind, name);
            context.session.subscriptions.remove(kind, name);
        }
        let count = context.session.subscriptions.count(kind);
        context.reply.push(3);
        context.reply.bulk(prefixed(kind, "unsubscribe").as_bytes());
        match name {
            Some(name) => context.reply.bulk(&name),
            None => context.reply.null(),
        }
        context.reply.integer(count);
    }
    Ok(())
}

/// `PUBLISH CHANNEL MESSAGE` returns the number of this store's clients that receive the message.
fn publish(context: &mut Context<'_, '_>, kind: Subscription) -> Result<(), CommandError> {
    let channel = &context.args[1];
    let message = &context.args[2];
    let StoreState { cluster, keyspace, replication, role, now, .. } = &mut *context.state;
    cluster.check_publication(channel, message)?;
    let receivers = keyspace.pubsub.publish(kind, channel, message);
    if !cluster.forward(kind, channel, message, *now) {
        replication.replicate_message(context.args, role);
    }
    context.reply.integer(receivers as i64);
    Ok(())
}

/// `PUBSUB CHANNELS [PATTERN]`
fn channels(context: &mut Context<'_, '_>, kind: Subscription) -> Result<(), CommandError> {
    let pattern = context.args.get(2).unwrap_or(b"*");
    let names = context.state.keyspace.pubsub.search(kind, pattern)?;
    context.reply.array(names.len());
    names.iter().for_each(|name| context.reply.bulk(name));
    Ok(())
}

/// `PUBSUB NUMSUB [CHANNEL...]`
fn subscribers(context: &mut Context<'_, '_>, kind: Subscription) -> Result<(), CommandError> {
    context.reply.array((context.args.len() - 2) * 2);
    for name in context.args.iter_from(2) {
        context.reply.bulk(name);
        context.reply.integer(context.state.keyspace.pubsub.subscribers(kind, name) as i64);
    }
    Ok(())
}

/// `PUBSUB NUMPAT`: number of different patterns.
fn patterns(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let patterns = context.state.keyspace.pubsub.count(Subscription::Pattern);
    context.reply.integer(patterns as i64);
    Ok(())
}
