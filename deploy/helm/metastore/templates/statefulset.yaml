{{- include "metastore.checkValues" . }}
{{- include "metastore.checkNamespace" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "metastore.metadata" (list . "") | nindent 2 }}
  annotations:
    metastore/chart: {{ dir .Template.BasePath | quote }}
    metastore/certificates: {{ include "metastore.certificateSource" . }}
    metastore/storage: {{ include "metastore.storage" . | quote }}
spec:
  serviceName: {{ include "metastore.fullname" . }}-members
  replicas: {{ .Values.replicas }}
  # No member starts serving without the others. Updates still restart one at a time.
  podManagementPolicy: Parallel
  {{- if .Values.recovery }}
  # A rolling update would stop a survivor, and then wait forever for its pod to become ready.
  updateStrategy: { type: OnDelete }
  {{- else }}
  # The default, spelled out: recovery mode must remove rollingUpdate, and server-side apply removes only what it has set.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  {{- end }}
  selector:
    matchLabels:
      {{- include "metastore.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "metastore.labels" . | nindent 8 }}
        {{- range $name, $value := .Values.podLabels }}
        {{ toJson $name }}: {{ toJson $value }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      # A service named etcd would otherwise set ETCD_* variables.
      enableServiceLinks: false
      {{- if gt (int .Values.replicas) 1 }}
      # The longest that the preStop hook can keep a member running. docs/operations/kubernetes.md explains the value.
      terminationGracePeriodSeconds: 600
      {{- end }}
      {{- range list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- if get $.Values . }}
      {{ . }}: {{ get $.Values . | toJson }}
      {{- end }}
      {{- end }}
      securityContext: {{ include "metastore.securityContext" (list . "podSecurityContext") }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels:
                    {{- include "metastore.selector" $ | nindent 20 }}
            {{- end }}
      containers:
        - name: metastore
          image: {{ .Values.image | quote }}
          {{- if .Values.recovery }}
          command:
            {{- include "metastore.recoveryCommand" . | nindent 12 }}
          {{- else }}
          command: {{ include "metastore.command" . | splitList " " | toJson }}
          {{- end }}
          args:
            {{- concat (include "metastore.args" . | fromYamlArray) .Values.extraArgs | toYaml | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # For commands under `kubectl exec`.
            - { name: ETCDCTL_ENDPOINTS, value: 'https://$(POD_NAME).{{ include "metastore.domain" . }}:2379' }
            - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /tls/root.crt }
            - { name: ETCDCTL_KEY, value: /tls/root.key }
            {{- if .Values.backup.keySecretName }}
            - { name: METASTORE_BACKUP_KEY_FILE, value: /backup-key/backup.key }
            {{- end }}
            {{- if .Values.recovery }}
            {{- include "metastore.recoveryEnv" . | trim | nindent 12 }}
            {{- end }}
          {{- with .Values.backup.secretName }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          workingDir: /tmp
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          {{- if gt (int .Values.replicas) 1 }}
          # An update deletes the highest outdated pod even while a lower one is down, and ignores the PodDisruptionBudget.
          lifecycle:
            preStop:
              exec:
                command:
                  {{- include "metastore.preStopCommand" . | nindent 18 }}
          {{- end }}
          {{- /* A failed probe would kill `metastore recover`. */}}
          {{- if not .Values.recovery }}
          # Allows an hour, because a restore starts over if it is killed.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
            # A member that hangs must not get the pod's whole grace period.
            terminationGracePeriodSeconds: 30
          {{- end }}
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            {{- if gt (int .Values.replicas) 1 }}
            # Peers may resolve a new pod to its old address for 30 s, so the next pod must not stop sooner.
            # Unlike minReadySeconds, this also holds back node drains.
            initialDelaySeconds: 35
            {{- end }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            requests: { cpu: {{ .Values.cpu | quote }}, memory: {{ .Values.memory }} }
            limits: { memory: {{ .Values.memory }} }
          securityContext: {{ include "metastore.securityContext" (list . "securityContext") }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            # Without subPath, so that renewed certificates reach the running member.
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- if .Values.backup.claimName }}
            - { name: backup, mountPath: /backup }
            {{- end }}
            {{- if .Values.backup.keySecretName }}
            - { name: backup-key, mountPath: /backup-key, readOnly: true }
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: tls
          projected:
            # 0440: readable through fsGroup.
            defaultMode: 288
            sources:
              {{- if .Values.tls.certManager }}
              {{- range $name, $ca := dict "server" "ca.crt" "peer" "peer-ca.crt" "root" "" }}
              - secret:
                  name: {{ include "metastore.fullname" $ }}-{{ $name }}-tls
                  items:
                    - { key: tls.crt, path: {{ $name }}.crt }
                    - { key: tls.key, path: {{ $name }}.key }
                    {{- with $ca }}
                    - { key: ca.crt, path: {{ . }} }
                    {{- end }}
              {{- end }}
              {{- else }}
              - secret: { name: {{ include "metastore.fullname" . }}-tls }
              {{- end }}
        {{- with .Values.backup.claimName }}
        - name: backup
          persistentVolumeClaim: { claimName: {{ quote . }} }
        {{- end }}
        {{- with .Values.backup.keySecretName }}
        - name: backup-key
          projected:
            defaultMode: 288
            sources:
              - secret: { name: {{ quote . }} }
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        annotations:
          # This template is immutable, so the API server rejects a new member count even where Helm's lookups do not run.
          metastore/members: {{ .Values.replicas | quote }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
