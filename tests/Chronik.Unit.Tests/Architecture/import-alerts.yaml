# For `promtool test rules`. The importer of "gone" is missed from minute 2 to 12. That of "restarted" is back after 3 minutes.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'chronik_import_abandoned_partitions{job="chronik", instance="gone"}', values: 0 0 3x10 0x5}
      - {series: 'chronik_import_abandoned_partitions{job="chronik", instance="restarted"}', values: 0 0 3x2 0x13}
    promql_expr_test:
      - eval_time: 4m
        expr: &firing 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        exp_samples: []
      - {eval_time: 8m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikImporterGone", instance="gone"}', value: 1}]}
      - {eval_time: 14m, expr: *firing, exp_samples: []}
