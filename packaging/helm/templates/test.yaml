# `helm test`: through the clients' Service, a record is written and read back, and every node is up.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "sluice.name" . }}-test
  labels: # not the nodes', or Services would select it
    app.kubernetes.io/name: sluice-test
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  {{- include "sluice.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: test
      {{- include "sluice.container" . | nindent 6 }}
      env:
        - {name: XDG_CONFIG_HOME, value: /etc}
      command:
        - sh
        - -euc
        - |
          ask() { sluice -P local -b {{ include "sluice.bootstrap" . }} "$@"; }
          ask cluster
          topic=helm-test-{{ randAlphaNum 8 | lower }}
          ask topic create "$topic" --if-missing
          trap 'ask topic delete "$topic" --yes' EXIT
          echo hello | ask produce "$topic"
          [ "$(ask consume "$topic" --to end)" = hello ]
      resources:
        requests: {cpu: 100m, memory: 128Mi}
        limits: {memory: 128Mi}
      volumeMounts: {{- include "sluice.mounts" . | nindent 8 }}
  volumes: {{- include "sluice.volumes" . | nindent 4 }}
