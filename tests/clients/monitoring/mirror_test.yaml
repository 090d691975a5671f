# promtool test rules: when the alerts of a mirror fire, and when they do not.
rule_files:
  - alerts.yaml
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="sluice-mirror",instance="a"}'
        values: "1 0 1x4 0x10"
    alert_rule_test:
      - eval_time: 2m
        alertname: SluiceMirrorDown
      - eval_time: 10m
        alertname: SluiceMirrorDown
        exp_alerts:
          - exp_labels: {severity: critical, job: sluice-mirror, instance: a}
            exp_annotations:
              summary: "The copier a is not responding"
  - interval: 1m
    input_series:
      - series: 'sluice_mirror_source_up{mirror="old"}'
        values: "1x5 0x10"
      - series: 'sluice_mirror_target_up{mirror="old"}'
        values: "1x15"
      - series: 'sluice_mirror_target_up{mirror="other"}'
        values: "1x5 0x10"
    alert_rule_test:
      - eval_time: 5m
        alertname: SluiceMirrorUnreachable
      - eval_time: 10m
        alertname: SluiceMirrorUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, mirror: old}
            exp_annotations:
              summary: "Mirror old cannot reach its source or its target: the copier's log says which"
          - exp_labels: {severity: critical, mirror: other}
            exp_annotations:
              summary: "Mirror other cannot reach its source or its target: the copier's log says which"
  # Of two copiers, one that keeps up is enough.
  - interval: 1m
    input_series:
      - series: 'sluice_mirror_lag_seconds{mirror="old",topic="orders"}'
        values: "0+60x20"
      - series: 'sluice_mirror_lag_seconds{mirror="old",topic="logs",instance="a"}'
        values: "0+60x20"
      - series: 'sluice_mirror_lag_seconds{mirror="old",topic="logs",instance="b"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 8m
        alertname: SluiceMirrorBehind
      - eval_time: 15m
        alertname: SluiceMirrorBehind
        exp_alerts:
          - exp_labels: {severity: warning, mirror: old, topic: orders}
            exp_annotations:
              summary: "Mirror old lags 15m 0s behind on orders"
  - interval: 1m
    input_series:
      - series: 'sluice_mirror_problem{mirror="old",topic="orders",problem="diverged"}'
        values: "_x5 1x20"
      - series: 'sluice_mirror_problem{mirror="old",topic="logs",problem="failing"}'
        values: "1x25"
      - series: 'sluice_mirror_problem{mirror="old",topic="clicks",problem="missed"}'
        values: "1x25"
      - series: 'sluice_mirror_problem{mirror="old",topic="audit",problem="retention"}'
        values: "_x5 1x20"
    alert_rule_test:
      - eval_time: 4m
        alertname: SluiceMirrorRetentionShortened
      - eval_time: 20m
        alertname: SluiceMirrorRetentionShortened
        exp_alerts:
          - exp_labels: {severity: warning, mirror: old, topic: audit, problem: retention}
            exp_annotations:
              summary: "The copy of audit will follow a shorter retention at the source: run sluice mirror status"
      - eval_time: 4m
        alertname: SluiceMirrorStopped
      - eval_time: 4m
        alertname: SluiceMirrorFailing
      - eval_time: 20m
        alertname: SluiceMirrorStopped
        exp_alerts:
          - exp_labels: {severity: critical, mirror: old, topic: orders, problem: diverged}
            exp_annotations:
              summary: "Mirror old does not copy orders (diverged): see Monitoring in MIRROR.md"
      - eval_time: 20m
        alertname: SluiceMirrorFailing
        exp_alerts:
          - exp_labels: {severity: warning, mirror: old, topic: logs, problem: failing}
            exp_annotations:
              summary: "Requests of mirror old for logs fail: run sluice mirror status"
  # The first sample already counts missed offsets. A restart of the copier is no new loss, but the rise at 150m is.
  - interval: 1m
    input_series:
      - series: 'sluice_mirror_missed_offsets_total{mirror="old",topic="orders"}'
        values: "_x5 40x70 _x14 40x59 55x20"
      - series: 'sluice_mirror_missed_offsets_total{mirror="old",topic="logs"}'
        values: "0x170"
    alert_rule_test:
      - eval_time: 10m
        alertname: SluiceMirrorMissedRecords
        exp_alerts:
          - exp_labels: {severity: critical, mirror: old, topic: orders}
            exp_annotations:
              summary: "The source of mirror old deleted records of orders before they were copied"
      - eval_time: 70m
        alertname: SluiceMirrorMissedRecords
      - eval_time: 145m
        alertname: SluiceMirrorMissedRecords
      - eval_time: 160m
        alertname: SluiceMirrorMissedRecords
        exp_alerts:
          - exp_labels: {severity: critical, mirror: old, topic: orders}
            exp_annotations:
              summary: "The source of mirror old deleted records of orders before they were copied"
  - interval: 1m
    input_series:
      - series: 'sluice_mirror_late_offsets{mirror="old",topic="orders"}'
        values: "0x5 3x5"
    alert_rule_test:
      - eval_time: 5m
        alertname: SluiceMirrorLateWrites
      - eval_time: 8m
        alertname: SluiceMirrorLateWrites
        exp_alerts:
          - exp_labels: {severity: critical, mirror: old, topic: orders}
            exp_annotations:
              summary: "orders is promoted, but was written to at the source of mirror old: move that producer"
  - interval: 1m
    input_series:
      - series: 'sluice_mirror_groups_saved_timestamp_seconds{mirror="old"}'
        values: "0+60x15 900x20"
    alert_rule_test:
      - eval_time: 15m
        alertname: SluiceMirrorGroupsBehind
      - eval_time: 30m
        alertname: SluiceMirrorGroupsBehind
        exp_alerts:
          - exp_labels: {severity: warning, mirror: old}
            exp_annotations:
              summary: "Mirror old does not save group offsets, so a failover would repeat records: run sluice mirror status"
