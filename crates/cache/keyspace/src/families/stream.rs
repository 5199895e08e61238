//! Streams, as in Redis 7.4. The order of the checks is that of Redis, too, because it decides
//! which error a client gets.

mod add;
mod claim;
mod delivery;
mod groups;
mod ids;
mod info;
mod pending;
mod range;
mod read;

pub(crate) use read::group_read_keys;

use crate::{
    call::Call,
    command::Handler,
    error::CommandError,
    key_map::{KeyLocation, KeyMap},
    keyspace::Keyspace,
    observers::Class,
    segment::{Content, NEVER},
    value::{
        Collection,
        stream::{ConsumerGroup, NAME_BYTES_MAX, Stream},
    },
};
use std::borrow::Cow;

pub(super) const COMMANDS: &[(&str, Handler)] = &[
    ("xack", pending::xack),
    ("xadd", add::xadd),
    ("xautoclaim", claim::xautoclaim),
    ("xclaim", claim::xclaim),
    ("xdel", add::xdel),
    ("xgroup|create", groups::create),
    ("xgroup|createconsumer", groups::create_consumer),
    ("xgroup|delconsumer", groups::delete_consumer),
    ("xgroup|destroy", groups::destroy),
    ("xgroup|setid", groups::set_id),
    ("xinfo|consumers", info::consumers),
    ("xinfo|groups", info::groups),
    ("xinfo|stream", info::stream),
    ("xlen", range::xlen),
    ("xpending", pending::xpending),
    ("xrange", range::xrange),
    ("xread", read::xread),
    ("xreadgroup", read::xreadgroup),
    ("xrevrange", range::xrevrange),
    ("xsetid", add::xsetid),
    ("xtrim", add::xtrim),
];

impl Keyspace {
    fn stream(&mut self, at: KeyLocation, key: &[u8]) -> Result<Option<&Stream>, CommandError> {
        self.collection(at, key)
    }

    fn consumer_group(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        name: &[u8],
    ) -> Result<Option<&ConsumerGroup>, CommandError> {
        Ok(self.stream(at, key)?.and_then(|stream| stream.groups.get(name)))
    }

    fn create_stream(&mut self, at: KeyLocation, key: &[u8]) {
        self.set(at, key, Content::Object(Stream::default().wrap()), NEVER);
    }

    /// Counts a change of groups or counters, and publishes its event. As in Redis, `WATCH` and
    /// client-side caching ignore it.
    fn changed_metadata(&mut self, at: KeyLocation, key: &[u8], event: &'static str) {
        self.changes += 1;
        if !self.is_loading && !self.keys.foreign.contains(at.slot) {
            self.observers.publish(&mut self.pubsub, Class::Stream, event, key);
        }
    }
}

impl KeyMap {
    /// Changes a stream that the command has looked up.
    fn change_stream<R>(
        &mut self,
        at: KeyLocation,
        key: &[u8],
        change: impl FnOnce(&mut Stream) -> R,
    ) -> Result<R, CommandError> {
        self.change(at, key, |value| Stream::from_value_mut(value).map(change))
            .flatten()
            .ok_or(CommandError::NoSuchKey)
    }
}

impl Call<'_, '_> {
    fn clock_ms(&self) -> i64 {
        self.keyspace.clock_ms as i64
    }
}

fn check_name(name: &[u8]) -> Result<&[u8], CommandError> {
    if name.len() > NAME_BYTES_MAX {
        return Err("ERR the name of a group or consumer is longer than 4096 bytes".into());
    }
    Ok(name)
}

/// An argument, for the text of an error.
fn shown(text: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(&text[..text.len().min(NAME_BYTES_MAX)])
}

fn error(text: String) -> CommandError {
    CommandError::Other(text.into())
}

fn no_key_or_group(key: &[u8], group: &[u8], suffix: &str) -> CommandError {
    let (key, group) = (shown(key), shown(group));
    error(format!("NOGROUP No such key '{key}' or consumer group '{group}'{suffix}"))
}

fn no_group(key: &[u8], group: &[u8]) -> CommandError {
    let (key, group) = (shown(key), shown(group));
    error(format!("NOGROUP No such consumer group '{group}' for key name '{key}'"))
}

fn subcommand_syntax(call: &Call<'_, '_>) -> CommandError {
    let (name, sub) = (shown(&call.args[0]).to_uppercase(), shown(&call.args[1]));
    error(format!(
        "ERR unknown subcommand or wrong number of arguments for '{sub}'. Try {name} HELP."
    ))
}
