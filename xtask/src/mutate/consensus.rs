//! Known bugs of Multi-Paxos and ZAB. The exhaustive search must find each as a violation of
//! safety.

use super::{Edit, Mutation, Test::Search};

const ACCEPTOR: &str = "crates/protocols/consensus/src/paxos/acceptor.rs";
const PHASE_1: &str = "crates/protocols/consensus/src/paxos/phase1.rs";
const PHASE_2: &str = "crates/protocols/consensus/src/paxos/phase2.rs";
const LEARNER: &str = "crates/protocols/consensus/src/paxos/learner.rs";
const DISCOVERY: &str = "crates/protocols/consensus/src/zab/discovery.rs";
const SYNCHRONIZATION: &str = "crates/protocols/consensus/src/zab/synchronization.rs";
const BROADCAST: &str = "crates/protocols/consensus/src/zab/broadcast.rs";
const SESSION: &str = "crates/protocols/consensus/src/zab/session.rs";

const DIFFERENT_VALUES: &str = "one value per index:";
const LOST_ENTRY: &str = "committed entries survive:";

pub const PAXOS: &[Mutation] = &[
    // The ambiguity of "Paxos Made Simple": the acceptor takes the value in its ballot, and keeps
    // its old promise.
    Mutation {
        name: "paxos-accept-keeps-promise",
        edits: &[
            Edit {
                file: ACCEPTOR,
                text: "if !self.follow(from, ballot) {",
                replacement: "if ballot > self.promised {
                    let before = (self.promised, self.contiguous);
                    (self.promised, self.contiguous) = (ballot, 0);
                    self.accept(from, first, values);
                    (self.promised, self.contiguous) = before;
                    return Ok(());
                }
                if !self.follow(from, ballot) {",
            },
            Edit { file: ACCEPTOR, text: " && log.from(0).all(fits)", replacement: "" },
        ],
        test: Search("paxos", "crash_of_the_leader"),
        finding: LOST_ENTRY,
    },
    Mutation {
        name: "paxos-recovers-first-value",
        edits: &[Edit {
            file: PHASE_1,
            text: "value.stamp.accepted > best.stamp.accepted",
            replacement: "*best == GAP",
        }],
        test: Search("paxos", "two_values_in_one_slot"),
        finding: LOST_ENTRY,
    },
    Mutation {
        name: "paxos-recovers-by-origin",
        edits: &[Edit {
            file: PHASE_1,
            text: "value.stamp.accepted > best.stamp.accepted",
            replacement: "value.stamp.origin > best.stamp.origin",
        }],
        test: Search("paxos", "two_values_in_one_slot"),
        finding: LOST_ENTRY,
    },
    Mutation {
        name: "paxos-adds-up-ballots",
        edits: &[Edit {
            file: PHASE_2,
            text: ".filter(|_| ballot == self.promised)",
            replacement: "",
        }],
        test: Search("paxos", "crash_of_the_leader"),
        finding: LOST_ENTRY,
    },
    Mutation {
        name: "paxos-promise-not-durable",
        edits: &[Edit {
            file: ACCEPTOR,
            text: "send_when_durable(from, Message::Promise(promise))",
            replacement: "send(from, Message::Promise(promise))",
        }],
        test: Search("paxos", "crash_of_an_acceptor"),
        finding: DIFFERENT_VALUES,
    },
    Mutation {
        name: "paxos-learns-older-value",
        edits: &[Edit {
            file: LEARNER,
            text: "self.announced.min(self.contiguous)",
            replacement: "self.announced.min(self.log.last())",
        }],
        test: Search("paxos", "learning_from_a_new_leader"),
        finding: DIFFERENT_VALUES,
    },
    Mutation {
        name: "paxos-reads-before-recovery",
        edits: &[Edit {
            file: PHASE_2,
            text: "self.recovered.is_some_and(|slot| slot <= chosen)",
            replacement: "self.recovered.is_some()",
        }],
        test: Search("paxos", "read_on_a_new_leader"),
        finding: "fresh reads:",
    },
    // Plain Paxos, without the origin rule.
    Mutation {
        name: "paxos-old-write-returns",
        edits: &[Edit {
            file: LEARNER,
            text: "value.origin >= latest_origin",
            replacement: "true",
        }],
        test: Search("paxos", "return_of_an_old_write"),
        finding: "no old write returns:",
    },
];

