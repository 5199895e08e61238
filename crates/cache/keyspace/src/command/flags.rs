//! Flags of commands. The documentation of Redis's command `COMMAND` explains them.

/// A property of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Flag {
    Write,
    ReadOnly,
    DenyOom,
    Admin,
    PubSub,
    NoScript,
    Blocking,
    Loading,
    Stale,
    SkipMonitor,
    SkipSlowlog,
    Asking,
    Fast,
    NoAuth,
    NoMandatoryKeys,
    NoAsyncLoading,
    NoMulti,
    MovableKeys,
    AllowBusy,
}

const NAMES: [(&str, Flag); 19] = [
    ("write", Flag::Write),
    ("readonly", Flag::ReadOnly),
    ("denyoom", Flag::DenyOom),
    ("admin", Flag::Admin),
    ("pubsub", Flag::PubSub),
    ("noscript", Flag::NoScript),
    ("blocking", Flag::Blocking),
    ("loading", Flag::Loading),
    ("stale", Flag::Stale),
    ("skip_monitor", Flag::SkipMonitor),
    ("skip_slowlog", Flag::SkipSlowlog),
    ("asking", Flag::Asking),
    ("fast", Flag::Fast),
    ("no_auth", Flag::NoAuth),
    ("no_mandatory_keys", Flag::NoMandatoryKeys),
    ("no_async_loading", Flag::NoAsyncLoading),
    ("no_multi", Flag::NoMulti),
    ("movablekeys", Flag::MovableKeys),
    ("allow_busy", Flag::AllowBusy),
];

impl Flag {
    pub(super) fn parse(name: &str) -> Option<Self> {
        NAMES.iter().find(|(known, _)| *known == name).map(|(_, flag)| *flag)
    }

    pub(super) fn bit(self) -> u32 {
        1 << self as u32
    }

    /// Name in the table of commands and in the reply to `COMMAND`.
    #[must_use]
    pub fn name(self) -> &'static str {
        NAMES.iter().find(|(_, flag)| *flag == self).expect("each flag has a name").0
    }
}
