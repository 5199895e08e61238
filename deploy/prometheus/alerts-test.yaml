# Each alert fires alone in one test, and is silent in the first one, with values just below its threshold.
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: healthy cluster
    interval: 30s
    input_series:
      # A restart takes less than two minutes.
      - { series: 'up{job="trine", instance="n1"}', values: "1x20 0x3 1x40" }
      - { series: 'up{job="trine", instance="n2"}', values: "1x64" }
      - { series: 'up{job="other", instance="n3"}', values: "0x64" }
      - { series: 'trine_ready{job="trine", instance="n1"}', values: "1x20 0x8 1x40" }
      - { series: 'trine_raft_is_leader{job="trine", instance="n1"}', values: "1x20 0x44" }
      - { series: 'trine_raft_is_leader{job="trine", instance="n2"}', values: "0x21 1x43" }
      - { series: 'trine_disk_full{job="trine", instance="n1"}', values: "0x64" }
      - { series: 'trine_peer_linked{job="trine", instance="n1", peer="n2:7848"}', values: "1x20 0x8 1x40" }
      - { series: 'trine_registry_lag_seconds{job="trine", instance="n1", peer="n2:7848"}', values: "59x64" }
      - { series: 'trine_clock_skew_rejected_total{job="trine", instance="n1"}', values: "7x64" }
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="connections"}', values: "3x64" }
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="idle_timeout"}', values: "0+9x64" }
      - { series: 'process_open_fds{job="trine", instance="n1"}', values: "79x64" }
      - { series: 'process_max_fds{job="trine", instance="n1"}', values: "100x64" }
      - { series: 'trine_auth_failures_total{job="trine", instance="n1", reason="wrong_password"}', values: "0+2x64" }
      - { series: 'trine_auth_failures_total{job="trine", instance="n1", reason="no_credential"}', values: "0+90x64" }
      - { series: 'trine_health_state{job="trine", instance="n1", state="lagging"}', values: "0x20 1x1 0x42" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="0.25"}', values: "0+91x64" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="1.0"}', values: "0+100x64" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="+Inf"}', values: "0+100x64" }
      - { series: 'trine_disk_pending_seconds{job="trine", instance="n1"}', values: "1x64" }
      - { series: 'trine_tls_certificate_expiry_timestamp_seconds{job="trine", instance="n1", used_by="clients"}', values: "1296000x64" }
      - { series: 'trine_identity_provider_up{job="trine", instance="n1", provider="ldap"}', values: "1x50 0x9 1x3" }
      - { series: 'trine_cache_shards_down{job="trine", instance="n1"}', values: "0x20 1x1 0x42" }
      - { series: 'trine_cache_cluster_down{job="trine", instance="n1", store="1"}', values: "0x20 1x1 0x42" }
      - { series: 'trine_cache_shards_without_replica{job="trine", instance="n1"}', values: "0x20 1x1 0x42" }
      - { series: 'trine_cache_unacknowledged_losses{job="trine", instance="n1"}', values: "0x64" }
    promql_expr_test:
      - { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 11m }
      - { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 13m }
      - { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 20m }
      - { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 30m }

  - name: a node is down, and so are the links to it
    interval: 30s
    input_series:
      - { series: 'up{job="trine", instance="n2"}', values: "0x40" }
      - { series: 'trine_peer_linked{job="trine", instance="n1", peer="n2:7848"}', values: "0x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineNodeDown"}', value: 1 }]

  - name: a node does not become ready
    interval: 30s
    input_series:
      - { series: 'trine_ready{job="trine", instance="n1"}', values: "0x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineNodeNotReady"}', value: 1 }]

  - name: no node leads
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n1"}', values: "0x40" }
      - { series: 'trine_raft_is_leader{job="trine", instance="n2"}', values: "0x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineNoLeader"}', value: 1 }]

  - name: a disk is full
    interval: 30s
    input_series:
      - { series: 'trine_disk_full{job="trine", instance="n1"}', values: "1x40" }
      - { series: 'trine_disk_filling{job="trine", instance="n1"}', values: "1x40" }
      - { series: 'trine_health_state{job="trine", instance="n1", state="lagging"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineDiskFull"}', value: 1 }]

  - name: the tables of a node are damaged
    interval: 30s
    input_series:
      - { series: 'trine_disk_full{job="trine", instance="n1"}', values: "0x40" }
      - { series: 'trine_tables_damaged{job="trine", instance="n1"}', values: "1x40" }
      - { series: 'trine_health_state{job="trine", instance="n1", state="lagging"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineTablesDamaged"}', value: 1 }]

  - name: a disk is filling up
    interval: 30s
    input_series:
      - { series: 'trine_disk_filling{job="trine", instance="n1"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineDiskFilling"}', value: 1 }]

  - name: a limit is filling up
    interval: 30s
    input_series:
      - { series: 'trine_limit_usage_ratio{job="trine", instance="n1", limit="config_quota"}', values: "0.8x40" }
      - { series: 'trine_limit_usage_ratio{job="trine", instance="n2", limit="config_quota"}', values: "0.8x40" }
      - { series: 'trine_limit_usage_ratio{job="trine", instance="n1", limit="users"}', values: "0.79x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineLimitFilling"}', value: 1 }]

  - name: two running nodes have no link
    interval: 30s
    input_series:
      - { series: 'up{job="trine", instance="n2"}', values: "1x40" }
      - { series: 'trine_peer_linked{job="trine", instance="n1", peer="n2:7848"}', values: "0x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineLinkDown"}', value: 1 }]

  - name: two nodes list different instances
    interval: 30s
    input_series:
      - { series: 'trine_registry_lag_seconds{job="trine", instance="n1", peer="n2:7848"}', values: "0+30x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineListsDiffer"}', value: 1 }]

  - name: applications keep lost configs
    interval: 30s
    input_series:
      - { series: 'trine_config_unknown{job="trine", instance="n1"}', values: "3x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineConfigsUnknown"}', value: 1 }]

  - name: the MTU is wrong
    interval: 30s
    input_series:
      - { series: 'trine_peer_stalled{job="trine", instance="n1"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineLargePacketsLost"}', value: 1 }]

  - name: a clock is eight hours behind
    interval: 30s
    input_series:
      - { series: 'trine_clock_skew_seconds{job="trine", instance="n1"}', values: "-28800x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineClockSkewed"}', value: 1 }]

  - name: a clock is wrong
    interval: 30s
    input_series:
      - { series: 'trine_clock_skew_rejected_total{job="trine", instance="n1"}', values: "0+1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineClockWrong"}', value: 1 }]

  - name: the receiver of a webhook is down
    interval: 30s
    input_series:
      - { series: 'trine_webhook_delay_seconds{job="trine", instance="n1", webhook="chat"}', values: "0+30x40" }
      - { series: 'trine_webhook_delay_seconds{job="trine", instance="n2", webhook="chat"}', values: "0+30x40" }
      - { series: 'trine_webhook_delay_seconds{job="trine", instance="n1", webhook="ci"}', values: "7x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineWebhookFailing"}', value: 1 }]

  - name: the backlog of a webhook overflows
    interval: 30s
    input_series:
      - { series: 'trine_webhook_dropped_events_total{job="trine", instance="n1", webhook="chat"}', values: "0x30 26x10" }
      - { series: 'trine_webhook_dropped_events_total{job="trine", instance="n2", webhook="chat"}', values: "0x30 26x10" }
      - { series: 'trine_webhook_dropped_events_total{job="trine", instance="n1", webhook="ci"}', values: "7x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineWebhookEventsDropped"}', value: 1 }]

  - name: the log collector of one node stalls
    interval: 30s
    input_series:
      - { series: 'trine_log_lines_dropped_total{job="trine", instance="n1"}', values: "0x30 26x10" }
      - { series: 'trine_log_lines_dropped_total{job="trine", instance="n2"}', values: "7x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineLogLinesDropped"}', value: 1 }]

  - name: connections are refused
    interval: 30s
    input_series:
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="connections"}', values: "0+5x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineRefusesRequests"}', value: 1 }]

  - name: many providers are lost
    interval: 30s
    input_series:
      - { series: 'trine_preservation_lost_instances{job="trine", instance="n1"}', values: "0 12 12 0" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples: [{ labels: '{alertname="TrineClientsLost"}', value: 1 }]

  - name: a peer is silent
    interval: 30s
    input_series:
      - { series: 'trine_preservation_fallback_seconds{job="trine", instance="n1"}', values: "3590-30x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 2m
        exp_samples: [{ labels: '{alertname="TrinePreservesInstances"}', value: 1 }]

  - name: a node has no route to persistent instances
    interval: 30s
    input_series:
      - { series: 'trine_registry_unreachable_instances{job="trine", instance="n1"}', values: "8x20" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="TrineCannotReachInstances"}', value: 1 }]

  - name: open files run out
    interval: 30s
    input_series:
      - { series: 'process_open_fds{job="trine", instance="n1"}', values: "81x40" }
      - { series: 'process_max_fds{job="trine", instance="n1"}', values: "100x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineFilesRunOut"}', value: 1 }]

  - name: an application has an old password
    interval: 30s
    input_series:
      - { series: 'trine_auth_failures_total{job="trine", instance="n1", reason="wrong_password"}', values: "0+6x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineLoginsFail"}', value: 1 }]

  - name: a store is stuck
    interval: 30s
    input_series:
      - { series: 'trine_cache_busy_seconds{job="trine", instance="n1", store="1"}', values: "9x30 10+30x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheStuck"}', value: 1 }]

  - name: a script reaches its time limit
    interval: 30s
    input_series:
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="script_time"}', values: "0x30 1x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 14m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheScriptsStopped"}', value: 1 }]

  - name: the cache has restarted
    interval: 30s
    input_series:
      - { series: 'trine_cache_restarts_total{job="trine", instance="n1"}', values: "0x30 1x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheRestarted"}', value: 1 }]

  - name: the disk of the cache is full
    interval: 30s
    input_series:
      - { series: 'trine_cache_disk_failing{job="trine", instance="n1"}', values: "0x30 1x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheDiskFailing"}', value: 1 }]

  - name: a node lags, and is therefore not ready
    interval: 30s
    input_series:
      - { series: 'trine_health_state{job="trine", instance="n1", state="lagging"}', values: "1x40" }
      - { series: 'trine_ready{job="trine", instance="n1"}', values: "0x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineNodeLagging"}', value: 1 }]

  - name: every fifth fsync is slow
    interval: 30s
    input_series:
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="0.25"}', values: "0+80x40" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="1.0"}', values: "0+100x40" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="+Inf"}', values: "0+100x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineFsyncSlow"}', value: 1 }]

  - name: an fsync never returns
    interval: 30s
    input_series:
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="0.25"}', values: "7x40" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="+Inf"}', values: "7x40" }
      - { series: 'trine_disk_pending_seconds{job="trine", instance="n1"}', values: "0+30x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineFsyncSlow"}', value: 1 }]

  - name: a certificate expires in 13 days
    interval: 30s
    input_series:
      - { series: 'trine_tls_certificate_expiry_timestamp_seconds{job="trine", instance="n1", used_by="clients"}', values: "1123200x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCertificateExpiring"}', value: 1 }]

  - name: a shard has no primary, which a starting node does not know yet
    interval: 30s
    input_series:
      - { series: 'trine_cache_shards_down{job="trine", instance="n1"}', values: "1x40" }
      - { series: 'trine_cache_shards_down{job="trine", instance="n2"}', values: "0x40" }
      - { series: 'trine_cache_cluster_down{job="trine", instance="n1", store="1"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineShardDown"}', value: 1 }]

  - name: a linearizable shard has lost its last replica
    interval: 30s
    input_series:
      - { series: 'trine_cache_shards_without_replica{job="trine", instance="n1"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineShardWithoutReplica"}', value: 1 }]

  - name: a node with stores is partitioned
    interval: 30s
    input_series:
      - { series: 'trine_cache_shards_down{job="trine", instance="n1"}', values: "2x40" }
      - { series: 'trine_cache_shards_down{job="trine", instance="n2"}', values: "0x40" }
      - { series: 'trine_cache_shards_down{job="trine", instance="n3"}', values: "0x40" }
      - { series: 'trine_cache_cluster_down{job="trine", instance="n1", store="1"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheDown"}', value: 1 }]

  - name: a primary waits for a lost candidate
    interval: 30s
    input_series:
      - { series: 'trine_cache_cluster_down{job="trine", instance="n1", store="1"}', values: "0x40" }
      - { series: 'trine_cache_lease_missing{job="trine", instance="n1", store="1"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheDown"}', value: 1 }]

  - name: one node cannot reach the primary
    interval: 30s
    input_series:
      - { series: 'trine_cache_endpoint_down{job="trine", instance="n1"}', values: "1x40" }
      - { series: 'trine_cache_shards_down{job="trine", instance="n1"}', values: "0x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheEndpointDown"}', value: 1 }]

  - name: a store was promoted with loss
    interval: 30s
    input_series:
      - { series: 'trine_cache_unacknowledged_losses{job="trine", instance="n1"}', values: "0x35 1x5" }
      - { series: 'trine_cache_unacknowledged_losses{job="trine", instance="n2"}', values: "0x35 1x5" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheDataLoss"}', value: 1 }]

  - name: the last backup, which one node has missed, grows old
    interval: 5m
    input_series:
      - { series: 'trine_backup_last_success_timestamp_seconds{job="trine", instance="n1"}', values: "7200x360" }
      - { series: 'trine_backup_last_success_timestamp_seconds{job="trine", instance="n2"}', values: "0x360" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 28h
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30h
        exp_samples: [{ labels: '{alertname="TrineBackupOverdue"}', value: 1 }]

  - name: the continuous backup keeps up, and then stops
    interval: 1m
    input_series:
      - { series: 'trine_backup_unsaved_age_seconds{job="trine", instance="n1"}', values: "0x10 60x9 60+60x10" }
      - { series: 'trine_backup_unsaved_age_seconds{job="trine", instance="n2"}', values: "0x31" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{alertname="TrineBackupBehind"}', value: 1 }]

  - name: a cluster gets a continuous backup, and then loses all disks
    interval: 1m
    input_series:
      - { series: 'trine_backup_saved_index{job="trine", instance="n1"}', values: "0x10 70x9 0x10" }
      - { series: 'trine_backup_saved_index{job="trine", instance="n2"}', values: "0x31" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30m
        exp_samples: [{ labels: '{alertname="TrineBackupClusterReplaced"}', value: 1 }]

  - name: a short burst of password guesses
    interval: 30s
    input_series:
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="login_failures"}', values: "0x30 4995x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrinePasswordGuessing"}', value: 1 }]

  - name: one of two identity providers is down
    interval: 30s
    input_series:
      - { series: 'trine_identity_provider_up{job="trine", instance="n1", provider="ldap"}', values: "1x20 0x20" }
      - { series: 'trine_identity_provider_up{job="trine", instance="n1", provider="oidc"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineIdentityProviderDown"}', value: 1 }]
