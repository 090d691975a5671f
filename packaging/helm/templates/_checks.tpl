{{/* What values.schema.json cannot say, or not with the remedy. */}}
{{- define "sluice.checks" -}}
{{- $v := .Values }}
{{- $replicas := int $v.replicas }}
{{- $name := include "sluice.name" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,43}[a-z0-9])?$" $name) }}
  {{- fail (printf "the name %s must begin with a letter and have at most 45 letters, digits and dashes: set name" $name) }}
{{- end }}
{{- if eq $replicas 2 }}
  {{- fail "replicas=2: a quorum of two stops when either node does; use 1, or 3 and more" }}
{{- end }}
{{- if and $v.auth.secretName (not $v.tls.secretName) }}
  {{- fail "auth.secretName needs tls.secretName: the nodes authenticate to each other with certificates" }}
{{- end }}
{{- if and $v.auth.users (not $v.auth.secretName) }}
  {{- fail "auth.users needs auth.secretName: without it no client is asked for a password" }}
{{- end }}
{{- if and $v.auth.acls (not $v.auth.secretName) }}
  {{- fail "auth.acls needs auth.secretName: without it ACLs are off" }}
{{- end }}
{{- if has $v.tls.commonName $v.auth.users }}
  {{- fail (printf "the user %s would be a super user, since that is tls.commonName: rename either" $v.tls.commonName) }}
{{- end }}
{{- range $v.auth.storedUsers }}
  {{- if not $v.auth.secretName }}
    {{- fail "auth.storedUsers needs auth.secretName, which holds their passwords" }}
  {{- end }}
  {{- if or (has . $v.auth.users) (eq . $v.auth.admin $v.tls.commonName) }}
    {{- fail (printf "auth.storedUsers: remove %s, which is also in auth.users, auth.admin or tls.commonName" .) }}
  {{- end }}
{{- end }}
{{- if and ($v.serviceAccount).annotations (not ($v.serviceAccount).create) }}
  {{- fail "serviceAccount.annotations needs serviceAccount.create=true: the chart does not change an existing account" }}
{{- end }}
{{- if and $v.racks (lt (len $v.racks) $replicas) }}
  {{- fail (printf "racks must have an entry for each of the %d pods" $replicas) }}
{{- end }}
{{- if $v.external.enabled }}
  {{- if not (or $v.auth.secretName $v.external.withoutPasswords) }}
    {{- fail "external.enabled would let anybody in: set auth.secretName, or external.withoutPasswords=true" }}
  {{- end }}
  {{- if and (or $v.external.hosts (eq $v.external.type "LoadBalancer")) (lt (len $v.external.hosts) $replicas) }}
    {{- fail (printf "external.hosts must have an entry for each of the %d pods" $replicas) }}
  {{- end }}
{{- end }}
{{- range list "node.id" "broker.id" "broker.rack" "process.roles" "listeners" "advertised.listeners" "log.dirs"
    "controller.quorum.voters" "sluice.cluster.id" "sluice.metrics.listener" "sluice.console.listener" }}
  {{- if hasKey $v.config . }}
    {{- fail (printf "config: the chart sets %s; see values.yaml for what you can change" .) }}
  {{- end }}
{{- end }}
{{- range $key, $_ := $v.config }}
  {{- if regexMatch "^(sluice|listener\\.name)\\.metrics\\.ssl\\.(enable|client\\.auth)$" $key }}
    {{- fail (printf "config: %s would lock the probes out of the metrics port" $key) }}
  {{- end }}
{{- end }}
{{- if ($v.mirror).enabled }}
  {{- $source := $v.mirror.config | default dict }}
  {{- range list "bootstrap.servers" "topics" }}
    {{- if not (get $source .) }}
      {{- fail (printf "mirror.config needs %s" .) }}
    {{- end }}
  {{- end }}
  {{- range $key, $value := $source }}
    {{- $secret := or (regexMatch "(password|secret|passphrase|\\.key|\\.key\\.pem)$" $key) (regexMatch "(?i)(password|secret) *=" (toString $value)) }}
    {{- if and $secret (not (contains "${" (toString $value))) }}
      {{- fail (printf "mirror.config: %s would be in a ConfigMap; put it into the Secret mirror.secretName, and write ${dir:/etc/sluice-source:KEY}" $key) }}
    {{- end }}
    {{- if and (contains "/etc/sluice-source" (toString $value)) (not $v.mirror.secretName) }}
      {{- fail (printf "mirror.config: %s needs mirror.secretName" $key) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* `helm template` has no cluster to look at, and so skips these. */}}
{{- $running := dig "metadata" "annotations" dict (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- $voters := int (get $running "sluice/controllers") }}
{{- if lt (int (include "sluice.controllers" .)) $voters }}
  {{- fail (printf "%d nodes are voters of the KRaft quorum: replicas and controllers must stay at least %d" $voters $voters) }}
{{- end }}
{{- if and $voters (ne (get $running "sluice/tls") (toString (not (empty $v.tls.secretName)))) (gt $voters 1) }}
  {{- fail "nodes with and without TLS cannot reach each other: uninstall the release, which keeps its volumes, and install it again" }}
{{- end }}
{{- end }}
