{{/* Holds the member back, so that `metastore recover` can use its volume. A member that exits waits again. */}}
{{- define "metastore.recoveryCommand" -}}
- sh
- -c
- |
  trap 'exit 0' TERM
  echo 'Recovery mode. In this pod, run "metastore recover", and then "touch start" to start the member.'
  until rm start 2>/dev/null; do sleep 1; done
  exec {{ include "metastore.command" . }} "$@"
- sh
{{- end }}

{{/* The server's flags as variables, which commands under `kubectl exec` inherit. */}}
{{- define "metastore.recoveryEnv" -}}
{{- $variables := dict }}
{{- range concat (include "metastore.args" . | fromYamlArray) .Values.extraArgs }}
  {{- $flag := splitn "=" 2 (trimPrefix "--" .) }}
  {{- $name := print "ETCD_" ($flag._0 | upper | replace "-" "_") }}
  {{- $variables = set $variables $name (ternary $flag._1 "true" (contains "=" .)) }}
{{- end }}
{{- range $name, $value := $variables }}
- { name: {{ $name }}, value: {{ toJson $value }} }
{{- end }}
{{- end }}
