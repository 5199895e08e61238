//! The keys of history rows and contents.
//!
//! Every write adds such rows. Ordered by revision, they fill one page of the tables after the
//! other. Ordered by name, each would make the disk rewrite a page of its own. No read needs the
//! order of names, because the index of the history is in memory.
//!
//! An upgrade rewrites no rows, so the tables can have keys of both orders.

use super::rows::entry_key;
use crate::ConfigKey;
use base::Revision;

/// First byte of a key that is ordered by revision. No UTF-8 text has it, so no name does.
const BY_REVISION: u8 = 0xff;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyOrder {
    /// Before protocol 6: the key of the config, then the revision.
    ByName,
    /// [`BY_REVISION`], the revision, then the key of the config.
    ByRevision,
}

impl KeyOrder {
    pub(crate) const ALL: [Self; 2] = [Self::ByRevision, Self::ByName];

    pub(crate) fn key(self, config: &ConfigKey, revision: Revision) -> Vec<u8> {
        let (name, revision) = (entry_key(config), revision.0.to_be_bytes());
        match self {
            Self::ByName => [name.as_slice(), &revision].concat(),
            Self::ByRevision => [[BY_REVISION].as_slice(), &revision, &name].concat(),
        }
    }
}

/// Converts a key of either order to [`KeyOrder::ByName`].
pub(crate) fn by_name(key: &[u8]) -> Vec<u8> {
    match key.strip_prefix(&[BY_REVISION]).and_then(<[u8]>::split_first_chunk::<8>) {
        Some((revision, name)) => [name, revision].concat(),
        None => key.to_vec(),
    }
}
