//! Damaged messages and records of every engine cause a typed error, never a panic. The formats of
//! Multi-Paxos and ZAB are compared with golden files.

use super::*;
use crate::{
    codec::{decode, encode},
    paxos, zab,
};
use base::{Now, Rng};
use proptest::prelude::*;
use serde::{Serialize, de::DeserializeOwned};
use testkit::{Format, samples};

/// A group with an election, writes, a change of the members and a snapshot behind it.
fn busy_group(engine: Engine) -> World {
    let mut world = World::new(engine, 1, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    world.add(4, &[]);
    let changes = vec![MemberChange::AddLearner(NodeId(4))];
    world.step(leader, Input::ChangeMembers { id: ProposalId(1), changes });
    world.propose(leader, 2, "a");
    world.read(1 + leader % 3, 3);
    world.run(300);
    world.step(leader, Input::TransferLeader { to: NodeId(1 + leader % 3) });
    world.run(500);
    world
}

/// Changes up to two bytes after the first one, mostly to small numbers.
fn damage(bytes: &mut [u8], rng: &mut Rng) {
    for _ in 0..rng.below(3) {
        let at = 1 + rng.below(bytes.len() as u64 - 1) as usize;
        bytes[at] = if rng.below(4) == 0 { rng.next_u64() as u8 } else { rng.below(8) as u8 };
    }
}

fn drain(node: &mut Consensus, now: Now) {
    while let Some(output) = node.poll() {
        if let Output::Persist { id, .. } = output {
            node.step(now, Input::Persisted(id));
        }
    }
}

/// Replays each node's messages to a new node, in their order, with some damage.
#[test]
fn damaged_messages_never_panic_a_node() {
    for engine in [Engine::Paxos, Engine::Zab] {
        let (world, mut rng) = (busy_group(engine), Rng::from_seed([1; 32]));
        for round in 0..testkit::cases(100, 2000) {
            let id = NodeId(1 + round % 3);
            let settings =
                Settings { engine, ..Settings::new(id, [1, 2, 3].map(NodeId).into(), 7) };
            let mut now = Now::START;
            let mut node = Consensus::recover(settings, now, RecoveredLog::default()).unwrap();
            for (from, output) in &world.outputs {
                let (Output::Send { to, message } | Output::SendSnapshot { to, message, .. }) =
                    output
                else {
                    continue;
                };
                let mut bytes = message.encode();
                if rng.below(8) == 0 {
                    damage(&mut bytes, &mut rng);
                }
                if let (true, Ok(message)) =
                    (*to == id || rng.below(50) == 0, Message::decode(&bytes))
                {
                    node.step(now, Input::Message { from: NodeId(*from), message });
                    now.instant = now.instant.after(Duration::from_millis(rng.below(100)));
                    node.step(now, Input::Wake);
                    drain(&mut node, now);
                }
            }
        }
    }
}

#[test]
fn damaged_records_never_panic_recovery() {
    for engine in [Engine::Paxos, Engine::Zab] {
        let (world, mut rng) = (busy_group(engine), Rng::from_seed([2; 32]));
        let mut refused = 0;
        for _ in 0..5000 {
            let mut log = world.nodes[&1].disk.recovered.clone();
            let entries = log.entries.iter_mut().map(|(_, record)| record);
            let mut records: Vec<_> =
                entries.chain(&mut log.hard_state).chain(&mut log.snapshot).collect();
            let at = rng.below(records.len() as u64) as usize;
            damage(records[at], &mut rng);
            let _ = (log_summary(log.clone()), surviving_entries(log.clone()));
            let settings = Settings { engine, ..Settings::new(NodeId(1), vec![], 1) };
            match Consensus::recover(settings, Now::START, log) {
                Ok(mut node) => drain(&mut node, Now::START),
                Err(_) => refused += 1,
            }
        }
        assert!(refused > 1000, "{engine}: {refused}");
    }
}

#[test]
fn message_of_another_engine_changes_nothing() {
    for (engine, other) in Engine::ALL.into_iter().zip(Engine::ALL.into_iter().cycle().skip(1)) {
        let sent = busy_group(other).outputs.into_iter().find_map(|(_, output)| match output {
            Output::Send { message, .. } => Some(message),
            _ => None,
        });
        let mut world = busy_group(engine);
        let node = world.nodes.get_mut(&1).unwrap().running.as_mut().unwrap();
        node.step(world.now, Input::Message { from: NodeId(2), message: sent.unwrap() });
        let why = message::OTHER_ENGINE;
        assert_eq!(
            (node.poll(), node.poll()),
            (Some(Output::MessageRefused { from: NodeId(2), why }), None)
        );
    }
}

/// The fuzz targets of these engines start from the messages that the first node of a busy group
/// receives. `UPDATE_SEEDS=1` writes them anew.
#[test]
fn fuzz_seeds_are_current() {
    let record =
        |kind: u8, bytes: &[u8]| [&[kind], &(bytes.len() as u16).to_le_bytes()[..], bytes].concat();
    for engine in [Engine::Paxos, Engine::Zab] {
        let mut seed = Vec::new();
        for (from, output) in busy_group(engine).outputs {
            match output {
                Output::Send { to: NodeId(1), message } if from <= 3 => {
                    seed.extend(record(from as u8, &message.encode()[1..]));
                }
                Output::Leader { is_self: true, .. } if from == 1 => {
                    seed.extend([record(1, b"a"), record(0, b"..")].concat());
                }
                _ => {}
            }
        }
        seed.extend(record(4, b""));
        let folder = format!("{}/../../../tests/fuzz/corpus/{engine}", env!("CARGO_MANIFEST_DIR"));
        if std::env::var_os("UPDATE_SEEDS").is_some() {
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(format!("{folder}/group"), &seed).unwrap();
        }
        assert!(std::fs::read(format!("{folder}/group")).unwrap() == seed, "set UPDATE_SEEDS=1");
    }
}

proptest! {
    #[test]
    fn random_bytes_never_panic_message_decoder(mut bytes: Vec<u8>, engine in 0..3_usize) {
        let _ = Message::decode(&bytes);
        bytes.insert(0, format_byte(Engine::ALL[engine]));
        let _ = Message::decode(&bytes);
    }
}

fn check_format<const IS_PAXOS: bool, T>(name: &'static str)
where
    T: Serialize + DeserializeOwned + PartialEq + std::fmt::Debug,
{
    let format: Format<T> = Format {
        name,
        version_at: 0,
        encode: |value| encode(if IS_PAXOS { Engine::Paxos } else { Engine::Zab }, value),
        decode: |bytes| {
            let engine = if IS_PAXOS { Engine::Paxos } else { Engine::Zab };
            decode(engine, "a sample", bytes).map_err(|error| error.to_string())
        },
    };
    format.check(env!("CARGO_MANIFEST_DIR"), &samples());
}

/// The messages contain the entries and snapshots that the disk stores, too.
#[test]
fn paxos_and_zab_keep_their_encodings() {
    check_format::<true, paxos::Message>("paxos-messages");
    check_format::<true, paxos::HardState>("paxos-hard-state");
    check_format::<false, zab::Message>("zab-messages");
    check_format::<false, zab::HardState>("zab-hard-state");
}
