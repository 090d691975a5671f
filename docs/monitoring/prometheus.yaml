# What Prometheus needs to watch nodes with sluice.metrics.listener=0.0.0.0:9308.
scrape_configs:
  - job_name: sluice
    static_configs: &nodes
      - targets: ["localhost:9308"] # every node, dedicated controllers too
        labels: {cluster: sluice, namespace: default}
    relabel_configs: &strimzi # only for Strimzi's dashboards, which select by these labels
      - {source_labels: [cluster], target_label: strimzi_io_cluster}
      - {source_labels: [cluster], target_label: strimzi_io_name, replacement: $1-kafka}
      - {source_labels: [cluster, __address__], separator: "-", target_label: kubernetes_pod_name}
      - {target_label: container, replacement: kafka}
  - job_name: kafka
    metrics_path: /metrics/kafka
    static_configs: *nodes
    relabel_configs: *strimzi
    metric_relabel_configs: # kafka_exporter's dashboard expects the whole cluster in one instance
      - {source_labels: [__name__, instance], regex: &exporter "kafka_(?:broker|topic|consumergroup).*;(.*)", target_label: node}
      - {source_labels: [__name__, cluster], regex: *exporter, target_label: instance}
  # For `sluice mirror run --metrics :9405`:
  # - job_name: sluice-mirror
  #   static_configs:
  #     - targets: ["localhost:9405"]
rule_files:
  - alerts.yaml
