{{- define "metastore.selector" -}}
app.kubernetes.io/name: metastore
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "metastore.labels" -}}
{{ include "metastore.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* An object's metadata. Takes the root context and a suffix for the release name. */}}
{{- define "metastore.metadata" -}}
{{- $root := first . -}}
name: {{ print $root.Release.Name (last .) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "metastore.labels" $root | nindent 2 }}
{{- end }}

{{/* The host name of the Service for clients. */}}
{{- define "metastore.host" -}}
{{ .Release.Name }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The domain of the pods' host names. */}}
{{- define "metastore.domain" -}}
{{ .Release.Name }}-members.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "metastore.initialCluster" -}}
{{- range $ordinal := until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" $.Release.Name $ordinal }}
{{- if $ordinal }},{{ end }}{{ $pod }}=https://{{ $pod }}.{{ include "metastore.domain" $ }}:2380
{{- end }}
{{- end }}

{{/* Empty if there is no backup. */}}
{{- define "metastore.backupDirectory" -}}
{{ if .Values.backup.claimName }}/backup{{ else }}{{ .Values.backup.url }}{{ end }}
{{- end }}

{{- define "metastore.certificateSource" -}}
{{ ternary "cert-manager" "init" .Values.tls.certManager }}
{{- end }}

{{- define "metastore.storage" -}}
size={{ .Values.storage.size }} className={{ .Values.storage.className }}
{{- end }}

{{/* The server's flags, as a YAML list. */}}
{{- define "metastore.args" -}}
- --name=$(POD_NAME)
- --data-dir=/data/metastore
- --listen-client-urls=https://0.0.0.0:2379
- --listen-peer-urls=https://0.0.0.0:2380
- --listen-metrics-urls=http://0.0.0.0:2381
- --advertise-client-urls=https://$(POD_NAME).{{ include "metastore.domain" . }}:2379
- --initial-advertise-peer-urls=https://$(POD_NAME).{{ include "metastore.domain" . }}:2380
- --initial-cluster={{ include "metastore.initialCluster" . }}
- --trusted-ca-file=/tls/ca.crt
- --cert-file=/tls/server.crt
- --key-file=/tls/server.key
- --peer-trusted-ca-file=/tls/peer-ca.crt
- --peer-cert-file=/tls/peer.crt
- --peer-key-file=/tls/peer.key
- --initial-auth=true
- --auto-compaction-retention={{ .Values.historyRetention }}
- --auto-replace=true
{{- /* A pod never starts before its volume is mounted, so a short wait is enough. */}}
- --auto-replace-after=5s
{{- with include "metastore.backupDirectory" . }}
- {{ print "--backup-directory=" . | quote }}
- --backup-continuous=true
- --restore-if-empty=true
{{- end }}
{{- end }}
