{{/* The cluster's name, with which the names of all its objects start. */}}
{{- define "metastore.fullname" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* The instance is the cluster, because a parent chart's release can have several. */}}
{{- define "metastore.selector" -}}
app.kubernetes.io/name: metastore
app.kubernetes.io/instance: {{ include "metastore.fullname" . | quote }}
{{- end }}

{{- define "metastore.labels" -}}
{{ include "metastore.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* An object's metadata. Takes the root context and a suffix for the cluster's name. */}}
{{- define "metastore.metadata" -}}
{{- $root := first . -}}
name: {{ print (include "metastore.fullname" $root) (last .) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "metastore.labels" $root | nindent 2 }}
{{- end }}

{{/* The host name of the Service for clients. */}}
{{- define "metastore.host" -}}
{{ include "metastore.fullname" . }}.{{ .Release.Namespace }}.svc
{{- end }}

{{/* The domain of the pods' host names. */}}
{{- define "metastore.domain" -}}
{{ include "metastore.fullname" . }}-members.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "metastore.initialCluster" -}}
{{- range $ordinal := until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" (include "metastore.fullname" $) $ordinal }}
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

{{/* These defaults are not in values.yaml, because `helm upgrade --reuse-values` keeps an earlier chart's values.yaml. */}}
{{- define "metastore.defaultSecurityContexts" -}}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Takes the root context and the name of a value. Each of its fields replaces the default, and null or "" removes it. */}}
{{- define "metastore.securityContext" -}}
{{- $context := get (include "metastore.defaultSecurityContexts" . | fromYaml) (last .) }}
{{- range $field, $value := get (first .).Values (last .) | default dict }}
  {{- if has (toJson $value) (list "null" `""`) }}
    {{- $context = unset $context $field }}
  {{- else }}
    {{- $context = set $context $field $value }}
  {{- end }}
{{- end }}
{{- toJson $context }}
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
{{- /* An image before 0.11.0 does not have these defaults. */}}
- --backup-continuous=true
- --restore-if-empty=true
{{- end }}
{{- if .Values.backup.keySecretName }}
- --backup-key-file=/backup-key/backup.key
{{- end }}
{{- end }}

{{/* Kills a hung member 30 s after SIGTERM, since probes no longer run in a deleted pod. The 100 years stand for no limit. */}}
{{- define "metastore.command" -}}
timeout --foreground --kill-after=30s 36500d metastore
{{- end }}

{{/*
The preStop hook, which delays a member's stop while the quorum needs it. It is no subcommand, so that it
also works with an earlier image. deploy/kubernetes.yaml has a copy of the script.
*/}}
{{- define "metastore.preStopCommand" -}}
- node
- --input-type=module
- --eval
- |
  const fs = process.getBuiltinModule('fs')
  const urls = process.argv.slice(1)
  const own = urls.findIndex((url) => url.includes(`//${process.env.POD_NAME}.`))
  const quorum = Math.floor(urls.length / 2) + 1
  const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))
  const isReady = (url) =>
    fetch(url, { signal: AbortSignal.timeout(3000) }).then(({ ok }) => ok, () => false)
  const note = 'Not stopping yet: the quorum needs this member. Repair or delete the pod that is not ready. To stop anyway, run "touch /tmp/stop" in this pod.\n'
  // Held pods take turns by the clock, so that each sees whether another has stopped.
  // They poll every 4 s, and every other poll is one pod's turn.
  const pollMs = 4000
  let isHeld = false
  let last
  while (!fs.existsSync('/tmp/stop')) {
    const now = Date.now()
    const ready = await Promise.all(urls.map(isReady))
    const others = ready.filter((yes, at) => yes && at !== own).length
    const role = others >= quorum ? 'spare' : ready[own] && others > 0 ? 'needed' : 'useless'
    if (role !== last?.role) last = { role, since: now }
    if (role === 'needed') {
      if (!isHeld) await fs.promises.appendFile('/proc/1/fd/2', note).catch(() => {})
      isHeld = true
    } else if (isHeld) {
      const isTurn = Math.round(now / pollMs) % (2 * urls.length) === 2 * own
      // A member that returns may be cached under its old address for another 30 s.
      if (now - last.since > 30000 && (isTurn || role === 'useless')) break
    } else if (role === 'spare') {
      // Pods that are deleted together must all see the cluster before the first one stops.
      await sleep(5000)
      break
    } else if (Date.now() - last.since >= 5000) {
      break
    }
    await sleep(isHeld ? pollMs - (Date.now() % pollMs) : 1000)
  }
{{- range until (int .Values.replicas) }}
- http://{{ include "metastore.fullname" $ }}-{{ . }}.{{ include "metastore.domain" $ }}:2381/readyz
{{- end }}
{{- end }}
