use super::*;

const PEER: NodeId = NodeId(2);

fn at(seconds: u64) -> Instant {
    Instant::START.after(Duration::from_secs(seconds))
}

/// The silences of a node that has seen the peer in these states, each from the given second on.
fn seen(states: &[(u64, Presence)]) -> Silences {
    let mut silences = Silences::new(&Settings::default());
    for &(second, presence) in states {
        let member = Member { generation: Some(HybridTime(1)), presence };
        silences.set_members(at(second), &[(PEER, member)].into());
    }
    silences
}

fn silent_since(second: u64) -> Silences {
    seen(&[(0, Presence::Alive), (second, Presence::Unreachable)])
}

fn age(silences: &Silences, second: u64) -> Option<u64> {
    silences.all(at(second)).next().map(|silence| silence.age.as_secs())
}

#[test]
fn timeout_of_another_node_ends_only_an_unwitnessed_silence() {
    let mut other = silent_since(1);
    other.review(at(4000), |_| None);
    let started = seen(&[(3990, Presence::Unreachable)]);
    for (mut silences, expected) in [(silent_since(3990), Some(10)), (started, None)] {
        silences.receive(at(4000), &other.report(at(4000)));
        assert_eq!(age(&silences, 4000), expected);
    }
}

#[test]
fn new_node_adopts_the_age_of_a_silence() {
    let mut witness = silent_since(100);
    let mut started = seen(&[(500, Presence::Unreachable)]);
    witness.receive(at(501), &started.report(at(501)));
    started.receive(at(501), &witness.report(at(501)));
    assert_eq!([age(&witness, 501), age(&started, 501)], [Some(401); 2]);
}

#[test]
fn brief_return_begins_a_new_silence() {
    let silences =
        seen(&[(0, Presence::Unreachable), (300, Presence::Alive), (301, Presence::Unreachable)]);
    assert_eq!(age(&silences, 310), Some(9));
}

/// Whether a return at this second leaves the fallbacks for the hold time.
fn has_aftermath(mut silences: Silences, second: u64) -> bool {
    let member = Member { generation: Some(HybridTime(1)), presence: Presence::Alive };
    silences.set_members(at(second), &[(PEER, member)].into());
    silences.review(at(second), |_| Some(at(second)));
    silences.fallbacks_until(at(second)) > at(second)
}

#[test]
fn silence_stays_lasting_when_a_peer_reports_a_younger_one() {
    let mut silences = silent_since(1);
    silences.review(at(46), |_| None);
    silences.receive(at(46), &silent_since(45).report(at(46)));
    assert_eq!(age(&silences, 46), Some(1));
    assert!(has_aftermath(silences, 48));
    assert!(!has_aftermath(silent_since(45), 48));
}
