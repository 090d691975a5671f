{{- $name := include "sluice.name" . }}
# The pods' own names. Nodes need each other to become ready, and one that catches up may already lead partitions.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "sluice.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "sluice.selector" . | nindent 4 }}
  ports:
    - {name: tcp-internal, port: 9091, targetPort: internal}
    - {name: tcp-client, port: 9092, targetPort: client}
    - {name: tcp-controller, port: 9093, targetPort: controller}
    - {name: metrics, port: 9308, targetPort: metrics}
---
# For bootstrap.servers.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  selector: {{- include "sluice.selector" . | nindent 4 }}
  ports:
    - {name: tcp-client, port: 9092, targetPort: client}
{{- $e := .Values.external }}
{{- range $i := until (ternary (int .Values.replicas) 0 $e.enabled) }}
{{- $host := "" }}
{{- if lt $i (len $e.hosts) }}{{ $host = index $e.hosts $i }}{{ end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $i }}-external
  labels: {{- include "sluice.labels" $ | nindent 4 }}
  annotations: {{ toJson $e.annotations | replace "{host}" $host }}
spec:
  type: {{ $e.type }}
  publishNotReadyAddresses: true
  {{- if eq $e.type "LoadBalancer" }}
  externalTrafficPolicy: Local # keeps clients' addresses for ACLs and limits
  loadBalancerSourceRanges: {{ toJson $e.loadBalancerSourceRanges }}
  {{- end }}
  selector: {{- include "sluice.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $i }}
  ports:
    - name: tcp-external
      port: {{ int $e.port }}
      targetPort: external
      {{- if eq $e.type "NodePort" }}
      nodePort: {{ add $e.firstNodePort $i }}
      {{- end }}
{{- end }}
