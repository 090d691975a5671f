{{/* The settings that all nodes share. They do not depend on `replicas` beyond the controllers, so adding a broker restarts none. */}}
{{- define "sluice.properties" -}}
{{- $v := .Values }}
{{- $name := include "sluice.name" . }}
{{- $copies := min $v.replicas 3 }}
{{- $inSync := min $v.replicas 2 }}
{{- $voters := list }}
{{- range until (int (include "sluice.controllers" .)) }}
  {{- $voters = append $voters (printf "%d@%s-%d.%s:9093" . $name . (include "sluice.domain" $)) }}
{{- end }}
{{- $nodes := ternary "SSL" "PLAINTEXT" (not (empty $v.tls.secretName)) }}
{{- $clients := ternary "SASL_SSL" $nodes (not (empty $v.auth.secretName)) }}
{{- /* The derived id has the form of Kafka's: 16 bytes in base64. One node is a cluster too, or no other could join it before it
       restarts, and a StatefulSet restarts it only after the new pods are ready. The subdirectory avoids lost+found. */}}
{{- $c := dict
    "sluice.cluster.id" ($v.clusterId | default (printf "%s/%s" .Release.Namespace $name | sha256sum | trunc 21 | printf "%sA"))
    "sluice.cluster.enable" true
    "controller.quorum.voters" (join "," $voters)
    "controller.listener.names" "CONTROLLER"
    "inter.broker.listener.name" "INTERNAL"
    "listener.security.protocol.map" (printf "CLIENT:%s,EXTERNAL:%s,INTERNAL:%s,CONTROLLER:%s" $clients $clients $nodes $nodes)
    "log.dirs" "/var/lib/kafka/data/log"
    "default.replication.factor" $copies
    "offsets.topic.replication.factor" $copies
    "transaction.state.log.replication.factor" $copies
    "share.coordinator.state.topic.replication.factor" $copies
    "min.insync.replicas" $inSync
    "transaction.state.log.min.isr" $inSync
    "share.coordinator.state.topic.min.isr" $inSync
    "sluice.topic.delete.delay.ms" 21600000
    "config.providers" "env,dir,file"
    "sluice.metrics.listener" ":9308"
    "sluice.reactors" "${env:CPU_REQUEST}"
    "sluice.pin.cores" false }}
{{- if $v.tls.secretName }}
  {{- $c = mergeOverwrite $c (dict
      "ssl.keystore.type" "PEM"
      "ssl.keystore.key" "${dir:/etc/sluice-tls:tls.key}"
      "ssl.keystore.certificate.chain" "${dir:/etc/sluice-tls:tls.crt}"
      "ssl.truststore.type" "PEM"
      "ssl.truststore.location" "/etc/sluice-tls/ca.crt"
      "ssl.principal.mapping.rules" "RULE:^CN=([^,]+).*$/$1/,DEFAULT"
      "listener.name.internal.ssl.client.auth" "required"
      "listener.name.controller.ssl.client.auth" "required") }}
{{- end }}
{{- if $v.auth.secretName }}
  {{- $users := list }}
  {{- range prepend $v.auth.users $v.auth.admin | uniq }}
    {{- $users = append $users (printf "%s=\"${dir:/etc/sluice-users:%s}\"" . .) }}
  {{- end }}
  {{- $c = mergeOverwrite $c (dict
      "sasl.enabled.mechanisms" "SCRAM-SHA-512"
      "sluice.users" (join " " $users)
      "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer") }}
{{- end }}
{{- if $v.console.enabled }}
  {{- $service := printf "%s-console.%s" $name .Release.Namespace }}
  {{- $hosts := list (printf "%s-console" $name) $service (printf "%s.svc" $service) (printf "%s.svc.%s" $service $v.clusterDomain) }}
  {{- $_ := set $c "sluice.console.hosts" (append (concat $hosts $v.console.hosts) $v.console.ingress.host | compact | join ",") }}
  {{- $_ := set $c "sluice.console.anonymous" $v.console.anonymous }}
  {{- if and $v.console.ingress.host $v.console.ingress.tlsSecretName }}
    {{- $_ := set $c "sluice.console.plaintext.passwords" true }}
  {{- end }}
{{- end }}
{{- if ($v.registry).enabled }}
  {{- $_ := set $c "sluice.registry.listener" ":8081" }}
  {{- $_ := set $c "sluice.registry.ssl.enable" (not (empty $v.tls.secretName)) }}
{{- end }}
{{- range $key, $value := $v.config }}
  {{- $_ := set $c $key $value }}
{{- end }}
{{- if $v.auth.secretName }}
  {{- $own := list (printf "User:%s" $v.tls.commonName) (printf "User:%s" $v.auth.admin) }}
  {{- $_ := set $c "super.users" (append $own (get $c "super.users") | compact | join ";") }}
{{- end }}
{{- include "sluice.lines" $c }}
{{- end }}

