# See docs/operations/kubernetes.md.

# Required. No image is published: build deploy/Dockerfile and push it to your registry.
image: ""
imagePullSecrets: []

# Replaces the release name in the names of all objects, hosts and Secrets. Cannot be changed after the installation.
fullnameOverride: ""

# 1, 3, 5 or 7 members. Cannot be changed after the installation.
replicas: 3

# How long previous versions of keys are kept; "0" keeps them forever.
# A new cluster keeps less when memory or disk runs short. To choose, add --early-compaction=on or =off to extraArgs.
historyRetention: 168h

# Each member's volume.
storage:
  size: 8Gi
  # Empty selects the default storage class.
  className: ""

# Each member's request and limit. It sizes its cache and its memory alarm by the limit.
memory: 1Gi
# Each member's request.
cpu: 250m

tls:
  # Have cert-manager create both CAs and all certificates. Otherwise, the Secret RELEASE-tls holds the files of `metastore init`.
  certManager: false
  # With cert-manager, further DNS names by which clients connect.
  extraHosts: []

# Continuous backup, with an automatic restore if all volumes are lost. Set either url or claimName,
# and either keySecretName or plaintext.
backup:
  # s3://bucket/prefix
  url: ""
  # A Secret with AWS_ACCESS_KEY_ID and other AWS_* variables.
  secretName: ""
  # An existing ReadWriteMany PersistentVolumeClaim.
  claimName: ""
  # A Secret whose backup.key, an age identity file, encrypts the backup. If you lose that key, you lose the backup.
  # For an existing cluster, also set a new url or claimName: see docs/operations/backup.md#encryption.
  keySecretName: ""
  # Back up without a key. Anyone who can read the backup can then read every secret.
  plaintext: false

# Makes each new pod wait for `metastore recover` instead of starting its member. Running pods are not affected.
# See docs/operations/recover.md.
recovery: false

# Needs the Prometheus Operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects PodMonitors and PrometheusRules.
  labels: {}
  # The alerts and the dashboard cover all releases, so one release is enough to install them.
  alerts: true
  dashboard: true

# Further server flags, such as --quota-backend-bytes=4000000000 or --audit-log=/dev/stdout.
extraArgs: []

# An existing ServiceAccount, such as one with an IAM role for S3.
serviceAccountName: ""
nodeSelector: {}
tolerations: []
# An existing PriorityClass, which keeps less important pods from preempting the members.
priorityClassName: ""

# Added to each pod. Values are strings, so quote "true" and "2381". The chart's own labels cannot be replaced.
podLabels: {}
podAnnotations: {}

# Further volumes of each pod, such as { name: crl, configMap: { name: revoked } }.
extraVolumes: []
# Where the member mounts them, such as { name: crl, mountPath: /crl, readOnly: true }.
extraVolumeMounts: []

# In both security contexts, a field replaces the chart's default, and "" removes it.
# The pod's defaults: runAsNonRoot, 1000 for runAsUser, runAsGroup and fsGroup, and the RuntimeDefault seccomp profile.
# Members read their certificates through fsGroup, so remove it only if the platform assigns one, as OpenShift does.
podSecurityContext: {}
# The container's defaults: a read-only root, no privilege escalation and no capabilities.
securityContext: {}
