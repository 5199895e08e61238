use super::*;

fn sole_voter_leads_at_once_and_acknowledges_durable_writes(engine: Engine) {
    let mut world = World::new(engine, 1, &[1]);
    world.propose(1, 10, "a");
    assert!(world.applied_proposals().is_empty(), "unsynced writes are not acknowledged");
    world.run(30);
    assert_eq!(world.leader(), Some(1), "a sole voter waits for no timeout");
    assert_eq!(world.applied_proposals(), [10].into());
    world.crash(1);
    world.start(1);
    world.run(20);
    assert_eq!(world.texts(1), ["a"]);
}

fn three_voters_elect_and_replicate(engine: Engine) {
    let mut world = World::new(engine, 2, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().expect("a leader is elected within three seconds");
    world.propose(leader, 1, "a");
    world.propose(leader, 2, "b");
    world.run(500);
    for id in 1..=3 {
        assert_eq!(world.texts(id), ["a", "b"]);
    }
    let lost = 1 + leader % 3;
    world.crash(lost);
    world.propose(leader, 3, "c");
    world.run(500);
    let behind = |id: u64| world.nodes[&id].running.as_ref().unwrap().behind();
    let of = |id: u64| (NodeId(id), u64::from(id == lost));
    assert_eq!(behind(leader), [of(1), of(2), of(3)], "the leader reports all members");
    let other = 6 - leader - lost;
    assert_eq!(behind(other), [(NodeId(other), 0)], "followers report themselves");
}

fn isolated_leader_reports_uncommitted_proposal_as_lost(engine: Engine) {
    let mut world = World::new(engine, 3, &[1, 2, 3]);
    world.run(3000);
    let old = world.leader().unwrap();
    let others: Vec<u64> = (1..=3).filter(|id| *id != old).collect();
    world.cut(&[&[old], &others]);
    world.propose(old, 1, "lonely");
    world.run(5000);
    let new = world.leader().unwrap();
    assert_ne!(new, old);
    world.propose(new, 2, "agreed");
    world.run(500);
    world.heal();
    world.run(3000);
    for id in 1..=3 {
        assert_eq!(world.texts(id), ["agreed"], "n{id}");
    }
    let lost = Output::Lost { id: ProposalId(1) };
    assert!(world.outputs.contains(&(old, lost)), "the client receives the outcome");
}

fn change(world: &mut World, id: u64, proposal: u64, changes: Vec<MemberChange>) {
    world.step(id, Input::ChangeMembers { id: ProposalId(proposal), changes });
}

fn refusals(world: &World) -> Vec<Refusal> {
    let why = |output: &Output| match output {
        Output::Refused { why, .. } => Some(*why),
        _ => None,
    };
    world.outputs.iter().filter_map(|(_, output)| why(output)).collect()
}

fn node_joins_as_learner_then_votes(engine: Engine) {
    let mut world = World::new(engine, 4, &[1]);
    world.run(50);
    world.propose(1, 1, "before");
    world.run(50);
    world.add(2, &[]);
    change(&mut world, 1, 2, vec![MemberChange::AddLearner(NodeId(2))]);
    world.run(1000);
    assert_eq!(world.texts(2), ["before"], "by a snapshot, which contains the initial voters");
    assert!(world.nodes[&2].running.as_ref().unwrap().members().learners.contains(&NodeId(2)));
    change(&mut world, 1, 3, vec![MemberChange::AddVoter(NodeId(2))]);
    world.run(1000);
    world.propose(1, 4, "after");
    world.run(500);
    assert_eq!(world.texts(2), ["before", "after"]);
    world.crash(1);
    world.run(5000);
    assert_eq!(world.leader(), None, "one of two voters is no majority");
    world.start(1);
    world.run(5000);
    assert!(world.leader().is_some());
}

fn lag_of_a_learner_is_unknown_until_it_answers(engine: Engine) {
    let behind = |world: &World| world.nodes[&1].running.as_ref().unwrap().behind();
    let mut world = World::new(engine, 4, &[1]);
    world.run(50);
    world.add(2, &[]);
    world.crash(2);
    change(&mut world, 1, 1, vec![MemberChange::AddLearner(NodeId(2))]);
    world.run(1000);
    assert_eq!(behind(&world), [(NodeId(1), 0)]);
    world.start(2);
    world.run(5000);
    world.propose(1, 2, "a");
    world.run(1000);
    assert_eq!(behind(&world), [(NodeId(1), 0), (NodeId(2), 0)]);
}

fn several_voters_change_at_once(engine: Engine) {
    let mut world = World::new(engine, 5, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    world.add(4, &[]);
    world.add(5, &[]);
    let add = [4, 5].map(|id| MemberChange::AddVoter(NodeId(id))).to_vec();
    change(&mut world, leader, 1, add.clone());
    change(&mut world, leader, 2, add);
    assert_eq!(refusals(&world), [Refusal::Busy], "one at a time");
    world.run(3000);
    for id in 1..=5 {
        let members = world.nodes[&id].running.as_ref().unwrap().members();
        assert_eq!(members.voters, [1, 2, 3, 4, 5].map(NodeId), "n{id}");
        assert!(!members.is_joint(), "n{id} left the joint change");
    }
    let (gone, stays): (Vec<u64>, Vec<u64>) = (vec![1, 2], vec![3, 4, 5]);
    let leader = world.leader().unwrap();
    let remove = gone.iter().map(|id| MemberChange::Remove(NodeId(*id))).collect();
    change(&mut world, leader, 3, remove);
    world.run(6000);
    let leader = world.leader().unwrap();
    assert!(stays.contains(&leader), "a removed leader gives up: n{leader}");
    world.propose(leader, 4, "smaller");
    world.run(1000);
    for id in stays {
        assert_eq!(world.texts(id), ["smaller"], "n{id}");
    }
}

fn invalid_member_changes_are_refused(engine: Engine) {
    let mut world = World::new(engine, 6, &[1]);
    world.run(50);
    for changes in [
        vec![],
        vec![MemberChange::Remove(NodeId(1))],
        vec![MemberChange::AddLearner(NodeId(1))],
        vec![MemberChange::AddVoter(NodeId(0))],
        vec![MemberChange::AddVoter(NodeId(2)), MemberChange::Remove(NodeId(2))],
    ] {
        change(&mut world, 1, 1, changes);
    }
    let all = refusals(&world);
    assert_eq!(all.len(), 5);
    assert!(all.iter().all(|why| matches!(why, Refusal::InvalidMembers(_))));
}

fn small_log(engine: Engine, seed: u64) -> World {
    let mut world = World::new(engine, seed, &[]);
    world.log_bytes_max = 8000;
    for id in 1..=3 {
        world.add(id, &[1, 2, 3]);
    }
    world.run(3000);
    world
}

fn follower_behind_compacted_log_gets_snapshot(engine: Engine) {
    let mut world = small_log(engine, 7);
    let leader = world.leader().unwrap();
    let behind = (1..=3).find(|id| *id != leader).unwrap();
    world.crash(behind);
    let text = "x".repeat(200);
    for n in 0..100 {
        world.propose(leader, n, &format!("{n}{text}"));
        world.run(20);
    }
    assert_eq!(refusals(&world), [], "checkpoints keep the log below its limit");
    let node = &world.nodes[&leader];
    assert!(node.running.as_ref().unwrap().log_bytes() < 8000);
    assert!(node.disk.recovered.entries.len() < 50, "the log on disk is compacted as well");
    world.outputs.clear();
    world.start(behind);
    world.run(3000);
    let restored =
        world.outputs.iter().any(|(id, o)| *id == behind && matches!(o, Output::Restore { .. }));
    assert!(restored);
    assert_eq!(world.texts(behind), world.texts(leader));
    world.propose(leader, 200, "and on");
    world.run(500);
    assert_eq!(world.texts(behind).last().unwrap(), "and on");
    world.crash(behind);
    world.start(behind);
    world.run(500);
    assert_eq!(world.texts(behind), world.texts(leader), "the snapshot is on its disk");
}

fn full_log_refuses_proposals_until_checkpoint(engine: Engine) {
    let mut world = World::new(engine, 8, &[]);
    world.log_bytes_max = 8000;
    world.add(1, &[1]);
    world.run(20);
    world.disk_max = Duration::from_millis(1);
    world.propose(1, 0, &"x".repeat(2001));
    assert_eq!(refusals(&world), [Refusal::TooLarge]);
    world.propose(1, 0, "");
    assert_eq!(refusals(&world)[1..], [Refusal::Empty]);
    for n in 1..=10 {
        world.propose(1, n, &"x".repeat(1500));
    }
    assert!(refusals(&world)[2..].iter().all(|why| *why == Refusal::LogFull));
    assert!(refusals(&world).len() > 4);
    world.run(50);
    let before = refusals(&world).len();
    world.propose(1, 20, &"x".repeat(1500));
    assert_eq!(refusals(&world).len(), before, "the checkpoint came by itself");
}

/// The checkpoint comes while the log is nearly full of entries that are not committed yet.
fn full_log_is_compacted_after_a_useless_checkpoint(engine: Engine) {
    let mut world = small_log(engine, 21);
    let leader = world.leader().unwrap();
    let followers = || (1..=3).filter(move |id| *id != leader);
    followers().for_each(|id| world.network.hold(&id, &leader));
    for n in 1..=40 {
        world.propose(leader, n, &"x".repeat(200));
        world.run(10);
    }
    assert!(refusals(&world).contains(&Refusal::LogFull));
    world.checkpoint(leader);
    world.network.resume();
    world.run(1000);
    world.propose(leader, 99, &"x".repeat(200));
    world.run(1000);
    assert!(world.applied_proposals().contains(&99));
}

/// The world fails if the node asks to be woken without letting time pass.
fn pending_read_of_a_new_sole_voter_is_confirmed(engine: Engine) {
    let mut world = World::new(engine, 22, &[1, 2]);
    world.run(5000);
    let leader = world.leader().unwrap();
    let heir = 3 - leader;
    world.slow_disks.insert(heir, Duration::from_millis(150));
    change(&mut world, leader, 1, vec![MemberChange::Remove(NodeId(leader))]);
    let is_alone = |world: &World| {
        world.nodes[&heir].running.as_ref().unwrap().members().is_sole_voter(NodeId(heir))
    };
    for request in 1..=1000 {
        world.read(heir, request);
        world.run(5);
    }
    assert!(is_alone(&world));
    let is_last = |output: &Output| matches!(output, Output::ReadReady { id: RequestId(1000), .. });
    assert!(world.outputs.iter().any(|(_, output)| is_last(output)));
}

fn read_index_covers_earlier_acknowledged_writes(engine: Engine) {
    let mut world = World::new(engine, 9, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    for id in 1..=3 {
        let text = format!("write {id}");
        world.outputs.clear();
        world.propose(leader, id, &text);
        while !world.applied_proposals().contains(&id) {
            world.run(1);
        }
        let written = world.nodes[&leader].applied;
        for reader in 1..=3 {
            world.read(reader, id * 10 + reader);
        }
        world.run(400);
        for reader in 1..=3 {
            let id = RequestId(id * 10 + reader);
            let index = world.outputs.iter().find_map(|(_, output)| match output {
                Output::ReadReady { id: of, index } if *of == id => Some(index.0),
                _ => None,
            });
            assert!(index.expect("the leader is there") >= written, "an old index is a stale read");
        }
    }
}

fn simultaneous_reads_share_round_and_later_read_waits(engine: Engine) {
    let mut world = World::new(engine, 10, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    world.outputs.clear();
    let running = world.nodes.get_mut(&leader).unwrap().running.as_mut().unwrap();
    for n in 0..100 {
        running.step(world.now, Input::ReadIndex { id: RequestId(n) });
    }
    let rounds = |running: &mut Consensus| {
        let mut count = 0;
        while let Some(output) = running.poll() {
            if let Output::Send { message, .. } = output {
                count += usize::from(message.inspect().name == "Heartbeat");
            }
        }
        count
    };
    assert_eq!(rounds(running), 2, "one heartbeat for each follower");
    running.step(world.now, Input::ReadIndex { id: RequestId(100) });
    assert_eq!(rounds(running), 0, "the index of the running round may be too old for it");
}

fn reads_fail_in_minority_and_without_leader(engine: Engine) {
    let mut world = World::new(engine, 11, &[1, 2, 3]);
    world.read(1, 1);
    let failed = |id| Output::ReadFailed { id: RequestId(id) };
    assert!(world.outputs.contains(&(1, failed(1))), "there is no leader yet");
    world.run(3000);
    let leader = world.leader().unwrap();
    world.cut(&[&[leader]]);
    world.read(leader, 2);
    world.run(2500);
    assert!(world.outputs.contains(&(leader, failed(2))), "no majority confirms");
}

fn leadership_transfer_reaches_designated_node(engine: Engine) {
    let mut world = World::new(engine, 12, &[1, 2, 3]);
    world.run(3000);
    let old = world.leader().unwrap();
    let to = (1..=3).find(|id| *id != old).unwrap();
    world.step(old, Input::TransferLeader { to: NodeId(to) });
    world.run(300);
    assert_eq!(world.leader(), Some(to));
}

/// A sole voter leads without votes from others. If it sent entries of a term that is not durable,
/// it could crash, lead the same term again, and send different entries with the same index and
/// term.
fn sole_voter_sends_nothing_before_term_is_durable(engine: Engine) {
    let mut world = World::new(engine, 13, &[1]);
    world.run(50);
    world.add(2, &[]);
    change(&mut world, 1, 1, vec![MemberChange::AddLearner(NodeId(2))]);
    world.run(1000);
    for n in 10..13 {
        // The commit index of the entry that adds the learner becomes durable only with later
        // writes.
        world.propose(1, n, "x");
        world.run(50);
    }
    world.crash(1);
    world.outputs.clear();
    world.disk_max = Duration::from_secs(3600);
    world.start(1);
    world.propose(1, 2, "unpersisted");
    world.run(2000);
    // These messages claim no term.
    let names_term = |message: &Message| match engine {
        Engine::Raft => true,
        Engine::Paxos => message.inspect().name != "PreVoteOk",
        Engine::Zab => !["LEADING", "Heartbeat", "Close"].contains(&message.inspect().name),
    };
    let has_sent = |world: &World| {
        let mut outputs = world.outputs.iter();
        outputs.any(|it| matches!(it, (1, Output::Send { message, .. }) if names_term(message)))
    };
    assert!(!has_sent(&world));
    while world.fsync(1) {}
    world.run(200);
    assert!(has_sent(&world));
}

fn node_with_lost_acknowledged_entries_halts(engine: Engine) {
    let mut world = World::new(engine, 14, &[1, 2, 3]);
    world.run(20);
    let old_disks: Vec<_> = world.nodes.values().map(|node| node.disk.clone()).collect();
    world.run(3000);
    let leader = world.leader().unwrap();
    world.propose(leader, 1, "a");
    world.run(500);
    let victim = (1..=3).find(|id| *id != leader).unwrap();
    world.crash(victim);
    world.nodes.get_mut(&victim).unwrap().disk = old_disks[victim as usize - 1].clone();
    world.start(victim);
    world.run(500);
    let halted = world.nodes[&victim].halted;
    assert!(matches!(halted, Some(HaltReason::LogLost { .. })), "{halted:?}");
}

/// The `raft` crate parses the protobuf that `conf_change_bytes` encodes by hand. The ids cover
/// varints of many lengths; a wrong byte would drop the proposal.
fn member_change_accepts_any_node_id(engine: Engine) {
    let mut world = World::new(engine, 15, &[1]);
    world.run(50);
    for (n, id) in
        [2, 127, 128, 300, 16_384, 1 << 40, u64::MAX >> 1, u64::MAX].into_iter().enumerate()
    {
        change(&mut world, 1, n as u64, vec![MemberChange::AddLearner(NodeId(id))]);
        world.run(20);
        let members = world.nodes[&1].running.as_ref().unwrap().members();
        assert!(members.learners.contains(&NodeId(id)), "{id}: {:?}", refusals(&world));
    }
}

fn log_of_another_engine_is_refused(engine: Engine) {
    let mut world = World::new(engine, 16, &[1]);
    world.run(50);
    let recovered = &world.nodes[&1].disk.recovered;
    assert_eq!(log_summary(recovered.clone()).unwrap().unwrap().engine, engine);
    for configured in Engine::ALL.into_iter().filter(|other| *other != engine) {
        let settings = Settings { engine: configured, ..Settings::new(NodeId(1), vec![], 1) };
        let refusal = Consensus::recover(settings, world.now, recovered.clone()).unwrap_err();
        assert_eq!(refusal, Error::Engine { stored: engine, configured });
    }
}

fn restored_log_continues_after_its_index(engine: Engine) {
    let mut world = World::new(engine, 17, &[]);
    world.add(1, &[]);
    world.crash(1);
    let disk = &mut world.nodes.get_mut(&1).unwrap().disk;
    disk.write(&start_after(engine, LogIndex(1 << 32), NodeId(1)), &mut None);
    disk.recovered.applied = LogIndex(1 << 32);
    world.start(1);
    world.propose(1, 1, "a");
    world.run(50);
    assert_eq!(world.nodes[&1].state, [((1 << 32) + 2, b"a".to_vec())]);
}

fn voter_is_replaced_while_it_is_down(engine: Engine) {
    let mut world = World::new(engine, 18, &[1, 2, 3]);
    world.run(3000);
    let leader = world.leader().unwrap();
    let (lost, term) = (1 + leader % 3, world.nodes[&leader].running.as_ref().unwrap().term());
    world.crash(lost);
    world.add(4, &[]);
    change(&mut world, leader, 1, vec![MemberChange::AddLearner(NodeId(4))]);
    world.propose(leader, 2, "during");
    world.run(1000);
    let swap = vec![MemberChange::Remove(NodeId(lost)), MemberChange::AddVoter(NodeId(4))];
    change(&mut world, leader, 3, swap);
    world.propose(leader, 4, "behind");
    world.run(1000);
    assert_eq!(world.nodes[&4].running.as_ref().unwrap().term(), term, "without an election");
    world.crash(leader);
    world.run(6000);
    world.propose(world.leader().expect("the new voter counts"), 5, "after");
    world.run(500);
    assert_eq!(world.texts(4), ["during", "behind", "after"]);
}

/// Rule 1. Plain Paxos would find the old value in its slot, and apply it after the newer write.
fn write_of_deposed_leader_does_not_return(engine: Engine) {
    let mut world = World::new(engine, 19, &[1, 2, 3]);
    world.run(3000);
    let first = world.leader().unwrap();
    let others: Vec<u64> = (1..=3).filter(|id| *id != first).collect();
    world.cut(&[&others]);
    for n in 1..=5 {
        world.propose(first, n, "old");
    }
    world.run(6000);
    let second = world.leader().unwrap();
    world.propose(second, 6, "new");
    world.run(500);
    world.crash(second);
    world.heal();
    world.run(8000);
    assert_eq!(world.texts(first), ["new"]);
}

fn voter_with_a_slow_disk_joins_without_an_election(engine: Engine) {
    let mut world = World::new(engine, 20, &[1]);
    world.run(50);
    let term = world.nodes[&1].running.as_ref().unwrap().term();
    world.slow_disks.insert(2, Duration::from_millis(2500));
    world.add(2, &[]);
    change(&mut world, 1, 1, vec![MemberChange::AddLearner(NodeId(2))]);
    world.run(20_000);
    change(&mut world, 1, 2, vec![MemberChange::AddVoter(NodeId(2))]);
    world.propose(1, 3, "a");
    world.run(20_000);
    assert_eq!(world.texts(2), ["a"]);
    assert_eq!(world.nodes[&1].running.as_ref().unwrap().term(), term);
}

for_each_engine! {
    voter_with_a_slow_disk_joins_without_an_election
    sole_voter_leads_at_once_and_acknowledges_durable_writes
    three_voters_elect_and_replicate
    isolated_leader_reports_uncommitted_proposal_as_lost
    node_joins_as_learner_then_votes
    lag_of_a_learner_is_unknown_until_it_answers
    several_voters_change_at_once
    invalid_member_changes_are_refused
    follower_behind_compacted_log_gets_snapshot
    full_log_refuses_proposals_until_checkpoint
    full_log_is_compacted_after_a_useless_checkpoint
    pending_read_of_a_new_sole_voter_is_confirmed
    read_index_covers_earlier_acknowledged_writes
    simultaneous_reads_share_round_and_later_read_waits
    reads_fail_in_minority_and_without_leader
    leadership_transfer_reaches_designated_node
    sole_voter_sends_nothing_before_term_is_durable
    node_with_lost_acknowledged_entries_halts
    member_change_accepts_any_node_id
    log_of_another_engine_is_refused
    restored_log_continues_after_its_index
    voter_is_replaced_while_it_is_down
    write_of_deposed_leader_does_not_return
}
