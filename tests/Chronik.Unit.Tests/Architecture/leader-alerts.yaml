# For `promtool test rules`. Node c is cut off until minute 10. From minute 20 on, all replicas of two partitions are down.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'chronik_cluster_partitions_offline{job="chronik", instance="a"}', values: 0x19 2x10}
      - {series: 'chronik_cluster_partitions_offline{job="chronik", instance="c"}', values: 72x9 0x9 2x10}
      - {series: 'chronik_partitions_leaderless{job="chronik", instance="a"}', values: 0x30}
      - {series: 'chronik_partitions_leaderless{job="chronik", instance="c"}', values: 72x9 0x20}
    alert_rule_test:
      - {eval_time: 8m, alertname: ChronikPartitionWithoutLeader, exp_alerts: []}
      - eval_time: 25m
        alertname: ChronikPartitionWithoutLeader
        exp_alerts: &two
          - exp_labels: {severity: page, job: chronik}
            exp_annotations: {summary: 2 partitions have no known leader, runbook: docs/troubleshooting.md#a-partition-has-no-leader}

  # Nodes of an older version.
  - interval: 1m
    input_series:
      - {series: 'chronik_partitions_leaderless{job="chronik", instance="a"}', values: 2x10}
    alert_rule_test:
      - {eval_time: 5m, alertname: ChronikPartitionWithoutLeader, exp_alerts: *two}
