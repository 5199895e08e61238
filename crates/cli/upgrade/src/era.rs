//! The layouts of log entries. They have changed twice under the same version byte, so only the
//! files tell them apart.

/// The releases whose log entries have the same layouts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Era {
    /// Formats 1 and 2, with the log in `raft.redb`. Each kind of publish has its own command.
    RedbLog,
    /// Format 3 before 0.1.0-rc.1, with tables of version 1. A patch has only five details.
    ShortPatches,
    /// 0.1.0-rc.1 and later. Layouts are only appended.
    Appending,
}
