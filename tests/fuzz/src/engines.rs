//! Drives one node of a consensus engine with untrusted messages and records.

use crate::records;
use base::{Duration, Engine, NodeId, Now, ProposalId, RecoveredLog};
use node::consensus::{Consensus, Input, Message, Output, Settings, format_byte};

/// Plays an input on the first of three voters. Record kind 0 waits, 1 proposes, 2 and 3 are
/// messages of these nodes without their first byte, and 4 restarts the node. The node must not
/// panic, and must start again from what it has written. Kind 5 first replaces a record on its
/// disk, which the node may then refuse.
pub fn play_engine(engine: Engine, data: &[u8]) {
    let settings = Settings { engine, ..Settings::new(NodeId(1), [1, 2, 3].map(NodeId).into(), 7) };
    let (mut now, mut disk, mut is_damaged) = (Now::START, RecoveredLog::default(), false);
    let mut node = Consensus::recover(settings.clone(), now, disk.clone()).expect("a first start");
    for (kind, bytes) in records(data) {
        let encoded = [&[format_byte(engine)], bytes].concat();
        match kind % 6 {
            0 => {
                for _ in 0..=bytes.len().min(50) {
                    now.instant = now.instant.after(Duration::from_millis(50));
                    node.step(now, Input::Wake);
                    settle(&mut node, now, &mut disk);
                }
            }
            1 => node.step(now, Input::Propose { id: ProposalId(1), data: bytes.to_vec().into() }),
            from @ (2 | 3) => {
                let Ok(message) = Message::decode(&encoded) else { continue };
                assert_eq!(Message::decode(&message.encode()).as_ref(), Ok(&message));
                node.step(now, Input::Message { from: NodeId(from.into()), message });
            }
            kind => {
                if kind == 5 {
                    let entries = disk.entries.iter_mut().map(|(_, record)| record);
                    let all = disk.hard_state.iter_mut().chain(&mut disk.snapshot).chain(entries);
                    all.skip(bytes.len() % 4)
                        .take(1)
                        .for_each(|record| record.clone_from(&encoded));
                    is_damaged = true;
                }
                match Consensus::recover(settings.clone(), now, disk.clone()) {
                    Ok(restarted) => node = restarted,
                    Err(error) => return assert!(is_damaged, "it refuses its own disk: {error}"),
                }
            }
        }
        settle(&mut node, now, &mut disk);
    }
}

fn settle(node: &mut Consensus, now: Now, disk: &mut RecoveredLog) {
    while let Some(output) = node.poll() {
        if let Output::Persist { id, write } = output {
            testkit::write_log(disk, write.into_value());
            node.step(now, Input::Persisted(id));
        }
    }
}
