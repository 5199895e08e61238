//! Runs the scripts in `tests/scripts`.

use super::world::World;

testkit::scripts! {
    World::new() => {
        node_without_seeds_forms_cluster_at_once
        three_founders_form_one_cluster
        cluster_forms_only_after_last_expected_founder
        late_node_joins_when_two_of_three_expected
        founder_restart_after_adopting_still_forms_cluster
        absent_founder_forms_cluster_after_restart
        founders_restart_bootstrap_after_disk_loss
        fourth_node_joins_when_three_expected
        node_that_links_before_the_bootstrap_joins
        two_nodes_join_running_cluster_at_once
        node_linked_to_two_clusters_joins_first
        nodes_of_separate_clusters_notice_each_other
        wiped_first_node_is_noticed_by_members
        dead_node_is_gone_everywhere_within_five_seconds
        leader_with_broken_link_hands_over_once
        leader_with_all_links_keeps_leadership
        node_paused_for_two_seconds_is_not_gone
        joining_node_gets_vote_after_catching_up
        new_leader_continues_pending_join
        removed_node_stops_and_cannot_return
        node_removed_while_down_halts_at_first_link
        restarted_node_dials_no_removed_member
        removed_leader_hands_over_first
        removal_right_after_a_crash_is_refused_unless_forced
        request_that_ends_cluster_is_refused
        leadership_transfer_works_from_any_node_or_times_out
        leader_with_bad_disk_hands_over_once
        slow_disks_everywhere_move_no_leadership
        preferred_node_takes_over_after_a_healthy_minute
        failed_transfer_is_repeated_ever_more_rarely
        leader_that_an_operator_has_chosen_stays
        leaving_leader_prefers_the_preferred_zone
        leaving_leader_hands_over_and_announces_departure
        address_of_left_node_is_kept
        token_requests_are_proposed_or_refused
        copied_node_stops_and_original_continues
        node_with_lost_disk_takes_over_old_vote
        non_voter_is_no_founder_and_joins_after_finalization
        non_voter_gets_a_vote_only_without_the_setting
        non_voter_inherits_no_vote_at_the_address_of_a_voter
        non_voter_with_lost_disk_replaces_its_old_id
        moved_node_is_not_replaced
        node_that_shared_its_address_is_not_replaced
        replacement_without_majority_waits
        original_at_new_address_stays_linked
    }
}
