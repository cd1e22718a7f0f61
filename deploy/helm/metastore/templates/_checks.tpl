{{/* Mistakes that values.schema.json cannot express, or cannot explain. */}}
{{- define "metastore.checkValues" }}
  {{- if eq (toString .Values.enabled) "false" }}
    {{- fail (printf "enabled is false, but only a parent chart can leave this one out: add `condition: %s.enabled` to its dependency" .Chart.Name) }}
  {{- end }}
  {{- $name := include "metastore.fullname" . }}
  {{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) }}
    {{- fail (printf "invalid %s %q: use at most 52 lowercase letters, digits and inner dashes, starting with a letter" (empty .Values.fullnameOverride | ternary "release name" "fullnameOverride") $name) }}
  {{- end }}
  {{- if not .Values.image }}
    {{- fail "image is required: build deploy/Dockerfile, push it to your registry, and set image to its name and tag" }}
  {{- end }}
  {{- if not (regexMatch "^(0|([0-9]+[hms])+)$" (toString .Values.historyRetention)) }}
    {{- fail (printf "invalid historyRetention \"%v\": use hours or minutes, such as 168h for seven days, or 0 to keep all history" .Values.historyRetention) }}
  {{- end }}
  {{- if and .Values.tls.extraHosts (not .Values.tls.certManager) }}
    {{- fail "tls.extraHosts needs tls.certManager: without it, pass the names with --san when you create the certificates (see `metastore init --help`)" }}
  {{- end }}
  {{- with .Values.backup }}
    {{- if and .url .claimName }}
      {{- fail "backup.url and backup.claimName are both set: choose one" }}
    {{- end }}
    {{- if and .url (not (regexMatch "^s3://[^/]" .url)) }}
      {{- fail "backup.url must be s3://bucket/prefix: for a directory, set backup.claimName instead" }}
    {{- end }}
    {{- if and .keySecretName (not (or .url .claimName)) }}
      {{- fail "backup.keySecretName is set without a backup: set backup.url or backup.claimName" }}
    {{- end }}
    {{- if and .keySecretName .plaintext }}
      {{- fail "backup.keySecretName and backup.plaintext are both set: choose one" }}
    {{- end }}
    {{- $hasOwnKey := regexMatch "(^| )--backup-key-file[= ]" (join " " $.Values.extraArgs) }}
    {{- if and (or .url .claimName) (not (or .keySecretName .plaintext $hasOwnKey)) }}
      {{- fail "the backup has no key. To keep an existing release's backup as it is, unencrypted, set backup.plaintext=true. For a new backup, set backup.keySecretName: see Install in docs/operations/kubernetes.md" }}
    {{- end }}
    {{- if and .secretName (not .url) }}
      {{- fail "backup.secretName is set without backup.url: set it to s3://bucket/prefix" }}
    {{- end }}
  {{- end }}
  {{- $own := include "metastore.args" . | fromYamlArray }}
  {{- range .Values.extraArgs }}
    {{- $flag := first (splitList "=" .) }}
    {{- if eq $flag "--config-file" }}
      {{- fail "extraArgs has --config-file, which would replace all of the chart's flags: pass the settings as flags" }}
    {{- end }}
    {{- if eq $flag "--backup-directory" }}
      {{- fail "extraArgs has --backup-directory: set backup.url or backup.claimName instead" }}
    {{- end }}
    {{- if has $flag (list "--force-new-cluster" "--replace" "--confirm-first-start") }}
      {{- fail (printf "extraArgs has %s, which is for one start of one member, but would apply to all: see Recover in docs/operations/kubernetes.md" $flag) }}
    {{- end }}
    {{- range $own }}
      {{- if eq $flag (first (splitList "=" .)) }}
        {{- fail (printf "extraArgs has %s, which the chart sets: remove it, and see values.yaml" $flag) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- include "metastore.checkPod" . }}
{{- end }}

{{/* Additions to the pod must not take it out of its selectors, or hide its data, certificates or backup. */}}
{{- define "metastore.checkPod" }}
  {{- range $label, $_ := include "metastore.labels" . | fromYaml }}
    {{- if hasKey ($.Values.podLabels | default dict) $label }}
      {{- fail (printf "podLabels has %s, which the chart sets: remove it" $label) }}
    {{- end }}
  {{- end }}
  {{- /* Each of the chart's volumes is mounted at /NAME. */}}
  {{- $own := list "data" "tmp" "tls" "backup" "backup-key" }}
  {{- $extra := list }}
  {{- range .Values.extraVolumes }}
    {{- if has .name (concat $own $extra) }}
      {{- fail (printf "extraVolumes has the name %q, which is taken: choose another" .name) }}
    {{- end }}
    {{- $extra = append $extra .name }}
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
    {{- if not (has .name $extra) }}
      {{- fail (printf "extraVolumeMounts has the unknown volume %q: add it to extraVolumes" .name) }}
    {{- end }}
    {{- $top := index (clean .mountPath | splitList "/") 1 }}
    {{- if has $top $own }}
      {{- fail (printf "extraVolumeMounts has %q, which could hide the member's own files: choose a path outside /%s" .mountPath $top) }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Compares the values with the namespace. Under `helm template`, every lookup is empty, even that of a list. */}}
{{- define "metastore.checkNamespace" }}
  {{- if lookup "v1" "Service" .Release.Namespace "" }}
    {{- include "metastore.checkName" . }}
    {{- include "metastore.checkMembers" . }}
    {{- include "metastore.checkInstalled" . }}
    {{- if not .Values.tls.certManager }}{{ include "metastore.checkCertificates" . }}{{ end }}
    {{- include "metastore.checkBackup" . }}
  {{- end }}
{{- end }}

