# Alerts by symptom. Each names the part of the manual that says what to do. severity: act on page at once, on ticket within
# a working day.
#
# The rules hold for several clusters, and for scrapes and evaluations up to a minute apart (docs/operate/monitoring.md):
# - The labels instance, pod and node name a node. Any other label of a target may name its cluster, so every rule keeps it.
# - With one scrape a minute, rate(...[1m]) has no value. Then irate takes the last two samples. A longer range would page for restarts.
groups:
  - name: chronik
    rules:
      - alert: ChronikNodeDown
        expr: up{job="chronik"} == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'Node {{ $labels.instance }} does not answer'
          runbook: docs/troubleshooting.md#a-node-is-down

      - alert: ChronikBrokerNotLive
        expr: max without (instance, pod, node) (chronik_cluster_brokers) > min without (instance, pod, node) (chronik_cluster_brokers_live)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: 'A broker of the cluster is not live'
          runbook: docs/troubleshooting.md#a-node-is-down

      - alert: ChronikClustersMixed
        expr: sum without (instance, pod, node) (chronik_cluster_controller) > 1
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value }} clusters have the same labels, so one can hide the alerts of another. Give each its own label'
          runbook: docs/operate/monitoring.md#several-clusters

      - alert: ChronikClusterSeenInPart
        expr: >-
          count without (instance, pod, node) (chronik_cluster_brokers_live)
          < min without (instance, pod, node) (chronik_cluster_brokers_live)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: 'Only {{ $value }} of the live nodes have these labels. The others have different ones, or are not scraped'
          runbook: docs/operate/monitoring.md#several-clusters

      - alert: ChronikNodeStalled
        expr: chronik_node_unfit{reason="stalled"} == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: 'Node {{ $labels.node_id }} ({{ $labels.instance }}) is stalled: its work makes no progress'
          runbook: docs/troubleshooting.md#a-node-is-unfit

      # Other alerts page for a full disk, a failed storage and a node that is cut off. A demotion is an operator's own choice.
      - alert: ChronikNodeUnfit
        expr: chronik_node_unfit{reason!~"stalled|demoted"} == 1
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: 'Node {{ $labels.node_id }} ({{ $labels.instance }}) is unfit to lead: {{ $labels.reason }}'
          runbook: docs/troubleshooting.md#a-node-is-unfit

      - alert: ChronikStorageFailed
        expr: chronik_storage_failed == 1
        labels: {severity: page}
        annotations:
          summary: 'The storage of {{ $labels.instance }} failed: nothing is written there until it is started again'
          runbook: docs/troubleshooting.md#the-storage-has-failed

      - alert: ChronikDeliveriesBlocked
        expr: chronik_deliveries_blocked > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: 'Scheduled records or dead letters on {{ $labels.instance }} cannot reach their topic; chronik cluster status says why'
          runbook: docs/troubleshooting.md#scheduled-records-or-dead-letters-do-not-arrive

      - alert: ChronikProduceRefused
        expr: chronik_storage_refusing == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} refuses writes: its disk has reached the reserve'
          runbook: docs/troubleshooting.md#produce-is-refused-for-lack-of-room

      - alert: ChronikDiskFillsUp
        expr: predict_linear(chronik_disk_free_bytes[6h], 86400) < chronik_disk_reserve_bytes
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: 'The disk of {{ $labels.instance }} reaches its reserve within a day'
          runbook: docs/troubleshooting.md#produce-is-refused-for-lack-of-room

      - alert: ChronikUnderReplicated
        expr: sum without (instance, pod, node) (chronik_under_replicated_partitions) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value }} partitions have replicas out of sync'
          runbook: docs/troubleshooting.md#partitions-are-under-replicated

      # max_over_time bridges a change of the controller. A new node needs a while to get its replicas.
      - alert: ChronikTopicAtRisk
        expr: max without (instance, pod, node) (max_over_time(chronik_topic_at_risk[3m])) > 0
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: 'The loss of one {{ $labels.loss }} would stop the topic {{ $labels.topic }}. Cure: {{ $labels.cure }}'
          runbook: docs/troubleshooting.md#a-topic-is-at-risk

      - alert: ChronikUnderMinIsr
        expr: sum without (instance, pod, node) (chronik_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $value }} partitions refuse acks=all: too few replicas are in sync'
          runbook: docs/troubleshooting.md#too-few-replicas-are-in-sync-to-write

      # Each node counts for the whole cluster, and one that is cut off counts too many. The second metric stands in while all nodes are
      # starting.
      - alert: ChronikPartitionWithoutLeader
        expr: >-
          (min without (instance, pod, node) (chronik_cluster_partitions_offline)
          or max without (instance, pod, node) (chronik_partitions_leaderless)) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $value }} partitions have no known leader'
          runbook: docs/troubleshooting.md#a-partition-has-no-leader

      - alert: ChronikReplicaStopped
        expr: chronik_partition_failed > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.instance }} have stopped'
          runbook: docs/troubleshooting.md#a-replica-has-stopped

      - alert: ChronikReplicaDamaged
        expr: chronik_partition_damaged > 0 or increase(chronik_partition_damage_found_total[1h]) > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has found damaged or unreadable records on its disk'
          runbook: docs/troubleshooting.md#a-replica-is-damaged-and-stays

      - alert: ChronikImporterGone
        expr: chronik_import_abandoned_partitions > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} leads {{ $value }} partitions of unfinished copies that no importer keeps current'
          runbook: docs/troubleshooting.md#an-importer-is-gone

      - alert: ChronikRecordsSetAside
        expr: chronik_storage_aside_bytes > 0
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has set {{ $value | humanize1024 }}B of records aside, which the cluster may have lost'
          runbook: docs/troubleshooting.md#records-were-set-aside

      - alert: ChronikElectionStorm
        expr: >-
          sum without (instance, pod, node) (rate(chronik_raft_election_count[5m]))
          / sum without (instance, pod, node, node_id) (chronik_raft_leader_count) > 0.005
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'Partitions elect leaders again and again'
          runbook: docs/troubleshooting.md#elections-happen-again-and-again

      - alert: ChronikFollowerFallsBehind
        expr: chronik_raft_follower_lag_max > 100000 and deriv(chronik_raft_follower_lag_max[10m]) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'A follower of {{ $labels.instance }} is {{ $value }} records behind, and falls further'
          runbook: docs/troubleshooting.md#a-follower-falls-behind

      - alert: ChronikClockWrong
        expr: abs(chronik_clock_offset_seconds) > 60
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: 'The clock of {{ $labels.instance }} differs from other nodes'
          runbook: docs/troubleshooting.md#a-clock-differs-from-other-nodes

      - alert: ChronikDiskSlow
        expr: chronik_disk_slow == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: 'The disk of {{ $labels.instance }} is far slower than those of the other nodes'
          runbook: docs/troubleshooting.md#a-disk-is-slow

      - alert: ChronikSyncSlow
        expr: histogram_quantile(0.99, rate(chronik_wal_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '1 % of the fsyncs on {{ $labels.instance }} take {{ $value }} s or more'
          runbook: docs/troubleshooting.md#syncs-are-slow

      - alert: ChronikWalGrows
        expr: chronik_wal_size_bytes > 1.5 * chronik_wal_bound_bytes
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: 'The write-ahead log of {{ $labels.instance }} has {{ $value | humanize1024 }}B'
          runbook: docs/troubleshooting.md#the-write-ahead-log-grows

      - alert: ChronikWalSlowsWrites
        expr: rate(chronik_wal_throttle_time_seconds_total[5m]) > 0.05
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'Writes on {{ $labels.instance }} wait for checkpoints {{ $value | humanizePercentage }} of the time'
          runbook: docs/troubleshooting.md#the-write-ahead-log-grows

      - alert: ChronikMemoryAccountFull
        expr: chronik_memory_used_bytes / chronik_memory_limit_bytes > 0.9
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'The account {{ $labels.account }} of {{ $labels.instance }} is nearly full'
          runbook: docs/troubleshooting.md#a-memory-account-is-full

      - alert: ChronikMemoryAccountNearRefusal
        expr: >-
          chronik_memory_used_bytes{account=~"key-index|schedules|schemas|producers|shares|offsets|transactions"}
          / chronik_memory_limit_bytes > 0.7
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: 'The account {{ $labels.account }} of {{ $labels.instance }} will soon refuse anything new'
          runbook: docs/troubleshooting.md#a-memory-account-is-full

      - alert: ChronikKeyIndexBlocked
        expr: chronik_key_indexes_blocked > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'Reads by key fail on {{ $labels.instance }}, because an index does not follow its log'
          runbook: docs/troubleshooting.md#a-memory-account-is-full

      - alert: ChronikBackupBehind
        expr: chronik_remote_pending_age_seconds > 1800
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'The backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind'
          runbook: docs/troubleshooting.md#the-backup-is-behind

      - alert: ChronikRestorePointOld
        expr: chronik_remote_point_age_seconds > 1800
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'The backup is restorable only to {{ $value | humanizeDuration }} ago; {{ $labels.held_by }} holds it back'
          runbook: docs/troubleshooting.md#the-restore-point-is-old

      - alert: ChronikBackupStopped
        expr: chronik_remote_owned == 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: '{{ $labels.instance }} does not own its object store, and copies nothing'
          runbook: docs/troubleshooting.md#the-backup-is-behind

      - alert: ChronikBackupLostObjects
        expr: chronik_remote_lost_objects > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: 'The object store has lost records that {{ $labels.instance }} cannot replace by itself'
          runbook: docs/troubleshooting.md#the-backup-lacks-topics-or-objects

      - alert: ChronikErasureOverdue
        expr: chronik_erasure_overdue > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} has not erased deleted records within key.erase.ms'
          runbook: docs/troubleshooting.md#an-erasure-is-overdue

      - alert: ChronikBackupLacksTopics
        expr: max without (instance, pod, node) (chronik_remote_uncopied_topics) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: '{{ $value }} topics are not copied to the object store'
          runbook: docs/troubleshooting.md#the-backup-lacks-topics-or-objects

      - alert: ChronikThrottled
        expr: rate(chronik_gateway_throttled_total{reason="memory"}[5m]) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} makes clients wait for memory'
          runbook: docs/troubleshooting.md#clients-are-throttled

      - alert: ChronikDispatcherSaturated
        expr: histogram_quantile(0.9, rate(chronik_dispatcher_delay_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: 'Work on {{ $labels.instance }} waits for a thread'
          runbook: docs/troubleshooting.md#work-waits-for-a-thread

      - alert: ChronikCertificateExpires
        expr: chronik_certificate_expiry_days < 14
        labels: {severity: ticket}
        annotations:
          summary: 'The certificate {{ $labels.file }} of {{ $labels.instance }} expires soon'
          runbook: docs/troubleshooting.md#a-certificate-expires

      # It rests on time, because a lag in records also counts the billion offsets that a restore skips.
      # max_over_time bridges a scrape without the series, such as the first after the group's coordinator has moved.
      - alert: ChronikGroupStuck
        expr: max without (instance, pod, node) (max_over_time(chronik_group_stalled_seconds[3m])) > 600
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: 'The group {{ $labels.group }} has not moved in {{ $labels.topic }} for {{ $value | humanizeDuration }}'
          runbook: docs/troubleshooting.md#a-group-is-stuck

      # The series is 0 during a deployment, however many rebalances that takes.
      - alert: ChronikGroupRebalancing
        expr: max without (instance, pod, node) (max_over_time(chronik_group_rebalance_repeats[2m])) > 0
        for: 4m
        labels: {severity: ticket}
        annotations:
          summary: 'The group {{ $labels.group }} rebalances again and again; chronik group describe names the client'
          runbook: docs/troubleshooting.md#a-group-rebalances-again-and-again

      - alert: ChronikTransactionStaysOpen
        expr: max without (instance, pod, node) (chronik_transactions_oldest_age_seconds) > 300
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: 'A transaction has been open for {{ $value | humanizeDuration }}; chronik transaction list names it'
          runbook: docs/troubleshooting.md#a-transaction-stays-open

      # It rests on the time of the last drop. An increase of the count would miss a group whose series begins above 0.
      - alert: ChronikGroupDropsRecords
        expr: time() - max without (instance, pod, node) (max_over_time(chronik_group_last_drop_timestamp_seconds[1h])) < 3600
        labels: {severity: ticket}
        annotations:
          summary: 'The group {{ $labels.group }} has dropped failed or expired records of {{ $labels.topic }}'
          runbook: docs/troubleshooting.md#a-group-drops-records

      # A new leader has no series until its first check of retention.
      - alert: ChronikGroupHoldsRecords
        expr: max without (instance, pod, node) (max_over_time(chronik_group_held_bytes[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'The group {{ $labels.group }} keeps records of {{ $labels.topic }} beyond their retention'
          runbook: docs/troubleshooting.md#a-group-holds-records-back

      - alert: ChronikNewDeadLetters
        expr: sum without (instance, pod, node) (increase(chronik_dead_letters_written_total[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: 'Records have failed and become dead letters; chronik cluster status names the groups'
          runbook: docs/troubleshooting.md#a-group-has-dead-letters

      # An election or a restart causes these errors for seconds. The least rate keeps one retrying client of an idle cluster out.
      # "and" drops a series that has ended, whose last rate irate would repeat.
      - alert: ChronikClientErrors
        expr: >-
          sum without (instance, pod, node) (
            (rate(chronik_gateway_partition_results_total[1m]) or irate(chronik_gateway_partition_results_total[3m]))
            and chronik_gateway_partition_results_total{
              error=~"NotLeaderOrFollower|LeaderNotAvailable|NotEnoughReplicas.*|RequestTimedOut|KafkaStorageError|UnknownServerError"
            }
          ) > 0.2
          > ignoring (error) group_left 0.05 * sum without (instance, pod, node, error) (
            (rate(chronik_gateway_partition_results_total[1m]) or irate(chronik_gateway_partition_results_total[3m]))
            and chronik_gateway_partition_results_total
          )
        for: 5m
        labels: {severity: page}
        annotations:
          summary: 'Clients get {{ $labels.error }} in {{ $labels.api }}'
          runbook: docs/troubleshooting.md#clients-get-errors

      - alert: ChronikClientsRefused
        expr: >-
          sum without (instance, pod, node) (rate(chronik_gateway_partition_results_total{
            error!~"None|NotLeaderOrFollower|LeaderNotAvailable|NotEnoughReplicas.*|RequestTimedOut|KafkaStorageError|UnknownServerError"
          }[5m])) > 0.2
          > ignoring (error) group_left 0.05 * sum without (instance, pod, node, error) (rate(chronik_gateway_partition_results_total[5m]))
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: 'Clients get {{ $labels.error }} in {{ $labels.api }}; chronik client list names them'
          runbook: docs/troubleshooting.md#clients-get-errors

      - alert: ChronikProduceSlow
        expr: >-
          histogram_quantile(0.99,
            (rate(chronik_gateway_latency_seconds_bucket{api="Produce"}[1m])
            or irate(chronik_gateway_latency_seconds_bucket{api="Produce"}[3m]))
            and chronik_gateway_latency_seconds_bucket{api="Produce"}
          ) > 1
        for: 10m
        labels: {severity: page}
        annotations:
          summary: 'On {{ $labels.instance }}, the slowest 1 % of the writes take {{ $value | humanizeDuration }}'
          runbook: docs/troubleshooting.md#writes-are-slow

      # A demoted or drained node leads nothing. A topic that falls silent looks the same, so this does not page.
      - alert: ChronikNodeWithoutWrites
        expr: >-
          rate(chronik_gateway_requests_total{api="Produce"}[3m]) == 0
          and rate(chronik_gateway_requests_total{api="Produce"}[1h]) > 1
          and ignoring (api, node_id, otel_scope_name) chronik_raft_leader_count > 0
          and ignoring (instance, pod, node) count without (instance, pod, node) (
            rate(chronik_gateway_requests_total{api="Produce"}[3m]) > 1
          ) > 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: '{{ $labels.instance }} gets no more writes, and the other nodes do: clients may not reach it'
          runbook: docs/troubleshooting.md#clients-cannot-reach-one-node
