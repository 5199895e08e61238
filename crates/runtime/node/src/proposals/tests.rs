//! Forwarded writes that reach the leader too late.

use super::*;
use crate::planes::Command;
use base::{Duration, RequestId};

/// Forwards a publish of this size to a leader that refuses each attempt as late, after this time.
/// Returns the number of attempts, and the reply.
fn refuse_as_late(bytes: usize, after_ms: u64) -> (usize, Reply) {
    let leader = NodeId(2);
    let mut now = Instant::START;
    let mut proposals = Proposals::new(NodeId(1), HybridTime(1), PROPOSALS_MAX, usize::MAX);
    proposals.step(now, Input::PeerUp(leader));
    proposals.step(now, Input::Leader(Some(leader), Term(1)));
    let waiter = Waiter { to: crate::NO_CLIENT, id: RequestId(1) };
    proposals.step(now, Input::Write(waiter, publish(bytes).into(), Requester::default()));
    let mut attempts = 0;
    loop {
        match proposals.poll().expect("the write has no outcome yet") {
            Output::Encode(write) => {
                let crate::Input::Encoded(encoded) = write.encode(&|_, _| None) else {
                    panic!("not an encoded write")
                };
                proposals.step(now, Input::Encoded(encoded));
            }
            Output::Send(_, ProposalMessage::Propose { proposal, .. }) => {
                attempts += 1;
                now = now.after(Duration::from_millis(after_ms));
                proposals.step(now, Input::Wake);
                proposals.step(now, Input::RefusedByLeader(proposal, ProposalRefusal::Late));
            }
            Output::Reply(_, reply) => return (attempts, reply),
            Output::Send(..) | Output::Propose(..) => panic!("this node does not lead"),
        }
    }
}

fn publish(bytes: usize) -> Command {
    let key =
        config::ConfigKey { namespace: "public".into(), group: "g".into(), data_id: "a".into() };
    let details = config::DetailsPatch::default();
    let action = config::Action::publish(key, "x".repeat(bytes).as_str().into(), None, details);
    let write = Box::new(config::Write::new(action, config::Author::default()));
    Command::Config(config::Command::Write { write, at_ms: 0 })
}

#[test]
fn write_that_is_always_late_blames_the_link() {
    let slow_link = Reply::Unavailable(Unavailable::SlowLink);
    for bytes in [10, SLOW_ENTRY_BYTES_MIN] {
        assert_eq!(refuse_as_late(bytes, 1_800), (2, slow_link.clone()));
        assert_eq!(refuse_as_late(bytes, 3_500), (1, slow_link.clone()));
    }
}

#[test]
fn only_a_small_write_is_repeated_near_its_deadline() {
    let large = refuse_as_late(SLOW_ENTRY_BYTES_MIN, 2_600);
    assert_eq!(large, (1, Reply::Unavailable(Unavailable::SlowLink)));
    assert_eq!(refuse_as_late(10, 2_600), (2, Reply::Unavailable(Unavailable::OutcomeUnknown)));
}
