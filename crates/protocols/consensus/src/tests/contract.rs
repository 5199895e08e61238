//! The contract of the crate's documentation. Each test runs once for every engine.

use super::*;

/// Runs functions that take an engine as the tests `raft::NAME`, `paxos::NAME` and `zab::NAME`.
macro_rules! for_each_engine {
    ($($name:ident)+) => {
        for_each_engine!(@ raft Raft $($name)+);
        for_each_engine!(@ paxos Paxos $($name)+);
        for_each_engine!(@ zab Zab $($name)+);
    };
    (@ $module:ident $engine:ident $($name:ident)+) => {
        mod $module {
            $(#[test]
            fn $name() {
                super::$name(base::Engine::$engine);
            })+
        }
    };
}

mod adversary;
mod connectivity;
mod early_election;
mod groups;
mod safety;
mod survivor;
mod traffic;
