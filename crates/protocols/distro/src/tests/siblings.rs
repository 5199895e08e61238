//! A deletion never arrives before the record that replaces the deleted one.

use crate::*;

/// An address and a client.
impl Key for (u16, u16) {
    fn bytes(&self, sink: &mut dyn FnMut(&[u8])) {
        sink([self.0, self.1].map(u16::to_le_bytes).as_flattened());
    }

    fn connected_node(&self) -> Option<NodeId> {
        None
    }

    fn is_sibling(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

#[test]
fn deletion_brings_its_replacement_over_a_congested_link() {
    let (now, peer, addresses) = (Now::START, NodeId(2), 3 * RECORDS_PER_DELTA as u16);
    let mut core = Distro::new(now, NodeId(1), HybridClock::default());
    // The peer misses all replacements. Some sort before the deleted record, and some after it.
    for key in (1..=addresses).flat_map(|address| [(address, 1), (address, address % 2 * 2)]) {
        core.step(now, Input::Write { key, value: () });
    }
    core.step(now, Input::PeerUp { peer });
    (1..=addresses).for_each(|address| {
        core.step(now, Input::Delete { key: (address, 1), reason: Reason::Replaced })
    });
    // Moves the end of a delta into a pair.
    core.step(now, Input::Write { key: (0, 0), value: () });
    let mut deletions = 0;
    while let Some(output) = core.poll() {
        let Output::Send { message: Message::Delta { number, records }, .. } = output else {
            continue;
        };
        assert!(records.len() <= RECORDS_PER_DELTA);
        for deleted in records.iter().filter(|record| record.value.is_none()) {
            assert!(records.iter().any(|it| it.key.is_sibling(&deleted.key) && it.value.is_some()));
            deletions += 1;
        }
        core.step(now, Input::Received { from: peer, message: Message::DeltaAck { number } });
        core.step(now, Input::Flush);
    }
    assert_eq!(deletions, addresses);
}
