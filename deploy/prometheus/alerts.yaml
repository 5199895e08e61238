# Alerts for Trine. They expect a scrape job with the name `trine` that contains all nodes of a cluster.
# Every series names this job, because the Helm chart replaces it with that of its release.
# `command` shows the cause, and `runbook_url` the next steps. docs/operate/monitor.md explains how to set its base.
groups:
  - name: trine
    rules:
      # The name and the cache of the node behind each target. A dead node keeps them. One that never answered gets its address.
      - record: trine:node:info
        expr: >-
          topk by (job, instance) (1, group by (job, namespace, instance, node, cache) (
            trine_node_info{job="trine"} * on (job, instance) group_left (cache) topk by (job, instance) (1, trine_cache_keys{job="trine"})
            or on (job, instance) trine_node_info{job="trine"}
            or on (job, instance) (trine:node:info{job="trine"} and on (job, instance) up{job="trine"})
            or on (job, instance) label_replace(up{job="trine"}, "node", "$1", "instance", "(.*)")
          ))

      # These three rules cover what the nodes report themselves. Each kind brings its severity, delay and runbook:
      # see docs/reference/metrics.md#warnings. Nodes of 0.4.0 name no cache, so their report counts only if no newer node makes it.
      - alert: TrineNeedsAttention
        expr: >-
          max by (job, namespace, kind, cache, node, limit, severity, runbook) (
            trine_warnings{job="trine", delay="0s", cache!=""} or on (job, kind, node, limit) trine_warnings{job="trine", delay="0s"}
          )
        labels:
          delay: 0s
        annotations: &warning
          summary: The cluster reports {{ $labels.kind }}{{ with $labels.limit }} for {{ . }}{{ end }}{{ with $labels.cache }} in the cache {{ . }}{{ end }}{{ with $labels.node }} on {{ . }}{{ end }}
          command: trine cluster warnings
          runbook_url: docs/{{ $labels.runbook }}

      - alert: TrineNeedsAttention
        expr: >-
          max by (job, namespace, kind, cache, node, limit, severity, runbook) (
            trine_warnings{job="trine", delay="1m", cache!=""} or on (job, kind, node, limit) trine_warnings{job="trine", delay="1m"}
          )
        for: 1m
        labels:
          delay: 1m
        annotations: *warning

      # Leaves out two consequences whose cause has its own alert: the lost replicas of a faulty node, and the
      # memory of a full cache.
      - alert: TrineNeedsAttention
        expr: >-
          max by (job, namespace, kind, cache, node, limit, severity, runbook) (
            (
              trine_warnings{job="trine", delay="5m", cache!=""} or on (job, kind, node, limit) trine_warnings{job="trine", delay="5m"}
            ) unless (
              trine_warnings{job="trine", kind="replicas-lacking"} and on (job, node)
              trine_warnings{job="trine", kind=~"node-down|node-starting|node-lagging|store-damaged|tables-damaged|disk-full|cache-disk-failing"}
            ) unless (
              trine_warnings{job="trine", limit="cache_memory"} and on (job, cache) ALERTS{job="trine", kind="cache-full", alertstate="firing"}
            )
          )
        for: 5m
        labels:
          delay: 5m
        annotations: *warning

      # Keeps firing when the last node dies or leaves the discovery. No target has an empty `instance`, so `absent`
      # always returns one series with the labels of the job. The value is the number of nodes that answer.
      - alert: TrineNoLeader
        expr: >-
          absent(up{job="trine", instance=""}) * scalar(count(up{job="trine"} == 1) or vector(0))
          unless on () trine_raft_is_leader{job="trine"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ if $value }}The cluster has no leader{{ else }}No node of the cluster answers{{ end }}"
          description: >-
            {{ if $value }}Changes of configs, users and locks are refused. Applications can still register and find services.
            {{- else }}All nodes are down, or Prometheus cannot find or scrape them.{{ end }}
          command: trine cluster members
          runbook_url: docs/operate/runbooks/nodes.md#quorum-loss

      # Its peers also miss a node that is partitioned, or that has left the discovery, as a pending pod does.
      # A partitioned node misses all others, so the report does not count against a node that serves.
      - alert: TrineNodeDown
        expr: >-
          group by (job, namespace, node) (
            (trine:node:info{job="trine"} and on (job, instance) up{job="trine"} == 0)
            or trine_warnings{job="trine", kind="node-down"}
          )
          unless on (job, node) (trine:node:info{job="trine"} and on (job, instance) trine_health_state{job="trine", state="serving"} == 1)
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} is down or unreachable"
          description: Its clients use the other nodes. Another loss may stop its cache and, if it is a voter, the writes of configs.
          command: trine cluster members
          runbook_url: docs/operate/runbooks/nodes.md#a-node-is-down

      # By name, because a pod can return with another address.
      - alert: TrineNodeRestarts
        expr: >-
          changes(max by (job, namespace, node) (
            process_start_time_seconds{job="trine"} * on (job, instance) group_left (node) trine:node:info{job="trine"}
          )[15m:15s]) >= 3
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} has restarted {{ $value }} times in 15 minutes"
          description: Each restart moves its clients, and can cause an election or a failover.
          command: journalctl -u trine -u 'trine@*'
          runbook_url: docs/operate/runbooks/nodes.md#a-node-keeps-restarting

      # An fsync that never returns is missing from the histogram.
      - alert: TrineFsyncSlow
        expr: >-
          (histogram_quantile(0.9, rate(trine_raft_fsync_duration_seconds_bucket{job="trine"}[5m])) > 0.25 or trine_disk_pending_seconds{job="trine"} > 1)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.node }} takes {{ $value | humanizeDuration }} for an fsync
          description: Config changes and cache writes wait for it. A slower disk causes elections and failovers.
          command: iostat -x 1
          runbook_url: docs/operate/runbooks/disk.md#the-disk-is-slow

      - alert: TrineClockWrong
        expr: >-
          (increase(trine_clock_skew_rejected_total{job="trine"}[5m]) > 0)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.node }} receives times that are more than a day ahead"
          description: The clock of this node or of another one is wrong. Clients may keep old lists.
          command: journalctl -u trine -u 'trine@*' --grep 'clocks differ'
          runbook_url: docs/operate/runbooks/nodes.md#a-clock-is-wrong

      - alert: TrineLogLinesDropped
        expr: >-
          (increase(trine_log_lines_dropped_total{job="trine"}[10m]) > 0)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} drops log lines"
          description: Its log collector is too slow. If trine_log_audit_lines_dropped_total has grown too, the collector lacks audit records.
          command: trine audit
          runbook_url: docs/operate/runbooks/delays.md#log-lines-are-dropped

      # Limits of the server's capacity. The others count faulty or idle clients.
      - alert: TrineRefusesRequests
        expr: >-
          (sum by (job, namespace, instance, limit) (rate(trine_rejected_total{job="trine", limit=~"connections|connections_per_address|proxy_header|bodies|calls|lane|writes_pending|push_bytes_all|output|udp_subscribers|config_quota|table_full"}[5m])) > 0)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.node }} refuses requests at the limit `{{ $labels.limit }}`"
          command: trine cluster load
          runbook_url: docs/operate/runbooks/limits.md#the-server-rejects-requests

      - alert: TrineFilesRunOut
        expr: >-
          (process_open_fds{job="trine"} / process_max_fds{job="trine"} > 0.8)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} uses {{ $value | humanizePercentage }} of its open files"
          description: Each client connection needs one. At the limit, new connections are refused.
          command: trine cluster members
          runbook_url: docs/operate/runbooks/limits.md#the-server-rejects-requests

      - alert: TrineLoginsFail
        expr: >-
          (sum by (job, namespace, instance) (rate(trine_auth_failures_total{job="trine", reason=~"wrong_password|too_many_failures"}[5m])) > 0.1)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Clients of {{ $labels.node }} log in with a wrong password
          description: An application has an old password, or somebody guesses passwords.
          command: journalctl -u trine -u 'trine@*' --grep 'login refused'
          runbook_url: docs/operate/runbooks/access.md#a-password-is-lost

      - alert: TrinePasswordGuessing
        expr: >-
          (increase(trine_rejected_total{job="trine", limit="login_failures"}[10m]) > 0)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        labels:
          severity: warning
        annotations:
          summary: Too many different passwords were wrong at {{ $labels.node }}
          description: The node delays that user's logins from the same address, and possibly from new ones. Tokens keep working.
          command: journalctl -u trine -u 'trine@*' --grep 'login refused'
          runbook_url: docs/operate/runbooks/access.md#someone-is-guessing-passwords

      # Earlier than the warning for short-lived certificates. Lower the threshold if yours are renewed later than this.
      - alert: TrineCertificateExpiring
        expr: >-
          (trine_tls_certificate_expiry_timestamp_seconds{job="trine"} - time() < 14 * 86400)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The certificate for {{ $labels.used_by }} on {{ $labels.node }} expires within 14 days
          description: After that, new TLS connections fail.
          command: journalctl -u trine -u 'trine@*' --grep 'TLS certificate'
          runbook_url: docs/operate/runbooks/access.md#a-certificate-is-expiring

      # Also fires if no backup has ever been recorded.
      - alert: TrineBackupOverdue
        expr: time() - max by (job, namespace) (trine_backup_last_success_timestamp_seconds{job="trine"}) > 26 * 3600
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: No backup has been recorded for more than a day
          description: If the cluster is lost, so are all changes since the last backup.
          command: journalctl -u trine-backup
          runbook_url: docs/operate/runbooks/delays.md#a-backup-is-overdue

      # An empty cluster knows neither the backup nor its token, so only Prometheus can remember that there was one.
      - alert: TrineBackupClusterReplaced
        expr: max by (job, namespace) (trine_backup_saved_index{job="trine"}) == 0 and max by (job, namespace) (max_over_time(trine_backup_saved_index{job="trine"}[7d])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The cluster that had a continuous backup has been replaced by another one
          description: It may have started with empty disks. The backup keeps its files, and saves nothing of this cluster.
          command: journalctl -u trine-backup-follow
          runbook_url: docs/operate/runbooks/delays.md#the-continuous-backup-is-behind

      - alert: TrineCacheStuck
        expr: >-
          (trine_cache_busy_seconds{job="trine"} > 30)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        labels:
          severity: critical
        annotations:
          summary: Store {{ $labels.store }} of {{ $labels.node }} has served no client for 30 seconds
          description: It is stuck in a command or a script, or waits for its disk.
          command: journalctl -u trine -u 'trine@*' --grep 'store is stuck'
          runbook_url: docs/operate/cache/monitor.md

      - alert: TrineCacheScriptsStopped
        expr: >-
          (increase(trine_rejected_total{job="trine", limit=~"script_time|script_memory"}[10m]) > 0)
          * on (job, instance) group_left (node, cache) trine:node:info{job="trine"}
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.node }} has stopped a script or transaction at the limit `{{ $labels.limit }}`"
          description: Its earlier writes stay, so its work may be half done.
          command: redis-cli SLOWLOG GET
          runbook_url: docs/operate/cache/monitor.md

      - alert: TrineCacheRestarted
        expr: >-
          (increase(trine_cache_restarts_total{job="trine"}[10m]) > 0)
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        labels:
          severity: critical
        annotations:
          summary: The cache of {{ $labels.node }} has restarted
          description: The reason is a bug in Trine, which the log names. Keys that were not on disk are gone.
          command: journalctl -u trine -u 'trine@*' --grep 'cache restarted'
          runbook_url: docs/operate/cache/monitor.md

      - alert: TrineCacheEndpointDown
        expr: >-
          (
            trine_cache_endpoint_down{job="trine"} == 1
            unless on (job, cache) trine_warnings{job="trine", kind=~"shard-down|cache-down"}
            unless on (job) trine_warnings{job="trine", kind=~"shard-down|cache-down", cache=""}
          )
          * on (job, instance) group_left (node) trine:node:info{job="trine"}
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The primary endpoint of {{ $labels.node }} turns clients away
          description: The cache has a primary, but this node cannot reach it. Its /primaryz gives the reason.
          command: trine cache shards
          runbook_url: docs/operate/runbooks/shard-down.md
