use super::*;
use base::{ConnectionId, HybridTime, NodeId};

const NOTHING: [&str; 0] = [];

/// A node that has caught up to index 5 with a round that started at 0 ms.
struct Follower(Reads);

impl Follower {
    fn new() -> Self {
        let mut follower = Self(Reads::new(Instant::START, LogIndex(5)));
        assert_eq!(follower.step(0, Input::Leader { is_known: true }), ["round 0"]);
        follower.confirm(2, 0, 5);
        follower.step(2, Input::CaughtUp);
        follower
    }

    fn step(&mut self, ms: u64, input: Input) -> Vec<String> {
        self.0.step(at(ms), input);
        let describe = |output| match output {
            Output::ReadIndex(id) => format!("round {}", id.0),
            Output::Fresh { level, staleness, unconfirmed, .. } => {
                let reason = unconfirmed.map_or("-", Unconfirmed::name);
                format!("{level} {:?} {reason}", staleness.map(|age| age.as_millis()))
            }
            Output::Starting(_) => "starting".to_owned(),
        };
        std::iter::from_fn(|| self.0.poll()).map(describe).collect()
    }

    fn read(&mut self, ms: u64, demand: &str) -> Vec<String> {
        let to = ConnectionId { node: NodeId(1), boot: HybridTime(1), counter: 1 };
        self.step(ms, Input::Read(Waiter { to, id: RequestId(1) }, demand.parse().expect(demand)))
    }

    fn confirm(&mut self, ms: u64, round: u64, index: u64) -> Vec<String> {
        self.step(ms, Input::Confirmed(RequestId(round), LogIndex(index)))
    }

    /// Wakes the node at its deadline, which must be this time.
    fn wake(&mut self, ms: u64) -> Vec<String> {
        assert_eq!(self.0.deadline(), Some(at(ms)));
        self.step(ms, Input::Wake)
    }
}

fn at(ms: u64) -> Instant {
    Instant::START.after(Duration::from_millis(ms))
}

#[test]
fn staleness_counts_from_start_of_applied_round() {
    let mut node = Follower::new();
    assert_eq!(node.read(700, "stale"), ["stale Some(700) -"]);
    assert_eq!(node.wake(1_000), ["round 1"]);
    node.confirm(1_300, 1, 6);
    assert_eq!(node.read(1_400, "stale"), ["stale Some(1400) -"], "not applied yet");
    node.step(1_900, Input::Applied(LogIndex(6)));
    assert_eq!(node.read(1_900, "stale"), ["stale Some(900) -"]);
}

#[test]
fn background_rounds_follow_tightest_recent_bound() {
    let mut node = Follower::new();
    assert_eq!(node.read(10, "bounded(400ms)"), ["stale Some(10) -"]);
    node.read(20, "bounded(2s)");
    for round in 1..=101 {
        assert_eq!(node.wake(round * 100), [format!("round {round}")]);
        node.confirm(round * 100 + 2, round, 5);
    }
    assert_eq!(node.wake(11_100), ["round 102"]);
}

#[test]
fn sole_voter_and_leaderless_node_start_no_rounds() {
    for input in [Input::SoleVoter(true), Input::Leader { is_known: false }] {
        let mut node = Follower::new();
        node.step(10, input);
        assert_eq!(node.0.deadline(), None);
    }
}

#[test]
fn auto_read_adapts_to_latency_of_rounds() {
    let (mut node, auto) = (Follower::new(), "auto(2s,50ms)");
    assert_eq!(node.read(100, auto), ["round 1"]);
    assert_eq!(node.confirm(110, 1, 5), ["linearizable Some(0) -"]);
    assert_eq!(node.read(200, auto), ["round 2"]);
    assert_eq!(node.wake(250), ["stale Some(150) slow-leader"]);
    assert_eq!(node.read(260, auto), ["stale Some(160) slow-leader"], "without waiting");
    assert_eq!(node.confirm(300, 2, 5), NOTHING);
    assert_eq!(node.wake(600), ["round 3"]);
    node.confirm(610, 3, 5);
    assert_eq!(node.read(620, auto), ["round 4"]);
}

#[test]
fn auto_read_below_its_floor_tries_despite_prediction() {
    let mut node = Follower::new();
    assert_eq!(node.wake(1_000), ["round 1"]);
    assert_eq!(node.read(1_060, "auto(2s,50ms)"), ["stale Some(1060) slow-leader"]);
    assert_eq!(node.read(1_060, "auto(1s,50ms)"), ["round 2"]);
    assert_eq!(node.confirm(1_070, 2, 5), ["linearizable Some(0) -"]);
}

#[test]
fn unconfirmed_read_names_its_reason() {
    let mut node = Follower::new();
    node.read(10, "linearizable");
    node.confirm(20, 1, 6);
    assert_eq!(node.wake(510), ["stale Some(510) catching-up"]);
    assert_eq!(node.read(520, "auto(stale,50ms)"), ["stale Some(520) catching-up"]);
    for _ in 0..=consensus::READS_WAITING_MAX {
        node.read(530, "linearizable");
    }
    assert_eq!(node.step(530, Input::Failed(node.0.last_id)), ["stale Some(530) overload"]);
    node.step(540, Input::Leader { is_known: false });
    assert_eq!(node.read(540, "session"), ["stale Some(540) no-leader"]);
}

#[test]
fn auto_read_does_not_wait_for_starting_node() {
    let mut node = Follower(Reads::new(Instant::START, LogIndex(5)));
    assert_eq!(node.read(0, "auto(2s,50ms)"), ["stale None no-leader"]);
    node.step(0, Input::Leader { is_known: true });
    assert_eq!(node.read(0, "auto(2s,50ms)"), ["stale None catching-up"]);
    assert_eq!(node.read(0, "bounded(2s)"), NOTHING);
}
