use super::*;
use base::{Engine, LogIndex, LogWrite, Now};
use membership::{Address, Founder};
use node::consensus::{Consensus, Output, Settings};
use storage::{SimDisk, Survivors};

const FATES: [Survivors; 5] =
    [Survivors::None, Survivors::All, Survivors::TornLast, Survivors::Random, Survivors::Random];

fn rng(seed: u8) -> Rng {
    Rng::from_seed([seed; 32])
}

/// First write of a node whose cluster has these voters.
fn founded(engine: Engine, me: u64, voters: &[u64]) -> LogWrite {
    let voters = voters.iter().copied().map(NodeId).collect();
    let settings = Settings { engine, ..Settings::new(NodeId(me), voters, 7) };
    let mut consensus =
        Consensus::recover(settings, Now::START, RecoveredLog::default()).expect("blank");
    loop {
        match consensus.poll().expect("the beginning of the log is written") {
            Output::Persist { write, .. } => return write.into_value(),
            _ => continue,
        }
    }
}

/// Disk of node 1 in a Raft cluster with these voters.
fn disk(voters: &[u64]) -> SimDisk {
    disk_of(Engine::Raft, voters)
}

fn disk_of(engine: Engine, voters: &[u64]) -> SimDisk {
    let sim = SimDisk::new(rng(1));
    let (mut disk, _) = Disk::open(Location::Simulated(sim.clone())).expect("empty");
    let founder = |node: &u64| Founder { node: NodeId(*node), address: Address::new("n:1").ok() };
    let founders: Vec<Founder> = voters.iter().map(founder).collect();
    let cluster = ClusterId::of_founders(&founders);
    let formation = membership::Formation::Formed { cluster, founders };
    let identity = Identity { formation, engine, ..Identity::fresh(NodeId(1)) };
    disk.log.set_identity(&identity.encode()).expect("room");
    disk.log.append(&[founded(engine, 1, voters)]).expect("room");
    sim
}

fn open(sim: &SimDisk) -> Result<Survivor, RecoverError> {
    Survivor::open(Location::Simulated(sim.clone()))
}

#[test]
fn survivor_becomes_sole_voter_of_new_cluster() {
    let sim = disk(&[1, 2, 3]);
    let survivor = open(&sim).expect("one of three");
    assert_eq!((survivor.node(), survivor.has_no_vote()), (NodeId(1), false));
    assert_eq!(survivor.forgotten(), [NodeId(2), NodeId(3)]);
    assert_eq!(survivor.log_summary().last, LogIndex(1));
    let before = survivor.cluster();
    assert!(matches!(open(&sim), Err(RecoverError::Disk(storage::Error::InUse { .. }))));
    let after = survivor.go_alone(Now::START, &mut rng(2)).expect("room");
    assert_ne!(before, after);
    assert!(matches!(open(&sim), Err(RecoverError::SoleVoter)), "a second run changes nothing");
    let (_disk, recovered) = Disk::open(Location::Simulated(sim)).expect("it is whole");
    let identity = Identity::decode(&recovered.identity.expect("kept")).expect("whole");
    assert_eq!((identity.node, identity.formation.cluster()), (NodeId(1), Some(after)));
    assert!(recovered.log.applied.0 >= 1 << 32, "the lost nodes may have used later indexes");
}

#[test]
fn survivor_keeps_its_engine() {
    for engine in Engine::ALL {
        let sim = disk_of(engine, &[1, 2, 3]);
        open(&sim).expect("one of three").go_alone(Now::START, &mut rng(2)).expect("room");
        assert!(matches!(open(&sim), Err(RecoverError::SoleVoter)), "{engine}");
        let (_disk, recovered) = Disk::open(Location::Simulated(sim)).expect("it is whole");
        let identity = Identity::decode(&recovered.identity.expect("kept")).expect("whole");
        assert_eq!(identity.engine, engine);
        let settings = Settings { engine, ..Settings::new(NodeId(1), Vec::new(), 7) };
        Consensus::recover(settings, Now::START, recovered.log).expect("a log of this engine");
    }
}

#[test]
fn recovery_is_refused_without_lost_majority() {
    assert!(matches!(open(&disk(&[1])), Err(RecoverError::SoleVoter)));
    let nothing = SimDisk::new(rng(1));
    assert!(matches!(open(&nothing), Err(RecoverError::NoNode)));
    assert_eq!(nothing.operations(), 0, "a look makes no files");
    let (mut disk, _) = Disk::open(Location::Simulated(nothing.clone())).expect("empty");
    disk.log.set_identity(&Identity::fresh(NodeId(1)).encode()).expect("room");
    drop(disk);
    assert!(matches!(open(&nothing), Err(RecoverError::NeverFormed)));
    let (mut disk, _) = Disk::open(Location::Simulated(nothing.clone())).expect("whole");
    disk.log.append(&[founded(Engine::Raft, 2, &[2, 3])]).expect("room");
    let joined = membership::Formation::Joining { cluster: ClusterId(7) };
    let identity = Identity { formation: joined, ..Identity::fresh(NodeId(1)) };
    disk.log.set_identity(&identity.encode()).expect("room");
    drop(disk);
    assert!(matches!(open(&nothing), Err(RecoverError::NoMember)));
}

/// After a power cut at any moment of a recovery, the node is the only member of a new cluster, or
/// the recovery can be repeated.
#[test]
fn recovery_crash_leaves_old_or_new_cluster() {
    let start = disk(&[1, 2, 3]);
    let before = open(&start).expect("one of three").cluster();
    let mut outcomes = [0, 0];
    for cut in testkit::thinned(0_u64..) {
        let mut is_done = false;
        for fate in FATES {
            let sim = start.copy();
            sim.crash_after(cut);
            if let Ok(survivor) = open(&sim) {
                is_done = survivor.go_alone(Now::START, &mut rng(2)).is_ok();
            }
            sim.crash(fate);
            match open(&sim) {
                Ok(survivor) => {
                    assert!(!is_done, "an acknowledged recovery is lost");
                    assert_eq!(survivor.cluster(), before);
                    survivor.go_alone(Now::START, &mut rng(3)).expect("the second run");
                    outcomes[0] += 1;
                }
                Err(RecoverError::SoleVoter) => outcomes[1] += 1,
                Err(other) => panic!("after {cut} operations, {fate:?}: {other}"),
            }
            let (_disk, recovered) = Disk::open(Location::Simulated(sim)).expect("it is whole");
            let identity = Identity::decode(&recovered.identity.expect("kept")).expect("whole");
            assert_ne!(identity.formation.cluster(), Some(before));
        }
        if is_done {
            break;
        }
    }
    assert!(outcomes.iter().all(|count| *count > testkit::cases(0, 5)), "{outcomes:?}");
}

#[test]
fn replaced_rows_do_not_stay_in_memory() {
    let row = |table: u8, value: Option<Vec<u8>>| Row { table, key: vec![1], value };
    let mut rows = BTreeMap::new();
    keep_newest(&mut rows, vec![row(1, Some(vec![7])), row(2, Some(vec![8]))]);
    keep_newest(&mut rows, vec![row(1, None)]);
    assert_eq!(Vec::from_iter(rows.into_values()), [row(1, None), row(2, Some(vec![8]))]);
}
