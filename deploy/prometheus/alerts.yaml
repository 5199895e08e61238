# Alerts for Trine. They expect a scrape job with the name `trine` that contains all nodes of a cluster.
# Every series names this job, because the Helm chart replaces it with that of its release.
# `command` shows the cause, `runbook` the page of the manual with the next steps.
groups:
  - name: trine
    rules:
      - alert: TrineNodeDown
        expr: up{job="trine"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Its clients use the other nodes. Another loss may stop the writes of configs.
          command: trine cluster members
          runbook: docs/operate/runbooks/node-lost.md

      - alert: TrineNodeNotReady
        expr: trine_ready{job="trine"} == 0 unless on (job, instance) trine_health_state{job="trine", state="lagging"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} runs, but serves no clients"
          description: It is still reading its disk, or waits for other nodes.
          command: curl 'http://NODE:8848/readyz?verbose'
          runbook: docs/operate/runbooks/node-lost.md

      # A node with a full disk or damaged tables lags, too. These have their own alerts.
      - alert: TrineNodeLagging
        expr: trine_health_state{job="trine", state="lagging"} == 1 unless on (job, instance) (trine_disk_full{job="trine"} == 1 or trine_tables_damaged{job="trine"} == 1)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not keep up with the cluster"
          description: Its disk hangs, or it cannot hear the leader. Clients that stay on it read outdated configs.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/node-lagging.md

      - alert: TrineTablesDamaged
        expr: trine_tables_damaged{job="trine"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The state tables of {{ $labels.instance }} are damaged
          description: The node provides no backups or snapshots, and will not start again. Replace it when the other nodes are ready.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/tables-damaged.md

      - alert: TrineNoLeader
        expr: max by (job) (trine_raft_is_leader{job="trine"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The cluster has no leader
          description: Changes of configs, users and locks are refused. Applications can still register and find services.
          command: trine cluster members
          runbook: docs/operate/runbooks/majority-lost.md

      - alert: TrineDiskFull
        expr: trine_disk_full{job="trine"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is full
          description: The disk is full or nearly full. The node rejects publishes until there is space.
          command: trine status
          runbook: docs/operate/runbooks/disk-full.md

      - alert: TrineDiskFilling
        expr: trine_disk_filling{job="trine"} == 1 unless on (job, instance) trine_disk_full{job="trine"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} is filling up
          description: Free some space or enlarge the disk, before publishes are rejected.
          command: trine config retention
          runbook: docs/operate/runbooks/disk-full.md

      - alert: TrineLimitFilling
        expr: max by (job, limit) (trine_limit_usage_ratio{job="trine"}) >= 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value | humanizePercentage }} of the limit {{ $labels.limit }} is used"
          description: At the limit, writes are rejected, old config versions are dropped, or an API token expires.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/limit-filling.md

      # An fsync that never returns is missing from the histogram.
      - alert: TrineFsyncSlow
        expr: >-
          histogram_quantile(0.9, rate(trine_raft_fsync_duration_seconds_bucket{job="trine"}[5m])) > 0.25 or trine_disk_pending_seconds{job="trine"} > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for an fsync
          description: Config changes and cache writes wait for it. A slower disk causes elections and failovers.
          command: iostat -x 1
          runbook: docs/operate/runbooks/disk-full.md

      # While a node is down, all links to it are, too: TrineNodeDown reports that.
      - alert: TrineLinkDown
        expr: trine_peer_linked{job="trine"} == 0 unless on (job) up{job="trine"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot connect to {{ $labels.peer }}"
          description: Both run. Clients of the two nodes may see different instances.
          command: trine cluster perspectives
          runbook: docs/operate/runbooks/wrong-lists.md

      - alert: TrineListsDiffer
        expr: trine_registry_lag_seconds{job="trine"} > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} and {{ $labels.peer }} list different instances"
          description: They usually agree within seconds.
          command: trine cluster verify
          runbook: docs/operate/runbooks/wrong-lists.md

      - alert: TrineConfigsUnknown
        expr: max by (job) (trine_config_unknown{job="trine"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Applications use configs that the cluster has never seen
          description: The cluster may have lost data. Publish these configs before the applications restart.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/configs-unknown.md

      - alert: TrineLargePacketsLost
        expr: trine_peer_stalled{job="trine"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} receives small packets from another node, but no large ones"
          description: The MTU is probably wrong. One large config can stop all writes.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/large-packets-lost.md

      - alert: TrineClockSkewed
        expr: abs(trine_clock_skew_seconds{job="trine"}) > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off
          description: Logins keep working only while two other clocks outvote it.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/clock-wrong.md

      - alert: TrineClockWrong
        expr: increase(trine_clock_skew_rejected_total{job="trine"}[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} receives times that are more than a day ahead"
          description: The clock of this node or of another one is wrong. Clients may keep old lists.
          command: journalctl -u trine --grep 'clocks differ'
          runbook: docs/operate/runbooks/clock-wrong.md

      - alert: TrineWebhookFailing
        expr: min by (job, webhook) (trine_webhook_delay_seconds{job="trine"}) > 600
        labels:
          severity: warning
        annotations:
          summary: "The webhook {{ $labels.webhook }} is more than 10 minutes behind"
          description: Its receiver is down, slow or rejects events. They are kept until the backlog is full.
          command: trine cluster webhooks
          runbook: docs/operate/runbooks/webhook-failing.md

      - alert: TrineWebhookEventsDropped
        expr: max by (job, webhook) (increase(trine_webhook_dropped_events_total{job="trine"}[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "The webhook {{ $labels.webhook }} drops events"
          description: Its backlog is full, so the receiver never learns of the oldest changes.
          command: trine cluster webhooks
          runbook: docs/operate/runbooks/webhook-failing.md

      - alert: TrineLogLinesDropped
        expr: increase(trine_log_lines_dropped_total{job="trine"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} drops log lines"
          description: Its log collector is too slow. If trine_log_audit_lines_dropped_total has grown too, the collector lacks audit records.
          command: trine audit
          runbook: docs/operate/runbooks/log-lines-dropped.md

      # Limits of the server's capacity. The others count faulty or idle clients.
      - alert: TrineRefusesRequests
        expr: >-
          sum by (job, instance, limit) (rate(trine_rejected_total{job="trine", limit=~"connections|connections_per_address|proxy_header|bodies|calls|lane|writes_pending|push_bytes_all|output|udp_subscribers|config_quota|table_full"}[5m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} refuses requests at the limit `{{ $labels.limit }}`"
          command: trine cluster load
          runbook: docs/operate/runbooks/refused-requests.md

      - alert: TrineClientsLost
        expr: trine_preservation_lost_instances{job="trine"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} lists {{ $value }} lost instances as fallbacks, because their services have no other"
          description: Either the path from the applications to Trine or between its nodes has failed, or these services are down.
          command: trine service list -A --state unhealthy
          runbook: docs/operate/runbooks/clients-lost.md

      - alert: TrinePreservesInstances
        expr: trine_preservation_fallback_seconds{job="trine"} > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} preserves the instances of a silent node, for up to {{ $value | humanizeDuration }}"
          description: Its service lists can contain instances that have stopped, and lack new ones.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/node-silent.md

      - alert: TrineCannotReachInstances
        expr: trine_registry_unreachable_instances{job="trine"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} of the persistent instances that other nodes reach"
          description: They stay healthy only as long as another node can check them.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/instances-unreachable.md

      - alert: TrineFilesRunOut
        expr: process_open_fds{job="trine"} / process_max_fds{job="trine"} > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its open files"
          description: Each client connection needs one. At the limit, new connections are refused.
          command: trine cluster members
          runbook: docs/operate/runbooks/refused-requests.md

      - alert: TrineLoginsFail
        expr: sum by (job, instance) (rate(trine_auth_failures_total{job="trine", reason=~"wrong_password|too_many_failures"}[5m])) > 0.1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Clients of {{ $labels.instance }} log in with a wrong password
          description: An application has an old password, or somebody guesses passwords.
          command: journalctl -u trine --grep 'login refused'
          runbook: docs/operate/runbooks/password-lost.md

      - alert: TrinePasswordGuessing
        expr: increase(trine_rejected_total{job="trine", limit="login_failures"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: Too many different passwords were wrong at {{ $labels.instance }}
          description: The node delays that user's logins from the same address, and possibly from new ones. Tokens keep working.
          command: journalctl -u trine --grep 'login refused'
          runbook: docs/operate/runbooks/password-guessing.md

      - alert: TrineIdentityProviderDown
        expr: trine_identity_provider_up{job="trine"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The {{ $labels.provider }} provider is unavailable to {{ $labels.instance }}
          description: Its users cannot log in. Local users, API tokens and existing sessions keep working.
          command: journalctl -u trine --grep 'identity provider unavailable'
          runbook: docs/operate/runbooks/provider-down.md

      # Lower the threshold if your certificates are renewed later than this.
      - alert: TrineCertificateExpiring
        expr: trine_tls_certificate_expiry_timestamp_seconds{job="trine"} - time() < 14 * 86400
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The certificate for {{ $labels.used_by }} on {{ $labels.instance }} expires within 14 days
          description: After that, new TLS connections fail.
          command: journalctl -u trine --grep 'TLS certificate'
          runbook: docs/operate/runbooks/certificate-expiring.md

      # Also fires if no backup has ever been recorded.
      - alert: TrineBackupOverdue
        expr: time() - max by (job) (trine_backup_last_success_timestamp_seconds{job="trine"}) > 26 * 3600
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: No backup has been recorded for more than a day
          description: If the cluster is lost, so are all changes since the last backup.
          command: journalctl -u trine-backup
          runbook: docs/operate/runbooks/backup-overdue.md

      - alert: TrineBackupBehind
        expr: max by (job) (trine_backup_unsaved_age_seconds{job="trine"}) > 300
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The continuous backup lacks a change that is {{ $value | humanizeDuration }} old
          description: If the cluster is lost, so are all changes since then.
          command: journalctl -u trine-backup-follow
          runbook: docs/operate/runbooks/backup-behind.md

      # An empty cluster knows neither the backup nor its token, so only Prometheus can remember that there was one.
      - alert: TrineBackupClusterReplaced
        expr: max by (job) (trine_backup_saved_index{job="trine"}) == 0 and max by (job) (max_over_time(trine_backup_saved_index{job="trine"}[7d])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The cluster that had a continuous backup has been replaced by another one
          description: It may have started with empty disks. The backup keeps its files, and saves nothing of this cluster.
          command: journalctl -u trine-backup-follow
          runbook: docs/operate/runbooks/backup-behind.md

      - alert: TrineCacheStuck
        expr: trine_cache_busy_seconds{job="trine"} > 30
        labels:
          severity: critical
        annotations:
          summary: Store {{ $labels.store }} of {{ $labels.instance }} has served no client for 30 seconds
          description: It is stuck in a command or a script, or waits for its disk.
          command: journalctl -u trine --grep 'store is stuck'
          runbook: docs/operate/cache/monitor.md

      - alert: TrineCacheScriptsStopped
        expr: increase(trine_rejected_total{job="trine", limit=~"script_time|script_memory"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has stopped a script or transaction at the limit `{{ $labels.limit }}`"
          description: Its earlier writes stay, so its work may be half done.
          command: redis-cli SLOWLOG GET
          runbook: docs/operate/cache/monitor.md

      - alert: TrineCacheRestarted
        expr: increase(trine_cache_restarts_total{job="trine"}[10m]) > 0
        labels:
          severity: critical
        annotations:
          summary: The cache of {{ $labels.instance }} has restarted
          description: The reason is a bug in Trine, which the log names. Keys that were not on disk are gone.
          command: journalctl -u trine --grep 'cache restarted'
          runbook: docs/operate/cache/monitor.md

      - alert: TrineCacheDiskFailing
        expr: trine_cache_disk_failing{job="trine"} > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The cache of {{ $labels.instance }} cannot write to its disk
          description: The disk has failed, or has no room left for the cache, so writes are refused.
          command: trine cache info
          runbook: docs/operate/runbooks/disk-full.md

      # The median, because a partitioned node sees shards down that work for all other nodes.
      - alert: TrineShardDown
        expr: quantile by (job) (0.5, trine_cache_shards_down{job="trine"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A cache shard has no primary
          description: Its keys can be neither read nor written. A failover would have ended within seconds.
          command: trine cache shards
          runbook: docs/operate/runbooks/shard-down.md

      - alert: TrineShardWithoutReplica
        expr: quantile by (job) (0.5, trine_cache_shards_without_replica{job="trine"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A cache shard has no in-sync replica, and rejects commands
          description: Writes get NOREPLICAS. In a linearizable cache, so do reads.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/shard-down.md

      - alert: TrineCacheDown
        expr: (trine_cache_cluster_down{job="trine"} == 1 or trine_cache_lease_missing{job="trine"} == 1) unless on (job) quantile by (job) (0.5, trine_cache_shards_down{job="trine"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Store {{ $labels.store }} of {{ $labels.instance }} rejects commands
          description: It is partitioned from most nodes, it waits for the result of a failover, or its Redis Cluster has slots without a working owner.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/shard-down.md

      - alert: TrineCacheEndpointDown
        expr: trine_cache_endpoint_down{job="trine"} == 1 unless on (job) quantile by (job) (0.5, trine_cache_shards_down{job="trine"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The primary endpoint of {{ $labels.instance }} turns clients away
          description: The cache has a primary, but this node cannot reach it. Its /primaryz gives the reason.
          command: trine cache shards
          runbook: docs/operate/runbooks/shard-down.md

      - alert: TrineCacheDataLoss
        expr: max by (job) (trine_cache_unacknowledged_losses{job="trine"}) > 0
        labels:
          severity: critical
        annotations:
          summary: A cache shard may have lost acknowledged writes
          description: A store that was not in sync has become its primary. The alert stays until an operator acknowledges the loss.
          command: trine cluster warnings
          runbook: docs/operate/runbooks/data-loss.md
