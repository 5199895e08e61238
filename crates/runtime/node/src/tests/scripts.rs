//! Runs the scripts in `tests/scripts`.

use super::{cluster::Cluster, one_node::OneNode};

testkit::scripts! {
    OneNode::new() => {
        first_start_writes_secrets_before_it_serves
        publish_reply_follows_fsync_and_view
        backup_contains_rows_of_applied_entries
        publish_before_fsync_is_lost_in_a_crash
        acknowledged_publish_survives_a_crash
        persistent_instance_survives_a_crash
        second_publish_with_same_condition_conflicts
        full_disk_refuses_writes_but_not_registrations
        write_on_blocked_disk_has_unknown_outcome
        requests_before_restore_are_answered_starting
        restart_lists_warm_start_snapshot_for_a_while
        sole_voter_answers_linearizable_reads
    }
    Cluster::new(0, false) => {
        write_at_any_node_is_readable_there_at_once
        registration_is_listed_on_all_nodes
        bob_and_tom
        isolated_node_reports_its_staleness
        write_during_election_waits_for_new_leader
        lagging_node_receives_a_snapshot
        restart_catches_up_only_after_whole_snapshot
        refusal_for_former_run_is_ignored
        write_inside_snapshot_has_unknown_outcome
        explain_merges_journals_and_names_silent_nodes
        client_counts_and_moves_cover_reachable_nodes
        lock_survives_a_leader_change
        lock_renewal_works_at_any_node
        lock_waiter_is_answered_at_its_node
        lock_waiter_inside_snapshot_gets_one_reply
        restart_renews_locks_of_a_single_node
        write_sent_to_silent_leader_is_applied_once
        three_fresh_nodes_form_one_cluster
        fourth_node_catches_up_and_becomes_voter
        cluster_of_one_grows_to_three
        removed_node_stops_and_others_continue
        leader_is_removed_through_a_follower
        leadership_is_transferred_on_request
        leader_with_full_disk_transfers_leadership
        leaving_leader_hands_over_first
        isolated_restart_serves_registry_and_old_configs
        instances_of_dead_node_expire_within_17_seconds
        delayed_write_does_not_replace_newer_one
        delayed_release_does_not_free_next_holder
        write_during_short_partition_is_applied
        finalization_waits_for_every_member
        new_cluster_starts_finalized
        one_node_runs_the_cache
    }
}
