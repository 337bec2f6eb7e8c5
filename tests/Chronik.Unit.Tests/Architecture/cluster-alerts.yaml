# For `promtool test rules`: the nodes and replicas of a cluster.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  # Node c is down from minute 5 to minute 14.
  - interval: 1m
    input_series:
      - {series: 'up{job="chronik", instance="a"}', values: 1x20}
      - {series: 'up{job="chronik", instance="c"}', values: 1x4 0x9 1x5}
      - {series: 'chronik_cluster_brokers{job="chronik", instance="a"}', values: 3x20}
      - {series: 'chronik_cluster_brokers_live{job="chronik", instance="a"}', values: 3x4 2x9 3x5}
      - {series: 'chronik_cluster_brokers_live{job="chronik", instance="b"}', values: 3x4 2x9 3x5}
      - {series: 'chronik_cluster_brokers_live{job="chronik", instance="c"}', values: 3x4 stale _x9 3x5}
      - {series: 'chronik_cluster_controller{job="chronik", instance="a"}', values: 1x20}
      - {series: 'chronik_under_replicated_partitions{job="chronik", instance="a"}', values: 0x4 6x9 0x5}
      - {series: 'chronik_under_min_isr_partitions{job="chronik", instance="a"}', values: 0x4 1x9 0x5}
    promql_expr_test:
      - eval_time: 4m
        expr: &firing 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        exp_samples: []
      - eval_time: 12m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="ChronikNodeDown", instance="c"}', value: 1}
          - {labels: '{alertname="ChronikBrokerNotLive"}', value: 1}
          - {labels: '{alertname="ChronikUnderReplicated"}', value: 1}
          - {labels: '{alertname="ChronikUnderMinIsr"}', value: 1}
      - {eval_time: 16m, expr: *firing, exp_samples: []}

  # Two clusters have the same labels.
  - interval: 1m
    input_series:
      - {series: 'chronik_cluster_controller{job="chronik", instance="a"}', values: 1x20}
      - {series: 'chronik_cluster_controller{job="chronik", instance="b"}', values: 1x20}
    promql_expr_test:
      - {eval_time: 10m, expr: *firing, exp_samples: []}
      - {eval_time: 16m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikClustersMixed"}', value: 1}]}

  # A label of the targets sets node c apart from the rest of its cluster.
  - interval: 1m
    input_series:
      - {series: 'chronik_cluster_brokers_live{job="chronik", instance="a"}', values: 2x20}
      - {series: 'chronik_cluster_brokers_live{job="chronik", instance="c", rack="2"}', values: 2x20}
    promql_expr_test:
      - {eval_time: 10m, expr: *firing, exp_samples: []}
      - {eval_time: 16m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikClusterSeenInPart"}', value: 2}]}

  # The controller moves in minute 11, and the new one shows the topic in minute 12.
  - interval: 1m
    input_series:
      - {series: 'chronik_topic_at_risk{job="chronik", instance="a", topic="t", loss="node", cure="grow"}', values: 1x10 stale}
      - {series: 'chronik_topic_at_risk{job="chronik", instance="b", topic="t", loss="node", cure="grow"}', values: _x12 1x20 stale}
    promql_expr_test:
      - {eval_time: 29m, expr: *firing, exp_samples: []}
      - {eval_time: 31m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikTopicAtRisk"}', value: 1}]}
      - {eval_time: 36m, expr: *firing, exp_samples: []}

  # Node a starts elections until minute 20, and wins none.
  - interval: 1m
    input_series:
      - {series: 'chronik_raft_election_count{job="chronik", instance="a"}', values: 0+60x20 1200x10}
      - {series: 'chronik_raft_leader_count{job="chronik", instance="a", node_id="1"}', values: 0x30}
      - {series: 'chronik_raft_leader_count{job="chronik", instance="b", node_id="2"}', values: 50x30}
    promql_expr_test:
      - {eval_time: 8m, expr: *firing, exp_samples: []}
      - {eval_time: 14m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikElectionStorm"}', value: 1}]}
      - {eval_time: 27m, expr: *firing, exp_samples: []}

  # The follower of a falls behind, and that of b catches up.
  - interval: 1m
    input_series:
      - {series: 'chronik_raft_follower_lag_max{job="chronik", instance="a"}', values: 200000+1000x15}
      - {series: 'chronik_raft_follower_lag_max{job="chronik", instance="b"}', values: 200000-1000x15}
    promql_expr_test:
      - {eval_time: 8m, expr: *firing, exp_samples: []}
      - {eval_time: 14m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikFollowerFallsBehind", instance="a"}', value: 1}]}
