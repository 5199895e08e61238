//! Forwarded writes that reach the leader too late, and floods of large writes.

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

/// Steps a leader, and returns the proposals that it passes to consensus.
fn proposed(proposals: &mut Proposals, now: Instant, input: Input) -> Vec<ProposalId> {
    proposals.step(now, input);
    let mut ids = Vec::new();
    while let Some(output) = proposals.poll() {
        match output {
            Output::Encode(write) => {
                let crate::Input::Encoded(encoded) = write.encode(&|_, _| None) else {
                    panic!("not an encoded write")
                };
                proposals.step(now, Input::Encoded(encoded));
            }
            Output::Propose(id, _) => ids.push(id),
            Output::Reply(..) | Output::Send(..) => panic!("no write is refused or forwarded"),
        }
    }
    ids
}

#[test]
fn flood_of_large_writes_waits_outside_of_the_log() {
    let (node, generation, now) = (NodeId(1), HybridTime(1), Instant::START);
    let mut proposals = Proposals::new(node, generation, PROPOSALS_MAX, usize::MAX);
    proposals.step(now, Input::Leader(Some(node), Term(1)));
    let mut write = |bytes| {
        let waiter = Waiter { to: crate::NO_CLIENT, id: RequestId(1) };
        let input = Input::Write(waiter, publish(bytes).into(), Requester::default());
        proposed(&mut proposals, now, input)
    };
    let sent = Vec::from_iter((0..10).flat_map(|_| write(window::WINDOW_BYTES / 4)));
    assert_eq!(sent.len(), 4);
    assert_eq!(write(10).len(), 1, "a small write passes");

    let origin = Origin { node, generation, proposal: sent[0] };
    let applied = Input::Applied { proposal: Some(sent[0]), origin, outcome: None };
    assert_eq!(proposed(&mut proposals, now, applied), [sent[3].next()]);

    let due = now.after(window::WAIT_MAX);
    assert_eq!(proposals.deadline(), Some(due));
    assert_eq!(proposed(&mut proposals, due, Input::Wake).len(), 5);
}
