{{- include "sluice.checks" . }}
{{- /* With --reuse-values, a release of an earlier chart has no such value. A single node has nothing to wait for. */}}
{{- $stopWait := ternary (int .Values.stopWaitSeconds) 300 (hasKey .Values "stopWaitSeconds") }}
{{- $stopWait = ternary $stopWait 0 (gt (int .Values.replicas) 1) }}
{{- $minReady := ternary (int .Values.minReadySeconds) 35 (hasKey .Values "minReadySeconds") }}
{{- /* The scheduler leaves a host without a zone label out of all soft spread constraints, but not out of an anti-affinity. */}}
{{- $affinity := deepCopy (.Values.affinity | default dict) }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $soft := "preferredDuringSchedulingIgnoredDuringExecution" }}
{{- $hosts := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "sluice.selector" . | fromYaml)) }}
{{- $terms := append (get $apart $soft | default list) (dict "weight" 100 "podAffinityTerm" $hosts) }}
{{- $_ := set $affinity "podAntiAffinity" (set $apart $soft $terms) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "sluice.name" . }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
  annotations: # for the checks of the next upgrade
    sluice/controllers: {{ include "sluice.controllers" . | quote }}
    sluice/tls: {{ not (empty .Values.tls.secretName) | quote }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ include "sluice.name" . }}-nodes
  # A new cluster waits for all of its voters, and a stopped one for a majority. Updates still go one pod at a time,
  # but a second change does not wait for a pod that the first has left down: see "Rolling back" in docs/KUBERNETES.md.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  {{- if and $minReady (gt (int .Values.replicas) 1) }}
  # may-stop sees only its own host's DNS cache, while others may still have the restarted pod's old address.
  minReadySeconds: {{ $minReady }}
  {{- end }}
  selector:
    matchLabels: {{- include "sluice.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{ merge (include "sluice.selector" . | fromYaml) .Values.podLabels | toJson }}
      {{- $sum := print (include "sluice.properties" .) (include "sluice.start" .) | sha256sum }}
      annotations: {{ merge (dict "sluice/config" $sum) .Values.podAnnotations | toJson }}
    spec:
      {{- include "sluice.pod" . | nindent 6 }}
      {{- with include "sluice.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      terminationGracePeriodSeconds: {{ add $stopWait .Values.terminationGracePeriodSeconds }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      affinity: {{ toJson $affinity }}
      topologySpreadConstraints:
        {{- range $key, $when := dict "topology.kubernetes.io/zone" .Values.spread.zones "kubernetes.io/hostname" .Values.spread.hosts }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $when }}
          labelSelector:
            matchLabels: {{- include "sluice.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: sluice
          {{- include "sluice.container" . | nindent 10 }}
          command: [sh, /etc/sluice/start]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: HOST_IP
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: CPU_REQUEST
              valueFrom: {resourceFieldRef: {resource: requests.cpu, divisor: "1"}}
            - {name: XDG_CONFIG_HOME, value: /etc} # the `sluice` command reads /etc/sluice/config
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: internal, containerPort: 9091}
            - {name: client, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: metrics, containerPort: 9308}
            {{- if .Values.external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
            {{- if (.Values.registry).enabled }}
            - {name: registry, containerPort: 8081}
            {{- end }}
            {{- if .Values.console.enabled }}
            - {name: console, containerPort: 8080}
            {{- end }}
          # /healthz is 200 during recovery and the wait for a quorum, however long they take, so there is no startup probe.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 12
          # Not /readyz: a rolling restart or a drain would stop the next node while this one is still catching up.
          readinessProbe:
            httpGet: {path: /insyncz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          {{- if $stopWait }}
          # Readiness does not show a node that has fallen behind since its start, and a rollout begins even while a pod is down.
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, 'exec sluice may-stop "${POD_NAME##*-}" --wait {{ $stopWait }}s']
          {{- end }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            {{- include "sluice.mounts" . | nindent 12 }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- include "sluice.volumes" . | nindent 8 }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "sluice.name" . }}
  labels: {{- include "sluice.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "sluice.selector" . | nindent 6 }}