/// The follower appends whatever the leader sends, as ZooKeeper's did.
const ANY_PROPOSAL_FITS: Edit = Edit {
    file: BROADCAST,
    text: "previous == self.log.last_position() && previous.index > 0",
    replacement: "true",
};

/// ZooKeeper's `NEWLEADER` does not say where the history ends.
const ANY_HISTORY_IS_COMPLETE: Edit =
    Edit { file: SYNCHRONIZATION, text: " || initial_end > self.log.last()", replacement: "" };

/// Each name has the number of the bug in ZooKeeper's tracker.
pub const ZAB: &[Mutation] = &[
    // The follower only queues the writes of the synchronization, and acknowledges at once.
    Mutation {
        name: "zab-3911-ack-before-fsync",
        edits: &[Edit {
            file: SESSION,
            text: "if let State::Following(Follower { leader, session, .. }) = &mut self.state {",
            replacement: "if let State::Following(Follower { leader, session, phase, .. }) = &mut self.state {
                if *phase == FollowerPhase::Diff {
                    return self.replica.send(*leader, session.wrap(packet));
                }",
        }],
        test: Search("zab", "commit_of_the_initial_history"),
        finding: LOST_ENTRY,
    },
    Mutation {
        name: "zab-4643-epoch-before-history",
        edits: &[Edit {
            file: SESSION,
            text: "=> self.on_diff(last)?,",
            replacement: "=> { self.on_diff(last)?; self.enter_epoch(); }",
        }],
        test: Search("zab", "crash_during_synchronization"),
        finding: LOST_ENTRY,
    },
    Mutation {
        name: "zab-1154-trunc-missing",
        edits: &[
            Edit { file: SYNCHRONIZATION, text: "if last == theirs {", replacement: "if true {" },
            Edit {
                file: SYNCHRONIZATION,
                text: "last != self.log.last_position()",
                replacement: "false",
            },
            ANY_PROPOSAL_FITS,
        ],
        test: Search("zab", "return_of_the_old_leader"),
        finding: DIFFERENT_VALUES,
    },
    Mutation {
        name: "zab-1156-trunc-cuts-too-much",
        edits: &[
            Edit {
                file: SYNCHRONIZATION,
                text: "self.log.truncate_after(&mut self.replica, last.index);",
                replacement: "self.log.truncate_after(&mut self.replica, self.log.commit());",
            },
            ANY_PROPOSAL_FITS,
            ANY_HISTORY_IS_COMPLETE,
        ],
        test: Search("zab", "return_of_the_old_leader"),
        finding: LOST_ENTRY,
    },
    Mutation {
        name: "zab-335-epoch-not-stored",
        edits: &[Edit {
            file: DISCOVERY,
            text: "self.accept_epoch(epoch);",
            replacement: "self.accepted_epoch = epoch;",
        }],
        test: Search("zab", "two_winners_of_one_election"),
        finding: "one leader per term:",
    },
    Mutation {
        name: "zab-4925-diff-with-gap",
        edits: &[
            Edit {
                file: SYNCHRONIZATION,
                text: "Window::after(last.index)",
                replacement: "Window::after(self.log.last().min(last.index + 1))",
            },
            ANY_PROPOSAL_FITS,
            ANY_HISTORY_IS_COMPLETE,
        ],
        test: Search("zab", "commit_of_the_initial_history"),
        finding: LOST_ENTRY,
    },
    // `NEWLEADER` overtakes the proposals of the history. ZooKeeper did this after `SNAP`; here it
    // follows `DIFF`, too.
    Mutation {
        name: "zab-3104-newleader-before-history",
        edits: &[
            Edit {
                file: BROADCAST,
                text: " && peer.window.sent() >= leader.initial_end",
                replacement: "",
            },
            ANY_HISTORY_IS_COMPLETE,
        ],
        test: Search("zab", "commit_of_the_initial_history"),
        finding: LOST_ENTRY,
    },
];
