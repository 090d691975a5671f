{{- $labels := merge (include "sluice.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "sluice.name" . }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{- include "sluice.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints: # with the job names of docs/monitoring/prometheus.yaml, which the alerts use
    {{- range $job, $path := dict "sluice" "/metrics" "kafka" "/metrics/kafka" }}
    - port: metrics
      path: {{ $path }}
      interval: {{ $.Values.monitoring.interval }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
        # Strimzi's dashboards select by these.
        - {action: replace, targetLabel: strimzi_io_cluster, replacement: {{ include "sluice.name" $ | quote }}}
        - {action: replace, targetLabel: strimzi_io_name, sourceLabels: [strimzi_io_cluster], replacement: $1-kafka}
        - {action: replace, targetLabel: kubernetes_pod_name, sourceLabels: [__meta_kubernetes_pod_name]}
    {{- end }}
{{- end }}
{{- if .Values.monitoring.alerts }}
{{- $groups := (.Files.Get "alerts.yaml" | fromYaml).groups }}
{{- if not $groups }}
  {{- fail "alerts.yaml is not the link to docs/monitoring/alerts.yaml: copy that file into the chart" }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "sluice.name" . }}
  labels: {{ toJson $labels }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
