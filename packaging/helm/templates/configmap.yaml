apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "sluice.name" . }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
data:
  server.properties: |
    {{- include "sluice.properties" . | trim | nindent 4 }}
  start: |
    {{- include "sluice.start" . | nindent 4 }}
  config: |
    {{- include "sluice.profile" . | nindent 4 }}
  hosts: {{ join "\n" .Values.external.hosts | quote }}
  racks: {{ join "\n" .Values.racks | quote }}
