{{- if .Values.tls.certManager }}
{{- $host := include "metastore.host" . }}
{{- $pods := print "*." (include "metastore.domain" .) }}
{{- $serverNames := concat (list $host (print $host ".cluster.local") (trimSuffix ".svc" $host) .Release.Name $pods (print $pods ".cluster.local") "localhost") .Values.tls.extraHosts | uniq }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "metastore.metadata" (list . "-self-signed") | nindent 2 }}
spec:
  selfSigned: {}
{{- /* Two CAs, so that a client certificate cannot act as a peer. */}}
{{- range list "-client-ca" "-peer-ca" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "metastore.metadata" (list $ .) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $.Release.Name }}{{ . }}
  secretName: {{ $.Release.Name }}{{ . }}
  duration: 87600h
  # A renewed CA keeps its key, so the certificates that it has signed stay valid.
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Never }
  issuerRef: { kind: Issuer, name: {{ $.Release.Name }}-self-signed }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "metastore.metadata" (list $ .) | nindent 2 }}
spec:
  ca: { secretName: {{ $.Release.Name }}{{ . }} }
{{- end }}
{{- range list "server" "peer" "root" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "metastore.metadata" (list $ (print "-" .)) | nindent 2 }}
spec:
  secretName: {{ $.Release.Name }}-{{ . }}-tls
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  issuerRef: { kind: Issuer, name: {{ $.Release.Name }}-{{ ternary "peer" "client" (eq . "peer") }}-ca }
  {{- if eq . "server" }}
  commonName: {{ $.Release.Name }}-server
  dnsNames: {{ toJson $serverNames }}
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth]
  {{- else if eq . "peer" }}
  commonName: {{ $.Release.Name }}-peer
  dnsNames: [{{ quote $pods }}]
  usages: [digital signature, server auth, client auth]
  {{- else }}
  commonName: root
  usages: [digital signature, client auth]
  {{- end }}
{{- end }}
{{- end }}
