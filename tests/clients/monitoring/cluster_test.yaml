# promtool test rules: the alerts on the quorum and on replication.
rule_files:
  - alerts.yaml
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="c",instance="a"}'
        values: "1x3 0x40"
      - series: 'kafka_server_raftmetrics_current_leader{cluster="c",instance="a"}'
        values: "1x3 2x6 -1x30"
      - series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="other",instance="b"}'
        values: "1x40"
    alert_rule_test:
      - eval_time: 10m
        alertname: KafkaNoActiveController
      - eval_time: 20m
        alertname: KafkaNoActiveController
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c}
            exp_annotations:
              summary: "The cluster has no active controller, so no leader can fail over: start a majority of the voters"
  - interval: 1m
    input_series:
      - series: 'sluice_quorum_voter_lag_seconds{voter="2"}'
        values: "0.5x10 60+60x30"
    alert_rule_test:
      - eval_time: 10m
        alertname: KafkaVoterBehind
      - eval_time: 20m
        alertname: KafkaVoterBehind
        exp_alerts:
          - exp_labels: {severity: warning, voter: "2"}
            exp_annotations:
              summary: "Voter 2 does not keep up with the metadata log, so the quorum survives one failure fewer"
  - interval: 1m
    input_series:
      - series: 'kafka_server_replicamanager_underminisrpartitioncount{instance="a"}'
        values: "0x10 1x30"
    alert_rule_test:
      - eval_time: 10m
        alertname: KafkaPartitionsUnderMinIsr
      - eval_time: 20m
        alertname: KafkaPartitionsUnderMinIsr
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "1 partitions are below min.insync.replicas, and reject writes with acks=all"
  - interval: 1m
    input_series:
      - series: 'kafka_controller_controllerstats_uncleanleaderelections_total{instance="a"}'
        values: "0x10 1x30"
    alert_rule_test:
      - eval_time: 10m
        alertname: KafkaUncleanLeaderElection
      - eval_time: 20m
        alertname: KafkaUncleanLeaderElection
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: "An unclean leader election may have lost records: the log of a names the partitions"