{{/* Under a new name, Helm would delete the members and start others on empty volumes. */}}
{{- define "metastore.checkName" }}
  {{- $name := include "metastore.fullname" . }}
  {{- if and .Release.IsUpgrade (not (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) }}
    {{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
      {{- $annotations := .metadata.annotations | default dict }}
      {{- $isInRelease := eq (get $annotations "meta.helm.sh/release-name") $.Release.Name }}
      {{- /* Version 0.1.0 of the chart did not record its path. */}}
      {{- $isOwn := has (get $annotations "metastore/chart") (list "" (dir $.Template.BasePath)) }}
      {{- if and $isInRelease $isOwn (hasKey $annotations "metastore/storage") }}
        {{- fail (printf "cluster %s cannot be renamed to %s, which would start on empty volumes: set fullnameOverride to %s. To add a second cluster, upgrade without it first" .metadata.name $name .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{/* Volumes outlive `helm uninstall`, and with them the membership. */}}
{{- define "metastore.checkMembers" }}
  {{- $records := (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items | default list }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "metastore.fullname" .) }}
    {{- $records = concat $records (.spec.volumeClaimTemplates | default list) }}
  {{- end }}
  {{- range $records }}
    {{- $members := dig "metadata" "annotations" "metastore/members" "" . }}
    {{- $isOwn := regexMatch (printf "^data(-%s-[0-9]+)?$" (include "metastore.fullname" $)) .metadata.name }}
    {{- if and $isOwn $members (ne $members (toString $.Values.replicas)) }}
      {{- fail (printf "replicas is %v, but this cluster has %s members, and Helm cannot change its membership: set replicas to %s, or see Resize in docs/operations/kubernetes.md" $.Values.replicas $members $members) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "metastore.checkInstalled" }}
  {{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "metastore.fullname" .) }}
  {{- with dig "metadata" "annotations" "metastore/certificates" "" $installed }}
    {{- if ne . (include "metastore.certificateSource" $) }}
      {{- fail (printf "tls.certManager has changed, and a restarted member would not trust the others, whose certificates are from %s: change it back, or run `helm uninstall`, which keeps the volumes, and install again" .) }}
    {{- end }}
    {{- $storage := dig "metadata" "annotations" "metastore/storage" "" $installed }}
    {{- if ne $storage (include "metastore.storage" $) }}
      {{- fail (printf "storage has changed, which Kubernetes does not allow for a StatefulSet: change it back to %s, or see Resize in docs/operations/kubernetes.md" $storage) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "metastore.checkCertificates" }}
  {{- $name := print (include "metastore.fullname" .) "-tls" }}
  {{- $domain := include "metastore.domain" . }}
  {{- $remedy := printf "run `metastore init members=%s --san '*.%s'` and `kubectl create secret generic %s --namespace %s --from-file=members --from-file=admin/root.crt --from-file=admin/root.key`" (include "metastore.host" .) $domain $name .Release.Namespace }}
  {{- $secret := lookup "v1" "Secret" .Release.Namespace $name }}
  {{- if not $secret }}
    {{- fail (printf "Secret %s does not exist: set tls.certManager=true, or %s" $name $remedy) }}
  {{- end }}
  {{- $files := $secret.data | default dict }}
  {{- if or (hasKey $files "ca.key") (hasKey $files "peer-ca.key") }}
    {{- fail (printf "Secret %s holds a CA key, which must stay in admin/: delete the Secret, then %s" $name $remedy) }}
  {{- end }}
  {{- range list "ca.crt" "server.crt" "server.key" "peer-ca.crt" "peer.crt" "peer.key" "root.crt" "root.key" }}
    {{- if not (get $files .) }}
      {{- fail (printf "Secret %s has no %s: delete the Secret, then %s" $name . $remedy) }}
    {{- end }}
  {{- end }}
  {{- range list "server.crt" "peer.crt" }}
    {{- /* Helm has no X.509 parser, but DER holds host names as plain text. */}}
    {{- $pem := get $files . | b64dec | regexFind "-----BEGIN CERTIFICATE-----[^-]*" }}
    {{- $der := regexReplaceAll "-----BEGIN CERTIFICATE-----|\\s" $pem "" | b64dec }}
    {{- if not (contains (print "." $domain) $der) }}
      {{- fail (printf "%s in Secret %s is not valid for *.%s: delete the Secret, then %s" . $name $domain $remedy) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- define "metastore.checkBackup" }}
  {{- with .Values.backup.secretName }}
    {{- if not (lookup "v1" "Secret" $.Release.Namespace .) }}
      {{- fail (printf "backup.secretName: Secret %s does not exist in namespace %s: create it first" . $.Release.Namespace) }}
    {{- end }}
  {{- end }}
  {{- with .Values.backup.keySecretName }}
    {{- if not (dig "data" "backup.key" "" (lookup "v1" "Secret" $.Release.Namespace .)) }}
      {{- fail (printf "backup.keySecretName: namespace %s has no Secret %s with a backup.key: create it first, with --from-file=backup.key" $.Release.Namespace .) }}
    {{- end }}
  {{- end }}
  {{- with .Values.backup.claimName }}
    {{- $claim := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace . }}
    {{- if not $claim }}
      {{- fail (printf "backup.claimName: PersistentVolumeClaim %s does not exist in namespace %s: create it first" . $.Release.Namespace) }}
    {{- end }}
    {{- if and (gt (int $.Values.replicas) 1) (not (has "ReadWriteMany" $claim.spec.accessModes)) }}
      {{- fail (printf "backup.claimName: PersistentVolumeClaim %s is not ReadWriteMany, so the members cannot share it: use another claim, or backup.url" .) }}
    {{- end }}
  {{- end }}
{{- end }}
