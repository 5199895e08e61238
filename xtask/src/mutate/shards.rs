//! Each rule of the leases and of the failover in the cache mode `auto`, left out. A test of
//! `shards` must find each.

use super::{Edit, Mutation, Test::Shards};

const COMMAND: &str = "crates/planes/shards/src/command.rs";
const ELECTION: &str = "crates/planes/shards/src/election/decision.rs";
const IN_SYNC: &str = "crates/planes/shards/src/in_sync.rs";
const LEADER: &str = "crates/planes/shards/src/leader.rs";
const LEASE: &str = "crates/planes/shards/src/lease.rs";
const MAP: &str = "crates/planes/shards/src/map.rs";
const PEERS: &str = "crates/planes/shards/src/peers.rs";
const PRIMARY: &str = "crates/planes/shards/src/primary.rs";
const STORES: &str = "crates/planes/shards/src/stores.rs";
const VOTER: &str = "crates/planes/shards/src/voter.rs";

const TWO_LEASES: &str = "two leases at";
const EARLY_VOTE: &str = "a voter voted early";
const INCOMPLETE_REPLICA: &str = "a listed replica lacks a write";

pub const MUTATIONS: &[Mutation] = &[
    Mutation {
        name: "shards-vote-without-wait",
        edits: &[Edit {
            file: VOTER,
            text: " && earlier.all(|(_, at)| now.since(*at) > SILENCE)",
            replacement: "",
        }],
        test: Shards("leases", "vote_waits_for_the_end_of_the_old_lease"),
        finding: EARLY_VOTE,
    },
    Mutation {
        name: "shards-half-of-the-votes",
        edits: &[Edit {
            file: LEASE,
            text: "is_majority(list, has_voted)",
            replacement: "list.iter().filter(|it| has_voted(**it)).count() * 2 >= list.len()",
        }],
        test: Shards("leases", "half_of_the_voters_keep_a_lease_but_begin_none"),
        finding: TWO_LEASES,
    },
    Mutation {
        name: "shards-voters-change-in-one-step",
        edits: &[Edit {
            file: COMMAND,
            text: ".filter(|it| !it.is_empty());",
            replacement: ".filter(|_| false);",
        }],
        test: Shards("leases", "former_voters_count_until_they_know_the_change"),
        finding: TWO_LEASES,
    },
    Mutation {
        name: "shards-former-voters-need-not-know",
        edits: &[Edit {
            file: LEADER,
            text: "if is_majority(former, knows) {",
            replacement: "if true {",
        }],
        test: Shards("leases", "former_voters_count_until_they_know_the_change"),
        finding: TWO_LEASES,
    },
    Mutation {
        name: "shards-lease-from-the-answer",
        edits: &[Edit {
            file: PEERS,
            text: "voter, sent, *grant);",
            replacement: "voter, self.now.instant, *grant);",
        }],
        test: Shards("leases", "lease_counts_from_the_request"),
        finding: TWO_LEASES,
    },
    Mutation {
        name: "shards-vote-at-once-after-restart",
        edits: &[Edit {
            file: VOTER,
            text: "now.since(self.started) > SILENCE",
            replacement: "true",
        }],
        test: Shards("leases", "restarted_voter_waits_before_it_votes"),
        finding: EARLY_VOTE,
    },
    Mutation {
        name: "shards-former-voters-dropped-at-once",
        edits: &[Edit { file: LEADER, text: "(now.since(known) > SILENCE)", replacement: "true" }],
        test: Shards("leases", "former_voters_count_until_their_leases_have_ended"),
        finding: TWO_LEASES,
    },
    Mutation {
        name: "shards-voter-uses-old-map",
        edits: &[Edit { file: PEERS, text: "if !self.is_caught_up {", replacement: "if false {" }],
        test: Shards("leases", "restarted_voter_confirms_nothing_with_its_old_map"),
        finding: "a voter went back",
    },
    Mutation {
        name: "shards-answer-for-newer-list-counts",
        edits: &[Edit {
            file: LEASE,
            text: "if list > voters.version {",
            replacement: "if false {",
        }],
        test: Shards("leases", "answer_for_a_newer_list_does_not_count"),
        finding: TWO_LEASES,
    },
    Mutation {
        name: "shards-no-floor",
        edits: &[Edit {
            file: MAP,
            text: "position.is_some_and(|position| position.reaches(floor))",
            replacement: "true",
        }],
        test: Shards("moves", "commit_rules_out_a_replica_that_lacks_the_import"),
        finding: "a candidate lacks imported keys",
    },
    Mutation {
        name: "shards-no-in-sync-list",
        edits: &[Edit {
            file: MAP,
            text: "(self.is_listed(store) || self.is_frozen)",
            replacement: "true",
        }],
        test: Shards("failover", "running_replica_off_the_list_does_not_lead"),
        finding: "promoted although not in sync",
    },
    Mutation {
        name: "shards-restarted-store-does-not-wait",
        edits: &[Edit { file: ELECTION, text: " && self.skipped().is_empty()", replacement: "" }],
        test: Shards("failover", "restarted_store_waits_for_a_silent_one_that_is_in_sync"),
        finding: "a store leads without its last writes",
    },
    Mutation {
        name: "shards-listed-before-awaited",
        edits: &[Edit {
            file: IN_SYNC,
            text: "if progress.is_awaited {",
            replacement: "if true {",
        }],
        test: Shards("failover", "writes_wait_for_a_replica_before_it_is_listed"),
        finding: INCOMPLETE_REPLICA,
    },
    Mutation {
        name: "shards-proposed-replica-not-awaited",
        edits: &[Edit { file: PRIMARY, text: ".chain(&self.proposals.listed)", replacement: "" }],
        test: Shards("failover", "writes_wait_for_a_replica_in_a_late_proposal"),
        finding: INCOMPLETE_REPLICA,
    },
    Mutation {
        name: "shards-handover-resumes-by-timeout",
        edits: &[Edit {
            file: PRIMARY,
            text: "|| self.proposals.successor.is_some()",
            replacement: "",
        }],
        test: Shards("failover", "handover_holds_writes_until_its_late_entry"),
        finding: "a handover has lost",
    },
    Mutation {
        name: "shards-election-uses-stale-report",
        edits: &[Edit {
            file: STORES,
            text: "store.questions.insert(from, (shard, round, store.next_order()));",
            replacement: "let Report { run, key_state, .. } = store.report;
            return self.send(from, Body::Answer { shard, round, store: number, run, key_state });",
        }],
        test: Shards("failover", "election_asks_for_fresh_positions"),
        finding: "the election has lost",
    },
];
