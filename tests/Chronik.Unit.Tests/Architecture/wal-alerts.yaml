# For `promtool test rules`. The WAL of "behind" pauses a fifth of the time until minute 20. That of "burst" pauses once, for 30 seconds.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'chronik_wal_throttle_time_seconds_total{job="chronik", instance="behind"}', values: 0+12x20 240x10}
      - {series: 'chronik_wal_throttle_time_seconds_total{job="chronik", instance="burst"}', values: 0x5 30x25}
    promql_expr_test:
      - eval_time: 8m
        expr: &firing 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        exp_samples: []
      - {eval_time: 17m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikWalSlowsWrites", instance="behind"}', value: 1}]}
      - {eval_time: 30m, expr: *firing, exp_samples: []}

  # The threshold follows each node's bound.
  - interval: 1m
    input_series:
      - {series: 'chronik_wal_size_bytes{job="chronik", instance="large"}', values: 3000000000x20}
      - {series: 'chronik_wal_bound_bytes{job="chronik", instance="large"}', values: 8000000000x20}
      - {series: 'chronik_wal_size_bytes{job="chronik", instance="small"}', values: 1000000000x20}
      - {series: 'chronik_wal_bound_bytes{job="chronik", instance="small"}', values: 600000000x20}
    promql_expr_test:
      - eval_time: 17m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="ChronikWalGrows", instance="small"}', value: 1}

  # The operator deletes the folder set-aside in minute 6.
  - interval: 1m
    input_series:
      - {series: 'chronik_storage_aside_bytes{job="chronik", instance="a"}', values: 0 70x4 0x4}
    promql_expr_test:
      - {eval_time: 3m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikRecordsSetAside", instance="a"}', value: 1}]}
      - {eval_time: 7m, expr: *firing, exp_samples: []}
