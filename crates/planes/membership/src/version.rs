//! The version of Trine that each member runs. It only informs operators: [`crate::PROTOCOLS`]
//! decides what nodes send.

use crate::liveness::add_optional_fact;
use gossip::{Description, Fact};
use std::sync::Arc;

/// Key of the `gossip::Fact` with the version of a node, as text.
const VERSION_FACT: u16 = 3;

/// Adds the version to the sorted facts of a record, unless the record is full.
pub(crate) fn add_version(facts: &mut Vec<Fact>, version: &str) {
    add_optional_fact(facts, Fact { key: VERSION_FACT, value: version.as_bytes().into() });
}

/// The version of the node with this gossip record.
pub(crate) fn version_of(description: &Description) -> Option<Arc<str>> {
    let fact = description.facts.iter().find(|fact| fact.key == VERSION_FACT)?;
    str::from_utf8(&fact.value).ok().map(Arc::from)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Address, PROTOCOLS};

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
}
