# For `promtool test rules`: what clients get. In "restart", a fifth of the answers fail, but only for two minutes.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 15s
    input_series:
      - {series: 'chronik_gateway_partition_results_total{job="ill", api="Produce", error="None"}', values: 0+400x100}
      - {series: 'chronik_gateway_partition_results_total{job="ill", api="Produce", error="NotEnoughReplicas"}', values: 0+100x40 4000x60}
      - {series: 'chronik_gateway_partition_results_total{job="restart", api="Fetch", error="None"}', values: 0+400x100}
      - {series: 'chronik_gateway_partition_results_total{job="restart", api="Fetch", error="NotLeaderOrFollower"}', values: 0+100x8 800x92}
      - {series: 'chronik_gateway_partition_results_total{job="rare", api="Fetch", error="None"}', values: 0+4000x100}
      - {series: 'chronik_gateway_partition_results_total{job="rare", api="Fetch", error="RequestTimedOut"}', values: 0+10x100}
      - {series: 'chronik_gateway_partition_results_total{job="acl", api="Fetch", error="TopicAuthorizationFailed"}', values: 0+100x100}
    promql_expr_test:
      - eval_time: 8m
        expr: &firing 'count by (alertname, job) (ALERTS{alertstate="firing"})'
        exp_samples: [{labels: '{alertname="ChronikClientErrors", job="ill"}', value: 1}]
      - {eval_time: 20m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikClientsRefused", job="acl"}', value: 1}]}

  - interval: 15s
    input_series:
      - {series: 'chronik_gateway_latency_seconds_bucket{job="slow", instance="a", api="Produce", le="1"}', values: 0+90x60}
      - {series: 'chronik_gateway_latency_seconds_bucket{job="slow", instance="a", api="Produce", le="2.5"}', values: 0+100x60}
      - {series: 'chronik_gateway_latency_seconds_bucket{job="slow", instance="a", api="Produce", le="+Inf"}', values: 0+100x60}
      - {series: 'chronik_gateway_latency_seconds_bucket{job="polls", instance="a", api="Fetch", le="1"}', values: 0x60}
      - {series: 'chronik_gateway_latency_seconds_bucket{job="polls", instance="a", api="Fetch", le="2.5"}', values: 0+100x60}
      - {series: 'chronik_gateway_latency_seconds_bucket{job="polls", instance="a", api="Fetch", le="+Inf"}', values: 0+100x60}
    promql_expr_test:
      - {eval_time: 5m, expr: *firing, exp_samples: []}
      - {eval_time: 13m, expr: *firing, exp_samples: [{labels: '{alertname="ChronikProduceSlow", job="slow"}', value: 1}]}

  # The writes of c and d stop in minute 30. d is demoted.
  - interval: 30s
    input_series:
      - {series: 'chronik_gateway_requests_total{job="chronik", instance="a", api="Produce"}', values: 0+300x90}
      - {series: 'chronik_gateway_requests_total{job="chronik", instance="b", api="Produce"}', values: 0+300x90}
      - {series: 'chronik_gateway_requests_total{job="chronik", instance="c", api="Produce"}', values: 0+300x60 18000x30}
      - {series: 'chronik_gateway_requests_total{job="chronik", instance="d", api="Produce"}', values: 0+300x60 18000x30}
      - {series: 'chronik_raft_leader_count{job="chronik", instance="c", node_id="3", otel_scope_name="Chronik.Partitions"}', values: 5x90}
      - {series: 'chronik_raft_leader_count{job="chronik", instance="d", node_id="4"}', values: 5x60 0x30}
    promql_expr_test:
      - {eval_time: 29m, expr: *firing, exp_samples: []}
      - eval_time: 40m
        expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        exp_samples: [{labels: '{alertname="ChronikNodeWithoutWrites", instance="c"}', value: 1}]

  # All writes of the cluster stop in minute 30.
  - interval: 1m
    input_series:
      - {series: 'chronik_gateway_requests_total{job="chronik", instance="a", api="Produce"}', values: 0+600x30 18000x15}
      - {series: 'chronik_raft_leader_count{job="chronik", instance="a"}', values: 5x45}
    promql_expr_test:
      - {eval_time: 40m, expr: *firing, exp_samples: []}

  # Two nodes restart, and each fails writes for a minute and a half. Node b stops while it fails them.
  - interval: 15s
    input_series:
      - {series: 'chronik_gateway_partition_results_total{job="chronik", instance="a", api="Produce", error="None"}', values: 0+400x60}
      - series: 'chronik_gateway_partition_results_total{job="chronik", instance="a", api="Produce", error="NotLeaderOrFollower"}'
        values: 0+100x6 600x54
      - series: 'chronik_gateway_partition_results_total{job="chronik", instance="b", api="Produce", error="NotLeaderOrFollower"}'
        values: 0x13 100+100x5 stale
    promql_expr_test:
      - {eval_time: 6m, expr: *firing, exp_samples: []}
      - {eval_time: 7m, expr: *firing, exp_samples: []}
