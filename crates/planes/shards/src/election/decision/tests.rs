//! One test for each row of the table. Most also take away a condition of their row, to show that
//! it is needed.

use super::*;
use crate::{
    KeyState::{Durable, Empty, Loading, Restarted, Running},
    Primary,
};
use base::{LogIndex, NodeId};

const PRIMARY: StoreName = StoreName { node: NodeId(1), number: 1 };
const IN_SYNC: StoreName = StoreName { node: NodeId(2), number: 1 };
const UNLISTED: StoreName = StoreName { node: NodeId(3), number: 1 };
const FLOOR: u64 = 10;

fn at(offset: u64) -> Position {
    Position { lineage: 1, epoch: LogIndex(5), offset }
}

/// A round in a shard of three stores. Those without an answer are silent.
struct Round {
    shard: Shard,
    answers: BTreeMap<StoreName, (Run, KeyState)>,
    members: Members,
    acks: Acks,
    may_skip: bool,
    expects_answer: bool,
    accepts_loss: bool,
}

impl Round {
    fn new(answers: &[(StoreName, KeyState)]) -> Self {
        let primary =
            Primary { store: PRIMARY, run: 1, position: None, cause: Cause::First, unix_ms: 0 };
        let shard = Shard {
            cache: "cache".into(),
            lineage: 1,
            version: LogIndex(5),
            slots: Default::default(),
            stores: vec![PRIMARY, IN_SYNC, UNLISTED],
            epoch: LogIndex(5),
            primary: Some(primary),
            former_primary: None,
            in_sync: [IN_SYNC].into(),
            floor: Some(at(FLOOR)),
            is_frozen: false,
            lost_nodes: BTreeSet::new(),
            is_linearizable: false,
        };
        let run = |keys| if matches!(keys, Running(_)) { primary.run } else { primary.run + 1 };
        Self {
            shard,
            answers: answers.iter().map(|&(store, keys)| (store, (run(keys), keys))).collect(),
            members: Members::default(),
            acks: Acks::Replica,
            may_skip: false,
            expects_answer: false,
            accepts_loss: false,
        }
    }

    fn decide(&self) -> Decision {
        let Self { ref shard, ref members, acks, may_skip, expects_answer, accepts_loss, .. } =
            *self;
        let candidates = candidates(shard, &self.answers);
        let mut awaited = shard.stores.clone();
        awaited.retain(|store| candidates.iter().all(|it| it.store != *store));
        let awaited = &awaited;
        Answers {
            shard,
            acks,
            may_skip,
            members,
            candidates,
            awaited,
            expects_answer,
            accepts_loss,
        }
        .decide()
    }

    fn candidate(&self, store: StoreName) -> Candidate {
        let all = candidates(&self.shard, &self.answers);
        all.into_iter().find(|it| it.store == store).expect("it has answered")
    }

    #[track_caller]
    fn assert_waits(&self) {
        assert_eq!(self.decide(), Decision::Wait);
    }

    #[track_caller]
    fn assert_promotes(&self, store: StoreName, cause: Cause) {
        assert_eq!(self.decide(), Decision::Promote(self.candidate(store), cause));
    }

    #[track_caller]
    fn assert_skips(&self, promoted: StoreName, skipped: StoreName, is_reported: bool) {
        let skipped = Skipped { stores: [skipped].into(), is_reported };
        assert_eq!(self.decide(), Decision::Skip(self.candidate(promoted), skipped));
    }
}

#[test]
fn row_1_waits_without_an_answer() {
    let mut round = Round::new(&[(PRIMARY, Loading)]);
    round.accepts_loss = true;
    round.assert_waits();
}

#[test]
fn row_2_recovered_map_promotes_only_with_a_loss() {
    let mut round = Round::new(&[(IN_SYNC, Running(at(20))), (UNLISTED, Restarted(at(30)))]);
    round.shard.lost_nodes.insert(NodeId(9));
    round.assert_waits();
    round.accepts_loss = true;
    round.assert_promotes(UNLISTED, Cause::Loss);
    round.expects_answer = true;
    round.assert_waits();
}

#[test]
fn row_3_running_replica_is_promoted_at_once() {
    let mut round = Round::new(&[(IN_SYNC, Running(at(20))), (UNLISTED, Running(at(30)))]);
    round.expects_answer = true;
    round.assert_promotes(IN_SYNC, Cause::Failover);
}

#[test]
fn row_3_failed_run_is_the_last_resort() {
    let failed = (PRIMARY, Running(at(30)));
    Round::new(&[failed, (IN_SYNC, Running(at(20)))]).assert_promotes(IN_SYNC, Cause::Failover);
    Round::new(&[failed, (IN_SYNC, Restarted(at(20)))]).assert_promotes(PRIMARY, Cause::Failover);
}

