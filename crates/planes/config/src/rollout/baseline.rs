//! The instances of a guarded service before the first step of a rollout.

use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::SerializeMap};
use std::{collections::BTreeMap, fmt, sync::Arc};

/// Maps the address of each instance to whether it was healthy. It is packed into one allocation,
/// so that a step clones and frees it in constant time. It encodes like a map.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Baseline {
    len: usize,
    /// The postcard encodings of the pairs, ordered by address.
    packed: Arc<[u8]>,
}

impl Baseline {
    /// Size of the encoded instances.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.packed.len()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, bool)> {
        (0..self.len).scan(&*self.packed, |rest, _| {
            let pair;
            (pair, *rest) = postcard::take_from_bytes(rest).expect("`from` has encoded it");
            Some(pair)
        })
    }
}

impl From<BTreeMap<Arc<str>, bool>> for Baseline {
    fn from(instances: BTreeMap<Arc<str>, bool>) -> Self {
        let packed =
            instances.iter().try_fold(Vec::new(), |bytes, pair| postcard::to_extend(&pair, bytes));
        Self {
            len: instances.len(),
            packed: packed.expect("a Vec takes any number of bytes").into(),
        }
    }
}

impl Serialize for Baseline {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.len))?;
        self.iter().try_for_each(|(address, healthy)| map.serialize_entry(address, &healthy))?;
        map.end()
    }
}

impl<'de> Deserialize<'de> for Baseline {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        BTreeMap::deserialize(deserializer).map(Self::from)
    }
}

impl fmt::Debug for Baseline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}
