//! Runs the scripts in `tests/scripts`.

use super::{network::Network, single_node::OneNode};

testkit::scripts! {
    OneNode::new() => {
        owner_increments_seq_with_each_state
        outdated_state_does_not_resurrect_deleted_record
        repeated_deletion_extends_the_tombstone
        greater_incarnation_takes_ownership
        record_taken_over_from_stopping_owner_is_no_orphan
        owner_rejects_foreign_states_of_its_incarnations
        records_of_earlier_owner_generation_become_orphans
        record_of_unknown_owner_is_listed_as_orphan
        own_records_from_earlier_generation_are_orphans
        orphan_is_hidden_after_15_s_and_dropped_after_10_min
        returning_owner_reclaims_its_orphans
        state_from_seemingly_dead_owner_hides_no_listed_record
        deleted_orphan_rejects_states_of_former_owner
        hybrid_time_above_maximum_is_ignored
    }
    Network::new(0) => {
        write_reaches_all_nodes_with_one_message_each
        idle_nodes_exchange_only_digests
        lost_delta_is_recovered_by_next_digest
        both_partition_sides_accept_writes_and_converge
        cut_link_is_bridged_by_third_node
        stalled_link_is_bridged_by_third_node_within_5_s
        new_node_fetches_all_records_and_knows_when_done
        records_of_dead_node_stay_listed_for_15_s
        restarted_empty_node_deletes_nothing_on_peers
        restarted_node_agrees_only_after_recovering_its_records
        first_generation_skips_recovery
        owner_deletes_record_that_outlived_its_tombstone
        deleted_record_in_old_snapshot_expires_as_orphan
        repair_finds_lost_records_before_next_digest
    }
}
