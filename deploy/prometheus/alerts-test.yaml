# Each alert fires in a test, and is silent in the first one, with values just below its threshold.
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: healthy cluster
    interval: 30s
    input_series:
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      # A restart takes less than two minutes.
      - { series: 'up{job="trine", instance="n1"}', values: "1x20 0x3 1x40" }
      - { series: 'up{job="trine", instance="n2"}', values: "1x64" }
      - { series: 'up{job="other", instance="n3"}', values: "0x64" }
      - { series: 'trine_raft_is_leader{job="trine", instance="n1"}', values: "1x20 0x44" }
      - { series: 'trine_raft_is_leader{job="trine", instance="n2"}', values: "0x21 1x43" }
      - { series: 'trine_clock_skew_rejected_total{job="trine", instance="n1"}', values: "7x64" }
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="connections"}', values: "3x64" }
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="idle_timeout"}', values: "0+9x64" }
      - { series: 'process_open_fds{job="trine", instance="n1"}', values: "79x64" }
      - { series: 'process_max_fds{job="trine", instance="n1"}', values: "100x64" }
      - { series: 'trine_auth_failures_total{job="trine", instance="n1", reason="wrong_password"}', values: "0+2x64" }
      - { series: 'trine_auth_failures_total{job="trine", instance="n1", reason="no_credential"}', values: "0+90x64" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="0.25"}', values: "0+91x64" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="1.0"}', values: "0+100x64" }
      - { series: 'trine_raft_fsync_duration_seconds_bucket{job="trine", instance="n1", le="+Inf"}', values: "0+100x64" }
      - { series: 'trine_disk_pending_seconds{job="trine", instance="n1"}', values: "1x64" }
      - { series: 'trine_tls_certificate_expiry_timestamp_seconds{job="trine", instance="n1", used_by="clients"}', values: "1296000x64" }
      - { series: 'process_start_time_seconds{job="trine", instance="n1"}', values: "1x20 2x10 3x32" }
      - { series: 'trine_warnings{job="trine", instance="n2", kind="upgrade-pending", severity="info"}', values: "1x64" }
      - { series: 'trine_warnings{job="trine", instance="n2", kind="shard-down", severity="critical", delay="1m"}', values: "_x20 1x1 stale" }
      - { series: 'trine_warnings{job="trine", instance="n2", kind="replicas-lacking", severity="warning", delay="5m"}', values: "_x20 1x8 stale" }
    promql_expr_test:
      - { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 11m }
      - { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 13m }
      - { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 20m }
      - { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 30m }

  - name: each delay has a rule, and several reports are one alert
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="data-loss", severity="critical", delay="0s", runbook="operate/runbooks/cache.md#a-shard-has-lost-writes"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="data-loss", severity="critical", delay="0s", runbook="operate/runbooks/cache.md#a-shard-has-lost-writes"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="cache-full", severity="critical", delay="1m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="cache-full", severity="critical", delay="1m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="replicas-lacking", node="n2", severity="warning", delay="5m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="replicas-lacking", node="n2", severity="warning", delay="5m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="node-down", node="n3", severity="warning"}', values: "1x1 stale" }
    promql_expr_test:
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 30s
        exp_samples:
          - { labels: '{alertname="TrineNeedsAttention", kind="data-loss"}', value: 1 }
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 4m30s
        exp_samples:
          - { labels: '{alertname="TrineNeedsAttention", kind="data-loss"}', value: 1 }
          - { labels: '{alertname="TrineNeedsAttention", kind="cache-full"}', value: 1 }
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="TrineNeedsAttention", kind="data-loss"}', value: 1 }
          - { labels: '{alertname="TrineNeedsAttention", kind="cache-full"}', value: 1 }
          - { labels: '{alertname="TrineNeedsAttention", kind="replicas-lacking", node="n2"}', value: 1 }
    alert_rule_test:
      - alertname: TrineNeedsAttention
        eval_time: 0s
        exp_alerts:
          - exp_labels: { job: trine, kind: data-loss, severity: critical, delay: 0s, runbook: operate/runbooks/cache.md#a-shard-has-lost-writes }
            exp_annotations:
              summary: The cluster reports data-loss
              command: trine cluster warnings
              runbook_url: docs/operate/runbooks/cache.md#a-shard-has-lost-writes

  - name: a dead node keeps its name, and explains its lost replica
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="b", node="n2"}', values: "1 stale" }
      - { series: 'up{job="trine", instance="b"}', values: "1 0x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="replicas-lacking", node="n2", severity="warning", delay="5m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="node-down", node="n2", severity="warning"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="TrineNodeDown", node="n2"}', value: 1 }

  - name: a damaged store explains its lost replica
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="replicas-lacking", node="n2", severity="warning", delay="5m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="store-damaged", node="n2", severity="critical", delay="1m"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="TrineNeedsAttention", kind="store-damaged", node="n2"}', value: 1 }

  - name: a full cache explains the memory of its replica, but no other limit
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="cache-full", delay="1m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="limit-filling", limit="cache_memory", delay="5m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="limit-filling", limit="users", delay="5m"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (kind, limit) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - { labels: '{kind="cache-full"}', value: 1 }
          - { labels: '{kind="limit-filling", limit="users"}', value: 1 }

  - name: a nearly full cache rejects a write every two minutes
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="cache-full", delay="1m"}', values: "1 stale _ _ 1 stale _ _ 1 stale _ _ 1 stale" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="limit-filling", limit="cache_memory", delay="5m"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (kind, limit) (ALERTS{alertstate="firing"})'
        eval_time: 6m
        exp_samples:
          - { labels: '{kind="limit-filling", limit="cache_memory"}', value: 1 }

  - name: two names of one target overlap, because Prometheus has missed the change
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="a", node="n2759420121"}', values: "1 _x60" }
      - { series: 'trine_node_info{job="trine", instance="a", node="n1"}', values: "_ 1x60" }
      - { series: 'process_start_time_seconds{job="trine", instance="a"}', values: "1x12 2 3 4x40" }
    promql_expr_test:
      - expr: 'count by (alertname, node) (ALERTS{alertstate="firing"})'
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="TrineNodeRestarts", node="n1"}', value: 1 }

  - name: a node has never answered
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'up{job="trine", instance="b"}', values: "0x40" }
    promql_expr_test:
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="TrineNodeDown", node="b"}', value: 1 }

  - name: a node has left the discovery
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="node-down", node="n2", severity="warning"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="TrineNodeDown", node="n2"}', value: 1 }

  - name: a partitioned node takes the others for down
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="a", node="n1"}', values: "1x40" }
      - { series: 'trine_node_info{job="trine", instance="b", node="n2"}', values: "1x40" }
      - { series: 'up{job="trine", instance="a"}', values: "1x40" }
      - { series: 'up{job="trine", instance="b"}', values: "1x40" }
      - { series: 'trine_health_state{job="trine", instance="a", state="serving"}', values: "1x40" }
      - { series: 'trine_health_state{job="trine", instance="b", state="serving"}', values: "0x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="node-down", node="n2", severity="warning"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="node-down", node="n1", severity="warning"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="node-isolated", node="n2", severity="warning"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="TrineNodeDown", node="n2"}', value: 1 }

  - name: the last node has no leader, dies, and leaves the discovery
    interval: 30s
    input_series:
      - { series: 'trine_node_info{job="trine", instance="a", node="n1"}', values: "1x9 stale" }
      - { series: 'up{job="trine", instance="a"}', values: "1x9 0x9 stale" }
      - { series: 'trine_raft_is_leader{job="trine", instance="a"}', values: "0x9 stale" }
      - { series: 'trine_raft_is_leader{job="other", instance="b"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 1m
        exp_samples:
          - { labels: '{alertname="TrineNoLeader"}', value: 1 }
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="TrineNoLeader"}', value: 1 }
          - { labels: '{alertname="TrineNodeDown", node="n1"}', value: 1 }
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="TrineNoLeader"}', value: 1 }
      # It has never stopped firing.
      - expr: 'count_over_time(ALERTS{alertname="TrineNoLeader", alertstate="pending"}[17m])'
        eval_time: 18m
        exp_samples: []

  - name: a pod keeps restarting, once with a new address
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="a", node="n1"}', values: "1x7 stale" }
      - { series: 'trine_node_info{job="trine", instance="b", node="n1"}', values: "_x8 1x60" }
      - { series: 'process_start_time_seconds{job="trine", instance="a"}', values: "1x3 2x3 stale" }
      - { series: 'process_start_time_seconds{job="trine", instance="b"}', values: "_x8 3x3 4x60" }
    promql_expr_test:
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: []
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="TrineNodeRestarts", node="n1"}', value: 1 }
      - expr: 'count by (alertname, kind, node) (ALERTS{alertstate="firing"})'
        eval_time: 20m
        exp_samples: []

  - name: a clock is wrong
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_clock_skew_rejected_total{job="trine", instance="n1"}', values: "0+1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineClockWrong"}', value: 1 }]

  - name: the log collector of one node stalls
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_log_lines_dropped_total{job="trine", instance="n1"}', values: "0x30 26x10" }
      - { series: 'trine_log_lines_dropped_total{job="trine", instance="n2"}', values: "7x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineLogLinesDropped"}', value: 1 }]

  - name: connections are refused
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="connections"}', values: "0+5x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineRefusesRequests"}', value: 1 }]

  - name: open files run out
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'process_open_fds{job="trine", instance="n1"}', values: "81x40" }
      - { series: 'process_max_fds{job="trine", instance="n1"}', values: "100x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineFilesRunOut"}', value: 1 }]

  - name: an application has an old password
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_auth_failures_total{job="trine", instance="n1", reason="wrong_password"}', values: "0+6x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineLoginsFail"}', value: 1 }]

  - name: a store is stuck
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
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
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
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
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_cache_restarts_total{job="trine", instance="n1"}', values: "0x30 1x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheRestarted"}', value: 1 }]

  - name: every fifth fsync is slow
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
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
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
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
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_tls_certificate_expiry_timestamp_seconds{job="trine", instance="n1", used_by="clients"}', values: "1123200x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCertificateExpiring"}', value: 1 }]

  - name: one node cannot reach the primary
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_cache_endpoint_down{job="trine", instance="n1"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrineCacheEndpointDown"}', value: 1 }]

  - name: a lost quorum explains the primary endpoint
    interval: 30s
    input_series:
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_cache_endpoint_down{job="trine", instance="n1"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="n1", kind="cache-down", delay="1m"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="TrineNoLeader"}', value: 1 }
          - { labels: '{alertname="TrineNeedsAttention"}', value: 1 }

  - name: the last backup, which one node has missed, grows old
    interval: 5m
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_backup_last_success_timestamp_seconds{job="trine", instance="n1"}', values: "7200x360" }
      - { series: 'trine_backup_last_success_timestamp_seconds{job="trine", instance="n2"}', values: "0x360" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 28h
        exp_samples: []
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 30h
        exp_samples: [{ labels: '{alertname="TrineBackupOverdue"}', value: 1 }]

  - name: a cluster gets a continuous backup, and then loses all disks
    interval: 1m
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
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
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x400" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x400" }
      - { series: 'trine_rejected_total{job="trine", instance="n1", limit="login_failures"}', values: "0x30 4995x10" }
    promql_expr_test:
      - expr: 'count by (alertname) (ALERTS{alertstate="firing"})'
        eval_time: 18m
        exp_samples: [{ labels: '{alertname="TrinePasswordGuessing"}', value: 1 }]

  - name: each cache has its own alert, and explains only its own memory
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="data-loss", cache="default", delay="0s"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="data-loss", cache="queue", delay="0s"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="a", kind="cache-full", cache="default", delay="1m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="b", kind="limit-filling", limit="cache_memory", cache="default", delay="5m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="c", kind="limit-filling", limit="cache_memory", cache="queue", delay="5m"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (kind, cache) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - { labels: '{kind="data-loss", cache="default"}', value: 1 }
          - { labels: '{kind="data-loss", cache="queue"}', value: 1 }
          - { labels: '{kind="cache-full", cache="default"}', value: 1 }
          - { labels: '{kind="limit-filling", cache="queue"}', value: 1 }

  - name: a lost shard explains only the primary endpoint of its cache
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x40" }
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x40" }
      - { series: 'trine_node_info{job="trine", instance="n1-queue", node="n1-queue"}', values: "1x40" }
      - { series: 'trine_cache_endpoint_down{job="trine", instance="n1", cache="default"}', values: "1x40" }
      - { series: 'trine_cache_endpoint_down{job="trine", instance="n1-queue", cache="queue"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="n1", kind="shard-down", cache="default", delay="1m"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (alertname, cache) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="TrineNeedsAttention", cache="default"}', value: 1 }
          - { labels: '{alertname="TrineCacheEndpointDown", cache="queue"}', value: 1 }

  - name: alerts about a store name its cache
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x40" }
      - { series: 'trine_node_info{job="trine", instance="n1-queue", node="n1-queue"}', values: "1x40" }
      - { series: 'trine_cache_keys{job="trine", instance="n1-queue", cache="queue", store="1"}', values: "0x40" }
      - { series: 'trine_cache_keys{job="trine", instance="n1-queue", cache="queue", store="2"}', values: "0x40" }
      - { series: 'trine_cache_busy_seconds{job="trine", instance="n1-queue", cache="queue", store="1"}', values: "40x40" }
      - { series: 'trine_rejected_total{job="trine", instance="n1-queue", limit="script_time"}', values: "0x10 1x30" }
    promql_expr_test:
      - expr: 'count by (alertname, cache, node) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="TrineCacheStuck", cache="queue", node="n1-queue"}', value: 1 }
          - { labels: '{alertname="TrineCacheScriptsStopped", cache="queue", node="n1-queue"}', value: 1 }

  - name: during an upgrade, reports with and without a cache are one alert
    interval: 30s
    input_series:
      - { series: 'trine_raft_is_leader{job="trine", instance="n9"}', values: "1x40" }
      - { series: 'trine_node_info{job="trine", instance="old", node="old"}', values: "1x40" }
      - { series: 'trine_node_info{job="trine", instance="new", node="new"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="old", kind="data-loss", delay="0s"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="new", kind="data-loss", cache="default", delay="0s"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="old", kind="shard-down", delay="1m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="new", kind="shard-down", cache="default", delay="1m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="old", kind="replicas-lacking", delay="5m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="new", kind="replicas-lacking", cache="default", delay="5m"}', values: "1x40" }
      - { series: 'trine_warnings{job="trine", instance="old", kind="cache-full", delay="1m"}', values: "1x40" }
      - { series: 'trine_cache_endpoint_down{job="trine", instance="old"}', values: "1x40" }
      - { series: 'trine_cache_endpoint_down{job="trine", instance="new", cache="default"}', values: "1x40" }
    promql_expr_test:
      - expr: 'count by (kind, cache) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - { labels: '{kind="data-loss", cache="default"}', value: 1 }
          - { labels: '{kind="shard-down", cache="default"}', value: 1 }
          - { labels: '{kind="replicas-lacking", cache="default"}', value: 1 }
          - { labels: '{kind="cache-full"}', value: 1 }

  - name: nodes that never vote outnumber the voters, and hide no quorum loss
    interval: 30s
    input_series:
      - { series: 'trine_node_info{job="trine", instance="n1", node="n1"}', values: "1x40" }
      - { series: 'up{job="trine", instance="n1"}', values: "1x4 0x36" }
      - { series: 'up{job="trine", instance="n1-queue"}', values: "1x40" }
      - { series: 'trine_raft_is_leader{job="trine", instance="n1-queue"}', values: "0x40" }
      - { series: 'up{job="trine", instance="n1-pages"}', values: "1x40" }
      - { series: 'trine_raft_is_leader{job="trine", instance="n1-pages"}', values: "0x40" }
    promql_expr_test:
      - expr: 'count by (alertname, node) (ALERTS{alertstate="firing"})'
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="TrineNoLeader"}', value: 1 }
          - { labels: '{alertname="TrineNodeDown", node="n1"}', value: 1 }
