# For `promtool test rules`: the object store.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  # The backup of a has all its problems from minute 2 to minute 11.
  - interval: 1m
    input_series:
      - {series: 'chronik_remote_pending_age_seconds{job="chronik", instance="a"}', values: 0x1 2000x9 0x3}
      - {series: 'chronik_remote_point_age_seconds{job="chronik", instance="a", held_by="t-0"}', values: 0x1 2000x9 0x3}
      - {series: 'chronik_remote_owned{job="chronik", instance="a"}', values: 1x1 0x9 1x3}
      - {series: 'chronik_remote_lost_objects{job="chronik", instance="a"}', values: 0x1 1x9 0x3}
      - {series: 'chronik_erasure_overdue{job="chronik", instance="a"}', values: 0x1 1x9 0x3}
    promql_expr_test:
      - eval_time: 5m
        expr: &firing 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        exp_samples: []
      - eval_time: 9m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="ChronikBackupBehind", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikRestorePointOld", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikBackupStopped", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikBackupLostObjects", instance="a"}', value: 1}
          - {labels: '{alertname="ChronikErasureOverdue", instance="a"}', value: 1}
      - {eval_time: 13m, expr: *firing, exp_samples: []}

  # Both nodes report the same paused topic.
  - interval: 1m
    input_series:
      - {series: 'chronik_remote_uncopied_topics{job="chronik", instance="a"}', values: 1x62}
      - {series: 'chronik_remote_uncopied_topics{job="chronik", instance="b"}', values: 1x62}
    promql_expr_test:
      - {eval_time: 50m, expr: *firing, exp_samples: []}
      - {eval_time: 61m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikBackupLacksTopics"}', value: 1}]}
