//! The keys within a config's content whose values belong to its environment.
//!
//! Only a [`DetailsPatch`](crate::DetailsPatch) that names them changes them. So they survive the
//! publishes of clients that know nothing about them, and a copy of a config does not get them.

use crate::Refusal;
use std::{collections::BTreeSet, sync::Arc};

/// Maximum number of own keys of one config.
pub const OWN_KEYS_MAX: usize = 1000;
/// Maximum length of all own keys of one config, in bytes.
pub const OWN_KEYS_BYTES_MAX: usize = 32 << 10;
/// Memory that a key takes besides its text.
const KEY_BYTES: usize = 32;

/// A sorted set of key paths, such as `spring.datasource.url`. The content need not have them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnKeys(Arc<[Arc<str>]>);

/// Replaces all own keys of a config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnKeysPatch {
    pub keys: OwnKeys,
    /// CAS condition: the own keys that the config must have now. Its md5 does not cover them.
    pub expected: Option<OwnKeys>,
}

impl OwnKeysPatch {
    #[must_use]
    pub fn new(keys: Vec<Arc<str>>, expected: Option<Vec<Arc<str>>>) -> Self {
        Self { keys: keys.into_iter().collect(), expected: expected.map(OwnKeys::from_iter) }
    }
}

impl From<OwnKeys> for OwnKeysPatch {
    fn from(keys: OwnKeys) -> Self {
        Self { keys, expected: None }
    }
}

impl OwnKeys {
    pub fn iter(&self) -> impl Iterator<Item = &Arc<str>> {
        self.0.iter()
    }

    #[must_use]
    pub fn contains(&self, key: &str) -> bool {
        self.0.binary_search_by(|own| (**own).cmp(key)).is_ok()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    #[must_use]
    pub fn to_vec(&self) -> Vec<Arc<str>> {
        self.0.to_vec()
    }

    /// Size as it counts against quotas.
    pub(crate) fn bytes(&self) -> usize {
        self.iter().map(|key| KEY_BYTES + key.len()).sum()
    }

    pub(crate) fn check(&self) -> Result<(), Refusal> {
        let text_bytes: usize = self.iter().map(|key| key.len()).sum();
        if self.0.len() > OWN_KEYS_MAX || text_bytes > OWN_KEYS_BYTES_MAX {
            return Err(Refusal::TooManyOwnKeys {
                limit: OWN_KEYS_MAX,
                bytes_max: OWN_KEYS_BYTES_MAX,
            });
        }
        if self.contains("") { Err(Refusal::OwnKeyEmpty) } else { Ok(()) }
    }
}

impl FromIterator<Arc<str>> for OwnKeys {
    fn from_iter<I: IntoIterator<Item = Arc<str>>>(keys: I) -> Self {
        Self(BTreeSet::from_iter(keys).into_iter().collect())
    }
}
