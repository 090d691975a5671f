# promtool test rules: when the alerts of docs/monitoring fire, and when they do not.
rule_files:
  - alerts.yaml
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'kafka_consumergroup_lag_seconds{consumergroup="slow",topic="orders",partition="0"}'
        values: "0+60x30"
      - series: 'kafka_consumergroup_lag_seconds{consumergroup="quick",topic="orders",partition="0"}'
        values: "1x30"
      - series: 'sluice_offline_log_dirs{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_oldest_write_age_ms{instance="a"}'
        values: "2500x10 60000x20"
      - series: 'sluice_full_log_dirs{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_broker_suspended{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_segments_damaged_total{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_tombstones_held_partitions{instance="a"}'
        values: "0x10 1x20"
      - series: 'sluice_log_dir_volume_bytes{dir="/data"}'
        values: "1000x30"
      - series: 'sluice_log_dir_free_bytes{dir="/data"}'
        values: "100x10 30x20"
    alert_rule_test:
      - eval_time: 12m
        alertname: KafkaConsumerGroupBehind
      - eval_time: 20m
        alertname: KafkaConsumerGroupBehind
        exp_alerts:
          - exp_labels: {severity: warning, consumergroup: slow, topic: orders}
            exp_annotations:
              summary: "slow lags 20m 0s behind on orders"
      - eval_time: 5m
        alertname: SluiceSegmentDamaged
      - eval_time: 14m
        alertname: SluiceSegmentDamaged
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a found a corrupt segment: its log names the file. Check the drive"
      - eval_time: 5m
        alertname: SluiceTombstonesHeld
      - eval_time: 14m
        alertname: SluiceTombstonesHeld
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: "a keeps tombstones for a replica that is out of sync: start that broker, or reassign its replicas"
      - eval_time: 5m
        alertname: SluiceLogDirectoryOffline
      - eval_time: 12m
        alertname: SluiceLogDirectoryOffline
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "1 log directories of a are offline: their disk failed, or is not mounted"
      - eval_time: 5m
        alertname: SluiceDiskStalled
      - eval_time: 14m
        alertname: SluiceDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "Writes to a disk of a do not complete: /readyz names the directory"
      - eval_time: 5m
        alertname: SluiceLogDirectoryFull
      - eval_time: 14m
        alertname: SluiceLogDirectoryFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a has run out of disk space, and has left the ISRs until some is freed"
      - eval_time: 5m
        alertname: SluiceBrokerSuspended
      - eval_time: 14m
        alertname: SluiceBrokerSuspended
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "a serves no partition: it cannot reach the controller, or cannot apply metadata"
      - eval_time: 9m
        alertname: SluiceDiskFull
      - eval_time: 25m
        alertname: SluiceDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, dir: /data}
            exp_annotations:
              summary: "/data has 30B left"
