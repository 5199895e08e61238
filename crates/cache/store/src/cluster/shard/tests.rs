use super::*;
use crate::{Facts, Membership, PreferredEndpoint};
use base::{NodeId, Now, Rng};
use shards::KeyState;

#[test]
fn restarted_replica_counts_as_restarted_until_it_has_caught_up() {
    let [me, primary] = [1, 2].map(|node| StoreName { node: NodeId(node), number: 1 });
    let at = |offset| Position { lineage: 1, epoch: LogIndex(2), offset };
    let facts = Facts { run_id: "0".repeat(40), ..Facts::default() };
    let mut store = Store::new(Now::START, Rng::from_seed([1; 32]), facts);
    store.join_cluster(Membership::Shards(me), PreferredEndpoint::Ip);
    store.state.begin_at(Some(at(100)));
    let role = AssignedRole::Follow(primary, LogIndex(2));
    store.obey_node(Order { number: 1, run: 0, view: Arc::default(), role, mode: None });
    store.open_link();
    let greeting =
        format!("{}+CONTINUE {} 0 114\r\n", "+OK\r\n".repeat(6), store.state.replication.id());
    store.receive_from_primary(greeting.as_bytes());
    assert_eq!(
        store.report(false, Duration::ZERO, DiskState::Working, false).unwrap().key_state,
        KeyState::Restarted(at(100))
    );
    store.receive_from_primary(b"*1\r\n$4\r\nPING\r\n");
    assert_eq!(
        store.report(false, Duration::ZERO, DiskState::Working, false).unwrap().key_state,
        KeyState::Running(at(114))
    );
}
