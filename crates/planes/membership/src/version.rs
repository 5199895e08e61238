//! The version of Trine that each member runs. It only informs operators: [`crate::PROTOCOLS`] decides what nodes send.

use gossip::{Description, Fact};
use std::sync::Arc;

/// Key of the `gossip::Fact` with the version of a node, as text.
const VERSION_FACT: u16 = 3;
/// The only release that does not publish its version.
const FIRST_RELEASE: &str = "0.1.0-rc.1";
/// The newest protocol version of [`FIRST_RELEASE`]. All later releases read newer ones.
const FIRST_RELEASE_PROTOCOL: u16 = 3;

/// Adds the version to the sorted facts of a record. It is left out while the record is full, because the cluster needs all
/// other facts to work.
pub(crate) fn add_version(facts: &mut Vec<Fact>, version: &str) {
    if facts.len() < gossip::FACTS_LEN_MAX && version.len() <= gossip::FACT_BYTES_MAX {
        let position = facts.partition_point(|fact| fact.key < VERSION_FACT);
        facts.insert(position, Fact { key: VERSION_FACT, value: version.as_bytes().into() });
    }
}

/// The version of the node with this gossip record.
pub(crate) fn version_of(description: &Description) -> Option<Arc<str>> {
    match description.facts.iter().find(|fact| fact.key == VERSION_FACT) {
        Some(fact) => str::from_utf8(&fact.value).ok().map(Arc::from),
        None => (description.protocols.max == FIRST_RELEASE_PROTOCOL).then(|| FIRST_RELEASE.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Address, PROTOCOLS, Protocols};

    #[test]
    fn version_is_published_unless_the_record_is_full() {
        for (last_key, expected) in [(20, Some("1.2.3")), (21, None)] {
            let keys = [1, 2].into_iter().chain(16..=last_key);
            let mut description = Description {
                addresses: vec![Address::new("a:7848").expect("an address")],
                protocols: PROTOCOLS,
                facts: keys.map(|key| Fact { key, value: [0].into() }).collect(),
                ..Description::default()
            };
            add_version(&mut description.facts, "1.2.3");
            description.check().expect("a valid record");
            assert_eq!(version_of(&description).as_deref(), expected);
        }
    }

    #[test]
    fn first_release_is_recognized_by_its_protocol() {
        let protocols = Protocols { min: 1, max: 3 };
        let description = Description { protocols, ..Description::default() };
        assert_eq!(version_of(&description).as_deref(), Some("0.1.0-rc.1"));
    }
}
