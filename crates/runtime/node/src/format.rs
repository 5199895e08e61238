//! The bytes of a log entry: a version, the origin, the command, and the requester and its
//! conditions if there are any.

use crate::{
    command::{Entry, Origin, Requester},
    planes::Command,
};
use config::{Command::Rollout, RolloutCommand::Continue};
use consensus::LARGE_BYTES_MIN;
use membership::PROTOCOLS;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// First byte of an entry with a command of protocol version 1. Later protocol versions use greater
/// values, so an older build halts at such an entry with a clear error.
const FIRST_VERSION: u8 = 2;

/// The serializable form of an [`Entry`].
#[derive(Clone, Debug)]
pub(crate) struct LoggedEntry<'a> {
    pub(crate) origin: Origin,
    pub(crate) command: LoggedCommand<'a>,
    pub(crate) requester: Cow<'a, Requester>,
}

/// The order must never change, so add a new plane at the end.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum LoggedCommand<'a> {
    Config(config::format::LoggedCommand),
    Access(access::format::LoggedCommand),
    Naming(Cow<'a, naming::Command>),
    Cluster(Cow<'a, membership::Command>),
    Lock(Cow<'a, lock::Command>),
    Shards(Cow<'a, shards::Command>),
    Audit(Cow<'a, audit::Command>),
    Webhooks(Cow<'a, webhook::Command>),
}

/// A command that this node proposes. Converting a config write copies its list of changes, so the
/// layout is kept for the encoding.
pub(crate) struct ProposedCommand {
    /// The command as the other members will read it. Its origin may apply it without decoding it.
    pub(crate) command: Command,
    /// Protocol version that a member needs to read it.
    pub(crate) protocol: u16,
    config_layout: Option<config::format::LoggedCommand>,
}

impl From<Command> for ProposedCommand {
    fn from(command: Command) -> Self {
        let Command::Config(command) = command else {
            return Self { protocol: command.protocol(), command, config_layout: None };
        };
        let layout = config::format::LoggedCommand::from(command);
        let command = layout.clone().try_into().expect("a build reads what it writes");
        Self {
            command: Command::Config(command),
            protocol: layout.protocol(),
            config_layout: Some(layout),
        }
    }
}

impl ProposedCommand {
    /// # Errors
    /// Returns the entry if it is too large to be encoded within a step.
    pub(crate) fn encode(
        self,
        origin: Origin,
        requester: Requester,
    ) -> Result<Vec<u8>, Box<Entry>> {
        let protocol = requester.protocol_with(self.protocol);
        let entry = Entry { origin, protocol, command: self.command, requester };
        // `size` would visit each instance of the baseline.
        if let Command::Config(Rollout(Continue { baseline, .. })) = &entry.command
            && baseline.bytes() >= LARGE_BYTES_MIN
        {
            return Err(Box::new(entry));
        }
        let logged = entry.logged(self.config_layout);
        match logged.size() {
            size if size < LARGE_BYTES_MIN => Ok(logged.encode_into(size, protocol)),
            _ => Err(Box::new(entry)),
        }
    }
}

impl Entry {
    pub(crate) fn encode(&self) -> Vec<u8> {
        self.logged(None).encode(self.protocol)
    }

    /// # Errors
    /// If this build does not know the entry's version, or cannot decode the entry. Disk damage is
    /// not the cause, because checksums detect it earlier.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, String> {
        LoggedEntry::decode(bytes)?.into_entry()
    }

    fn logged(&self, config_layout: Option<config::format::LoggedCommand>) -> LoggedEntry<'_> {
        let command = match &self.command {
            Command::Config(it) => {
                LoggedCommand::Config(config_layout.unwrap_or_else(|| it.clone().into()))
            }
            Command::Access(it) => LoggedCommand::Access(it.clone().into()),
            Command::Naming(it) => LoggedCommand::Naming(Cow::Borrowed(it)),
            Command::Cluster(it) => LoggedCommand::Cluster(Cow::Borrowed(it)),
            Command::Lock(it) => LoggedCommand::Lock(Cow::Borrowed(it)),
            Command::Shards(it) => LoggedCommand::Shards(Cow::Borrowed(it)),
            Command::Audit(it) => LoggedCommand::Audit(Cow::Borrowed(it)),
            Command::Webhooks(it) => LoggedCommand::Webhooks(Cow::Borrowed(it)),
        };
        LoggedEntry { origin: self.origin, command, requester: Cow::Borrowed(&self.requester) }
    }
}

impl LoggedEntry<'_> {
    pub(crate) fn encode(&self, protocol: u16) -> Vec<u8> {
        self.encode_into(self.size(), protocol)
    }

    fn encode_into(&self, size: usize, protocol: u16) -> Vec<u8> {
        // The log keeps this buffer, so it must have no spare room.
        let mut bytes = Vec::with_capacity(size);
        bytes.push(version(protocol));
        postcard::to_extend(self, bytes).expect("a command is plain data")
    }

    /// Size of the encoding. Finding it reads no contents.
    fn size(&self) -> usize {
        let size = postcard::serialize_with_flavor(self, postcard::ser_flavors::Size::default());
        1 + size.expect("a command is plain data")
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, String> {
        match bytes.split_first() {
            Some((found, rest)) if (FIRST_VERSION..=version(PROTOCOLS.max)).contains(found) => {
                Self::decode_fields(rest).map_err(|error| format!("log entry: {error}"))
            }
            Some((found, _)) => Err(format!(
                "log entry of version {found}, this build reads {FIRST_VERSION} to {}: start the build that wrote it",
                version(PROTOCOLS.max)
            )),
            None => Err("log entry without a version".to_owned()),
        }
    }

    fn decode_fields(bytes: &[u8]) -> postcard::Result<Self> {
        let ((origin, command), rest) = postcard::take_from_bytes(bytes)?;
        let (mut requester, rest) = match rest {
            [] => (Requester::default(), rest),
            _ => postcard::take_from_bytes(rest)?,
        };
        if !rest.is_empty() {
            requester.conditions = postcard::from_bytes(rest)?;
        }
        Ok(Self { origin, command, requester: Cow::Owned(requester) })
    }

    pub(crate) fn into_entry(self) -> Result<Entry, String> {
        let plain = |command: Command| (command.protocol(), command);
        // Several layouts can mean the same command, so only the layout knows its version.
        let (protocol, command) = match self.command {
            LoggedCommand::Config(it) => {
                let protocol = it.protocol();
                let command = it.try_into().map_err(|why| format!("log entry: {why}"))?;
                (protocol, Command::Config(command))
            }
            LoggedCommand::Access(it) => (it.protocol(), Command::Access(it.into())),
            LoggedCommand::Naming(it) => plain(Command::Naming(it.into_owned())),
            LoggedCommand::Cluster(it) => plain(Command::Cluster(it.into_owned())),
            LoggedCommand::Lock(it) => plain(Command::Lock(it.into_owned())),
            LoggedCommand::Shards(it) => plain(Command::Shards(it.into_owned())),
            LoggedCommand::Audit(it) => plain(Command::Audit(it.into_owned())),
            LoggedCommand::Webhooks(it) => plain(Command::Webhooks(it.into_owned())),
        };
        let protocol = self.requester.protocol_with(protocol);
        Ok(Entry { origin: self.origin, protocol, command, requester: self.requester.into_owned() })
    }
}

impl Serialize for LoggedEntry<'_> {
    fn serialize<S: serde::Serializer>(&self, output: S) -> Result<S::Ok, S::Error> {
        let Self { origin, command, requester } = self;
        match &**requester {
            Requester { authorization: None, audit: None, conditions } if conditions.is_empty() => {
                (origin, command).serialize(output)
            }
            Requester { conditions, .. } if conditions.is_empty() => {
                (origin, command, requester).serialize(output)
            }
            Requester { conditions, .. } => {
                (origin, command, requester, conditions).serialize(output)
            }
        }
    }
}

/// First byte of an entry whose command was introduced in `protocol`.
fn version(protocol: u16) -> u8 {
    u8::try_from(u16::from(FIRST_VERSION) + protocol - 1).expect("there are few protocol versions")
}
