# For `promtool test rules`. The group "hangs" stands still until minute 25, and its coordinator moves in minute 13. The group "restored"
# has a huge lag of old records, but moves.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'chronik_group_stalled_seconds{job="chronik", instance="a", group="hangs", topic="t"}', values: 0+60x12 stale}
      - {series: 'chronik_group_stalled_seconds{job="chronik", instance="b", group="hangs", topic="t"}', values: _x14 840+60x10 0x10}
      - {series: 'chronik_group_stalled_seconds{job="chronik", instance="a", group="restored", topic="t"}', values: 5x35}
      - {series: 'chronik_group_lag_records{job="chronik", instance="a", group="restored", topic="t"}', values: 1000000000x35}
      - {series: 'chronik_group_lag_seconds{job="chronik", instance="a", group="restored", topic="t"}', values: 86400x35}
    promql_expr_test:
      - eval_time: 10m
        expr: &firing 'count by (alertname, group) (ALERTS{alertstate="firing"})'
        exp_samples: []
      - {eval_time: 16m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikGroupStuck", group="hangs"}', value: 1}]}
      - {eval_time: 30m, expr: *firing, exp_samples: []}

  # The group has no series before its first drop, in minute 5. Its series moves to another node in minute 20, while the alert fires, and
  # back in minute 80, after the alert has ended. It drops again in minute 100.
  - interval: 1m
    input_series:
      - series: 'chronik_group_last_drop_timestamp_seconds{job="chronik", instance="a", group="drops", topic="t"}'
        values: _x5 300x14 stale _x61 300x17 6000x5
      - series: 'chronik_group_last_drop_timestamp_seconds{job="chronik", instance="b", group="drops", topic="t"}'
        values: _x23 300x56 stale
    promql_expr_test:
      - {eval_time: 4m, expr: *firing, exp_samples: []}
      - {eval_time: 5m, expr: *firing, exp_samples: &drops [{labels: '{alertname="ChronikGroupDropsRecords", group="drops"}', value: 1}]}
      - {eval_time: 21m, expr: *firing, exp_samples: *drops}
      - {eval_time: 66m, expr: *firing, exp_samples: []}
      - {eval_time: 83m, expr: *firing, exp_samples: []}
      - {eval_time: 101m, expr: *firing, exp_samples: *drops}

  # The group holds records back from minute 5 to minute 30. The partition gets a new leader in minute 10, whose first check comes later.
  - interval: 1m
    input_series:
      - {series: 'chronik_group_held_bytes{job="chronik", instance="a", group="away", topic="t"}', values: _x5 900x4 stale}
      - {series: 'chronik_group_held_bytes{job="chronik", instance="b", group="away", topic="t"}', values: _x15 900x14 stale}
    promql_expr_test:
      - {eval_time: 4m, expr: *firing, exp_samples: []}
      - {eval_time: 5m, expr: *firing, exp_samples: &holds [{labels: '{alertname="ChronikGroupHoldsRecords", group="away"}', value: 1}]}
      - {eval_time: 13m, expr: *firing, exp_samples: *holds}
      - {eval_time: 46m, expr: *firing, exp_samples: []}

  # The group "storms" rebalances again and again from minute 2 to minute 10. The group "deployed" restarts each of its members once.
  - interval: 1m
    input_series:
      - {series: 'chronik_group_rebalance_repeats{job="chronik", instance="a", group="storms"}', values: 0 0 10+10x8 0x5}
      - {series: 'chronik_group_rebalance_repeats{job="chronik", instance="a", group="deployed"}', values: 0x15}
      - {series: 'chronik_group_recent_rebalances{job="chronik", instance="a", group="deployed"}', values: 100x15}
    promql_expr_test:
      - {eval_time: 4m, expr: *firing, exp_samples: []}
      - {eval_time: 6m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikGroupRebalancing", group="storms"}', value: 1}]}
      - {eval_time: 13m, expr: *firing, exp_samples: []}

  # Node a has a transaction that stays open until minute 10. Node b has only short ones.
  - interval: 1m
    input_series:
      - {series: 'chronik_transactions_oldest_age_seconds{job="chronik", instance="a"}', values: 0+60x10 0x5}
      - {series: 'chronik_transactions_oldest_age_seconds{job="chronik", instance="b"}', values: 30x15}
    promql_expr_test:
      - {eval_time: 5m, expr: *firing, exp_samples: []}
      - {eval_time: 8m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikTransactionStaysOpen"}', value: 1}]}
      - {eval_time: 12m, expr: *firing, exp_samples: []}
