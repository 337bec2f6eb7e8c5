# For `promtool test rules`: the problems of a single node.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  # The disk of a has all its problems from minute 2 to minute 11.
  - interval: 1m
    input_series:
      - {series: 'chronik_storage_failed{job="chronik", instance="a"}', values: 0x1 1x9 0x3}
      - {series: 'chronik_storage_refusing{job="chronik", instance="a"}', values: 0x1 1x9 0x3}
      - {series: 'chronik_disk_slow{job="chronik", instance="a"}', values: 0x1 1x9 0x3}
      - {series: 'chronik_partition_failed{job="chronik", instance="a"}', values: 0x1 1x9 0x3}
      - {series: 'chronik_partition_damaged{job="chronik", instance="a"}', values: 0x1 1x9 0x3}
    promql_expr_test:
      - eval_time: 1m
        expr: &firing 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        exp_samples: []
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="ChronikStorageFailed", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikProduceRefused", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikDiskSlow", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikReplicaStopped", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikReplicaDamaged", instance="a"}', value: 1}
      - {eval_time: 13m, expr: *firing, exp_samples: []}

  # Node a finds damage, and repairs it between two scrapes.
  - interval: 1m
    input_series:
      - {series: 'chronik_partition_damage_found_total{job="chronik", instance="a"}', values: 0x2 1x5}
    promql_expr_test:
      - {eval_time: 2m, expr: *firing, exp_samples: []}
      - {eval_time: 5m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikReplicaDamaged", instance="a"}', value: 1}]}

  # The disk of a is full in 15 hours, and that of b in 6 days.
  - interval: 1m
    input_series:
      - {series: 'chronik_disk_free_bytes{job="chronik", instance="a"}', values: 9000-10x35}
      - {series: 'chronik_disk_reserve_bytes{job="chronik", instance="a"}', values: 100x35}
      - {series: 'chronik_disk_free_bytes{job="chronik", instance="b"}', values: 9000-1x35}
      - {series: 'chronik_disk_reserve_bytes{job="chronik", instance="b"}', values: 100x35}
    promql_expr_test:
      - {eval_time: 20m, expr: *firing, exp_samples: []}
      - {eval_time: 33m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikDiskFillsUp", instance="a"}', value: 1}]}

  # Node a is overloaded.
  - interval: 1m
    input_series:
      - {series: 'chronik_wal_sync_duration_seconds_bucket{job="chronik", instance="a", le="0.1"}', values: 0+30x15}
      - {series: 'chronik_wal_sync_duration_seconds_bucket{job="chronik", instance="a", le="1"}', values: 0+60x15}
      - {series: 'chronik_wal_sync_duration_seconds_bucket{job="chronik", instance="a", le="+Inf"}', values: 0+60x15}
      - {series: 'chronik_dispatcher_delay_seconds_bucket{job="chronik", instance="a", le="0.1"}', values: 0+30x15}
      - {series: 'chronik_dispatcher_delay_seconds_bucket{job="chronik", instance="a", le="1"}', values: 0+60x15}
      - {series: 'chronik_dispatcher_delay_seconds_bucket{job="chronik", instance="a", le="+Inf"}', values: 0+60x15}
      - {series: 'chronik_gateway_throttled_total{job="chronik", instance="a", reason="memory"}', values: 0+600x15}
      - {series: 'chronik_gateway_throttled_total{job="chronik", instance="b", reason="quota"}', values: 0+600x15}
    promql_expr_test:
      - {eval_time: 8m, expr: *firing, exp_samples: []}
      - eval_time: 14m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="ChronikSyncSlow", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikDispatcherSaturated", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikThrottled", instance="a"}', value: 1}

  # The memory of a is full, and that of b is at 80 %, from minute 2 to minute 11.
  - interval: 1m
    input_series:
      - {series: 'chronik_memory_used_bytes{job="chronik", instance="a", account="requests"}', values: 0x1 95x9 0x3}
      - {series: 'chronik_memory_limit_bytes{job="chronik", instance="a", account="requests"}', values: 100x15}
      - {series: 'chronik_key_indexes_blocked{job="chronik", instance="a"}', values: 0x1 1x9 0x3}
      - {series: 'chronik_memory_used_bytes{job="chronik", instance="b", account="shares"}', values: 0x1 80x9 0x3}
      - {series: 'chronik_memory_limit_bytes{job="chronik", instance="b", account="shares"}', values: 100x15}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 9m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="ChronikMemoryAccountFull", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikKeyIndexBlocked", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikMemoryAccountNearRefusal", instance="b"}', value: 1}
      - {eval_time: 13m, expr: *firing, exp_samples: []}

  # The clock of a is behind, and the certificate of b is old, from minute 2 to minute 11.
  - interval: 1m
    input_series:
      - {series: 'chronik_clock_offset_seconds{job="chronik", instance="a"}', values: 0x1 -90x9 0x3}
      - {series: 'chronik_certificate_expiry_days{job="chronik", instance="b", file="node.pem"}', values: 90x1 13x9 90x3}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="ChronikClockWrong", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikCertificateExpires", instance="b"}', value: 1}
      - {eval_time: 13m, expr: *firing, exp_samples: []}
