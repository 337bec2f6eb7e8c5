# For `promtool test rules`. A letter arrives in minute 6, and a restart resets the counter in minute 26.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'chronik_dead_letters_written_total{job="chronik", instance="a"}', values: 7x5 8x19 0x10}
      - {series: 'chronik_deliveries_blocked{job="chronik", instance="a"}', values: 0 1 0x8 1x25}
    promql_expr_test:
      - eval_time: 1m
        expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})'
        exp_samples: []
      - {eval_time: 7m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikNewDeadLetters"}', value: 1}]}
      - {eval_time: 30m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikDeliveriesBlocked"}', value: 1}]}
