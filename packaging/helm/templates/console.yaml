{{- if .Values.console.enabled }}
{{- $name := include "sluice.name" . }}
# One pod, since sessions and charts are in its memory.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-console
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector: {{- include "sluice.selector" . | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-0
  ports:
    - {name: http, port: 8080, targetPort: console}
{{- $i := .Values.console.ingress }}
{{- if $i.host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}-console
  labels: {{- include "sluice.labels" . | nindent 4 }}
  annotations: {{ toJson $i.annotations }}
spec:
  {{- with $i.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $i.tlsSecretName }}
  tls:
    - {hosts: [{{ quote $i.host }}], secretName: {{ quote . }}}
  {{- end }}
  rules:
    - host: {{ quote $i.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ $name }}-console, port: {name: http}}
{{- end }}
{{- end }}
