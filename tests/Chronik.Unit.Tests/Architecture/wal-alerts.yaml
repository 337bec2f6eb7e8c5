# For `promtool test rules`. The WAL of "behind" pauses a fifth of the time until minute 20. That of "burst" pauses once, for 30 seconds.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'chronik_wal_throttle_time_seconds_total{job="chronik", instance="behind"}', values: 0+12x20 240x10}
      - {series: 'chronik_wal_throttle_time_seconds_total{job="chronik", instance="burst"}', values: 0x5 30x25}
    promql_expr_test:
      - {eval_time: 8m, expr: &firing 'count by (alertname, instance) (ALERTS{alertstate="firing"})', exp_samples: []}
      - {eval_time: 17m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikWalSlowsWrites", instance="behind"}', value: 1}]}
      - {eval_time: 30m, expr: *firing, exp_samples: []}
