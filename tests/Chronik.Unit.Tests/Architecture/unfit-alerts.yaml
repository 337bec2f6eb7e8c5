# For `promtool test rules`. Node 1 is demoted. Node 2 has a full disk until minute 5. Node 3 stalls once, and for good from minute 6 on.
rule_files: [../../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'chronik_node_unfit{instance="a", node_id="1", reason="demoted"}', values: 1x10}
      - {series: 'chronik_node_unfit{instance="b", node_id="2", reason="full-disk"}', values: 1x4 0x5}
      - {series: 'chronik_node_unfit{instance="c", node_id="3", reason="stalled"}', values: 0 0 0 1 0 0 1x4}
    alert_rule_test:
      - {eval_time: 3m, alertname: ChronikNodeStalled, exp_alerts: []}
      - eval_time: 3m
        alertname: ChronikNodeUnfit
        exp_alerts:
          - exp_labels: {severity: ticket, instance: b, node_id: 2, reason: full-disk}
            exp_annotations: {summary: 'Node 2 (b) is unfit to lead: full-disk', runbook: &runbook docs/troubleshooting.md#a-node-is-unfit}
      - {eval_time: 8m, alertname: ChronikNodeUnfit, exp_alerts: []}
      - eval_time: 8m
        alertname: ChronikNodeStalled
        exp_alerts:
          - exp_labels: {severity: page, instance: c, node_id: 3, reason: stalled}
            exp_annotations: {summary: 'Node 3 (c) is stalled: its work makes no progress', runbook: *runbook}
