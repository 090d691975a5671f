{{- /* One word of the shell. Kubernetes reads $$ as $. */}}
{{- define "sluice.word" -}}
'{{ replace "'" "'\\''" . | replace "$" "$$" }}'
{{- end }}

{{- define "sluice.declared" -}}
status=0 grants= complete=true
allow() {
    rows=$(sluice acl allow --json "$@") || { complete=false; return 1; }
    printf '%s\n' "$rows"
    grants=$(printf '%s\n' "$grants" "$rows")
}
sluice ready --wait 1h || exit
{{- range .Values.auth.acls }}
{{ if .deny }}sluice acl deny{{ else }}allow{{ end }}
  {{- range $option, $names := dict "topic" .topics "group" .groups "transactional-id" .transactionalIds "host" .hosts }}
    {{- range $names }} --{{ $option }} {{ include "sluice.word" . }}{{ end }}
  {{- end }}
  {{- if .cluster }} --cluster{{ end }} --
  {{- range prepend .operations .user }} {{ include "sluice.word" . }}{{ end }} || status=1
{{- end }}
{{- /* With that setting, a resource that loses its last ACL would be open to everybody. */}}
{{- if and .Values.auth.secretName (ne (get .Values.config "allow.everyone.if.no.acl.found" | toString | trim | lower) "true") }}
if $complete; then
    echo 'Revoking the grants that auth.acls no longer has, if any:'
    printf '%s\n' "$grants" | sluice acl declare --allow-empty --yes || status=1
else
    echo 'No grant is revoked until every entry of auth.acls is accepted.'
fi
{{- end }}
{{- range .Values.topics }}
sluice topic create --if-missing
  {{- /* More replicas than nodes are refused at once. */}}
  {{- if le (int .replicas) (int $.Values.replicas) }} --wait 10m{{ end }}
  {{- with .partitions }} -p {{ int . }}{{ end }}
  {{- with .replicas }} -r {{ int . }}{{ end }}
  {{- range $key, $value := .config }} -c {{ include "sluice.word" (include "sluice.lines" (dict $key $value) | trim) }}{{ end }}
  {{- print " -- " (include "sluice.word" .name) }} || status=1
{{- end }}
{{- /* A user that has moved to auth.users needs its stored password until the nodes have restarted. */}}
{{- if .Values.auth.secretName }}
sluice user declare --allow-empty --yes
  {{- range prepend (.Values.auth.users | default list) .Values.auth.admin }} --keep {{ include "sluice.word" . }}{{ end }} --
  {{- range .Values.auth.storedUsers }} {{ include "sluice.word" . }}{{ end }} || status=1
{{- end }}
{{- /* Last, so that a new user finds its topics and denials in place. */}}
{{- range .Values.auth.storedUsers }}
sluice user set {{ include "sluice.word" . }} </etc/sluice-users/{{ include "sluice.word" . }} || status=1
{{- end }}
exit $status
{{- end }}

{{- define "sluice.declaring" -}}
metadata:
  labels: # not the nodes', or Services would select it
    app.kubernetes.io/name: sluice-declare
    app.kubernetes.io/instance: {{ .Release.Name | quote }}
spec:
  {{- include "sluice.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: declare
      {{- include "sluice.container" . | nindent 6 }}
      env:
        - {name: XDG_CONFIG_HOME, value: /etc}
      command: [sh, -uc, {{ include "sluice.declared" . | toJson }}]
      resources:
        requests: {cpu: 100m, memory: 128Mi}
        limits: {memory: 128Mi}
      volumeMounts: {{- include "sluice.mounts" . | nindent 8 }}
  volumes: {{- include "sluice.volumes" . | nindent 4 }}
{{- end }}

{{- /* Also without auth.acls, whose last entry may just have been removed. */}}
{{- if or .Values.topics .Values.auth.secretName }}
{{- $pod := include "sluice.declaring" . }}
# Not a hook, whose failure would fail the release and may roll the nodes back. A Job cannot change, so each has a new name.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "sluice.name" . }}-declare-{{ print .Release.Revision $pod | sha256sum | trunc 8 }}
  labels:
    {{- include "sluice.labels" . | nindent 4 }}
    app.kubernetes.io/component: declare
spec:
  backoffLimit: 2
  template: {{- $pod | nindent 4 }}
{{- end }}