{{/* A dict as the lines of a properties file. */}}
{{- define "sluice.lines" -}}
{{- range $key, $value := . }}
{{- /* Helm reads every number as a float. It would print 604800000 as 6.048e+08, and rounds the ends of a long's range outwards. */}}
{{- if regexMatch "^-?9223372036854776000$" (toJson $value) }}
  {{- $value = ternary "-9223372036854775808" "9223372036854775807" (hasPrefix "-" (toJson $value)) }}
{{- end }}
{{ $key }}={{ if kindIs "string" $value }}{{ $value | replace "\\" "\\\\" | replace "\n" "\\n" }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end }}

{{/* The profile of the `sluice` command in the pods. */}}
{{- define "sluice.profile" -}}
{{- $servers := list }}
{{- range until (int (include "sluice.controllers" .)) }}
  {{- $servers = append $servers (printf "%s-%d.%s:9092" (include "sluice.name" $) . (include "sluice.domain" $)) }}
{{- end -}}
profile=local
local.bootstrap.servers={{ join "," $servers }}
{{- if .Values.tls.secretName }}
local.security.protocol={{ if .Values.auth.secretName }}SASL_{{ end }}SSL
local.ssl.truststore.location=/etc/sluice-tls/ca.crt
{{- end }}
{{- if .Values.auth.secretName }}
local.config.providers=dir
local.sasl.mechanism=SCRAM-SHA-512
local.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
    username="{{ .Values.auth.admin }}" password="${dir:/etc/sluice-users:{{ .Values.auth.admin }}}";
{{- end }}
{{- end }}

{{/* What differs from pod to pod. The lists are files of their own, so that a longer one restarts no pod. */}}
{{- define "sluice.start" -}}
{{- $v := .Values -}}
set -eu
id=${POD_NAME##*-} host=$POD_NAME.{{ include "sluice.domain" . }}
entry() { sed -n "$((id + 1))p" "/etc/sluice/$1"; }
roles=broker listeners=CLIENT://:9092,INTERNAL://:9091 advertised=CLIENT://$host:9092,INTERNAL://$host:9091
if [ "$id" -lt {{ include "sluice.controllers" . }} ]; then
    roles=broker,controller listeners=$listeners,CONTROLLER://:9093
fi
{{- if $v.external.enabled }}
listeners=$listeners,EXTERNAL://:9094
outside={{ if $v.external.hosts }}$(entry hosts){{ else }}$HOST_IP{{ end }}
case $outside in *:*) outside=[$outside] ;; esac
{{- if eq $v.external.type "NodePort" }}
advertised=$advertised,EXTERNAL://$outside:$(({{ int $v.external.firstNodePort }} + id))
{{- else }}
advertised=$advertised,EXTERNAL://$outside:{{ int $v.external.port }}
{{- end }}
{{- end }}
set -- --set "node.id=$id" --set "process.roles=$roles" --set "listeners=$listeners" --set "advertised.listeners=$advertised"
rack={{ if $v.racks }}$(entry racks){{ else }}$ZONE{{ end }}
[ -z "$rack" ] || set -- "$@" --set "broker.rack=$rack"
{{- if $v.console.enabled }}
[ "$id" != 0 ] || set -- "$@" --set sluice.console.listener=:8080
{{- end }}
exec sluiced --config /etc/sluice/server.properties "$@"
{{- end }}