#[test]
fn row_3_frozen_shard_takes_any_store_at_the_floor() {
    let mut round = Round::new(&[(UNLISTED, Restarted(at(FLOOR)))]);
    round.assert_waits();
    round.shard.is_frozen = true;
    round.assert_promotes(UNLISTED, Cause::Failover);
}

#[test]
fn row_3_adopted_shard_counts_as_a_handover() {
    let mut round = Round::new(&[(IN_SYNC, Running(at(FLOOR)))]);
    round.shard.primary = None;
    round.assert_promotes(IN_SYNC, Cause::Handover);
}

#[test]
fn row_4_waits_for_an_expected_answer() {
    let mut round = Round::new(&[(PRIMARY, Restarted(at(20))), (IN_SYNC, Restarted(at(20)))]);
    round.assert_promotes(PRIMARY, Cause::Failover);
    round.expects_answer = true;
    round.assert_waits();
}

#[test]
fn row_5_new_shard_takes_its_first_store() {
    let mut round = Round::new(&[(IN_SYNC, Empty), (UNLISTED, Empty)]);
    round.shard.primary = None;
    round.shard.floor = None;
    round.assert_promotes(IN_SYNC, Cause::First);
}

#[test]
fn row_6_linearizable_shard_trusts_eligible_files() {
    let mut round = Round::new(&[(IN_SYNC, Restarted(at(20))), (UNLISTED, Restarted(at(30)))]);
    round.assert_waits();
    round.shard.is_linearizable = true;
    round.assert_skips(IN_SYNC, PRIMARY, false);
    round.accepts_loss = true;
    round.assert_promotes(IN_SYNC, Cause::Loss);
}

#[test]
fn row_7_restarted_shard_takes_the_newest_files() {
    let mut round = Round::new(&[(PRIMARY, Restarted(at(20))), (IN_SYNC, Restarted(at(30)))]);
    round.assert_promotes(IN_SYNC, Cause::Failover);
    round.members.removed.insert(UNLISTED.node);
    round.assert_waits();
}

#[test]
fn row_8_loss_needs_all_answers_or_an_operator() {
    let answers = [(PRIMARY, Empty), (IN_SYNC, Restarted(at(20))), (UNLISTED, Empty)];
    Round::new(&answers).assert_promotes(IN_SYNC, Cause::Loss);
    let mut round = Round::new(&answers[..2]);
    round.assert_waits();
    round.accepts_loss = true;
    round.assert_promotes(IN_SYNC, Cause::Loss);
}

#[test]
fn row_9_linearizable_shard_waits_for_an_operator() {
    let mut round = Round::new(&[(PRIMARY, Empty), (IN_SYNC, Empty), (UNLISTED, Running(at(20)))]);
    round.shard.is_linearizable = true;
    round.may_skip = true;
    round.assert_waits();
    round.accepts_loss = true;
    round.assert_promotes(UNLISTED, Cause::Loss);
}

#[test]
fn row_10_durable_primary_goes_on_alone() {
    let mut round = Round::new(&[(PRIMARY, Durable(at(20)))]);
    round.assert_waits();
    round.may_skip = true;
    round.assert_skips(PRIMARY, IN_SYNC, false);
    round.shard.epoch = LogIndex(6);
    round.assert_waits();
}

#[test]
fn row_11_acks_primary_reports_a_possible_loss() {
    let mut round = Round::new(&[(IN_SYNC, Restarted(at(20)))]);
    round.acks = Acks::Primary;
    round.assert_waits();
    round.may_skip = true;
    round.assert_skips(IN_SYNC, PRIMARY, true);
    round.answers.insert(PRIMARY, (2, Empty));
    round.assert_promotes(IN_SYNC, Cause::Loss);
}

#[test]
fn row_12_store_that_lost_keys_leaves_the_list() {
    let foreign = Position { lineage: 2, ..at(20) };
    for keys in [Empty, Restarted(at(FLOOR - 1)), Running(foreign)] {
        assert_eq!(Round::new(&[(IN_SYNC, keys)]).decide(), Decision::List(BTreeSet::new()));
    }
}

#[test]
fn row_13_files_of_one_store_prove_nothing() {
    for answer in [(PRIMARY, Restarted(at(20))), (IN_SYNC, Durable(at(20)))] {
        let mut round = Round::new(&[answer]);
        round.may_skip = true;
        round.assert_waits();
    }
}

#[test]
fn unlisted_store_that_is_ahead_is_listed_first() {
    let ahead = (UNLISTED, Restarted(at(30)));
    let row_7 = Round::new(&[(PRIMARY, Restarted(at(20))), (IN_SYNC, Empty), ahead]);
    let row_10 = Round::new(&[(PRIMARY, Durable(at(20))), ahead]);
    let row_11 =
        Round { acks: Acks::Primary, ..Round::new(&[(IN_SYNC, Restarted(at(20))), ahead]) };
    for mut round in [row_7, row_10, row_11] {
        round.may_skip = true;
        assert_eq!(round.decide(), Decision::List([IN_SYNC, UNLISTED].into()));
    }
}
