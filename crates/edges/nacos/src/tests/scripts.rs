//! Runs the scripts in `tests/scripts`.

use super::{TestSession, format_output, udp::TestUdpSession};
use base::Duration;
use edge::Login;
use testkit::Subject;

impl Subject for TestSession {
    fn run_step(&mut self, words: &[&str]) -> String {
        self.command(&words.join(" "));
        let outputs = std::iter::from_fn(|| self.poll());
        let text: String = outputs.map(|output| format_output(&output) + "\n").collect();
        // Replaces a space at the end of a line by `~`, because editors would remove the space from
        // the script.
        text.replace(" \n", "~\n")
    }

    fn run_for(&mut self, time: Duration) -> String {
        self.run_step(&["wait", &time.as_millis().to_string()])
    }
}

testkit::scripts! {
    TestSession::new(Login::Open) => {
        persistent_instance_is_registered_and_deregistered
        grpc_request_type_decides_if_instance_is_persistent
        account_and_namespace_responses_match_recording
        catalog_responses_match_recording
        v2_service_response_contains_clusters
        cluster_and_switch_responses_match_recording
        config_catalog_omits_content
        absent_parameters_have_the_defaults_of_nacos
        history_page_is_completed_after_short_reply
        scripts_get_the_responses_of_nacos
        listeners_are_listed_by_address_and_by_key
        config_watch_sends_initial_names_then_changes
        config_watch_after_reconnect_sends_only_difference
        grpc_config_responses_match_recording
        listener_is_notified_with_its_own_tenant_spelling
        http_config_responses_match_recording
        http_gray_version_responses_match_recording
        client_reads_its_gray_version
        config_read_waits_for_fresh_views
        starting_node_never_returns_not_found
        client_keeps_unknown_config
        empty_list_waits_for_providers
        node_behind_never_reports_config_as_missing
        config_parameters_can_all_be_in_the_query
        v2_exceptions_respond_without_envelope
        v2_config_responses_match_recording
        v2_naming_responses_match_recording
        v2_console_and_core_responses_match_recording
        v3_config_responses_match_recording
        invalid_lock_request_is_refused_with_nacos_text
        lock_without_owner_is_acquired_and_released
        lock_with_owner_is_entered_renewed_and_left
        lock_waiter_is_notified_until_it_returns
        locks_end_with_connection_unless_it_is_moved
        abandoned_python_connection_ends_without_error
        python_connection_with_one_call_stays_open
        own_node_response_matches_recording
        readiness_probe_names_the_reason
        loader_lists_and_moves_clients
        rebalance_names_nodes_that_did_not_reply
        v3_loader_lists_and_moves_clients
        moved_client_gets_address_of_next_node
        grpc_client_reads_its_own_registration
        beat_of_unknown_instance_requests_registration
        service_and_metrics_responses_match_recording
        batch_registration_refuses_persistent_instances
        operator_overrides_instance_properties
        metadata_batch_updates_selected_instances
        health_of_checked_instance_cannot_be_set
        operator_creates_and_updates_service
        config_search_responses_match_recording
        configs_are_removed_by_ids
        encrypted_config_is_returned_as_published
        list_of_plugins_is_empty
        console_editor_ends_beta_despite_addresses_in_form
        subscribers_and_listeners_are_merged_from_all_nodes
        clients_are_shown_from_all_nodes
        ids_of_other_namespaces_have_no_effect
        metadata_change_keeps_current_content
        equal_local_md5_returns_304_without_content
        gray_version_is_selected_by_labels_and_priority
        v3_account_responses_match_recording
        v3_namespace_responses_match_recording
        v3_history_shows_replaced_content_and_message
        v3_admin_config_responses_match_recording
        v3_service_responses_match_recording
        v3_instance_responses_match_recording
    }
    TestSession::new(Login::Required) => {
        request_without_credential_is_refused
        request_password_is_checked_once_then_cached
        first_administrator_is_created_once
        server_state_leads_console_to_first_administrator
    }
    TestUdpSession::new() => {
        changed_service_is_pushed_until_confirmed
        lost_push_is_repeated_once_or_replaced
        each_set_of_clusters_has_its_own_push
        subscription_without_polls_expires
        poll_after_refused_subscription_subscribes_again
    }
}
