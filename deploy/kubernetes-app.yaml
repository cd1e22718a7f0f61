# An example pod that gets the keys under app/ both as a file and as variables: see docs/operations/kubernetes.md.
apiVersion: v1
kind: Pod
metadata:
  name: app
spec:
  securityContext:
    # Only its owner can read the exported file, so both containers run as one user.
    runAsUser: 1000
  initContainers:
    - name: export
      image: registry.example.com/metastore:1
      # Makes this a sidecar, which starts before the program and stops after it.
      restartPolicy: Always
      args: [export, app/, --format=nested-yaml, --output=/config/app.yaml, --watch]
      # Holds the program back until the file exists, which needs a key under the prefix.
      startupProbe:
        exec:
          command: [test, -f, /config/app.yaml]
      env: &connection
        - { name: ETCDCTL_ENDPOINTS, value: "https://metastore.apps.svc:2379" }
        - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
        # With cert-manager, these two files are tls.crt and tls.key.
        - { name: ETCDCTL_CERT, value: /tls/client.crt }
        - { name: ETCDCTL_KEY, value: /tls/client.key }
      volumeMounts: &mounts
        - { name: tls, mountPath: /tls }
        - { name: config, mountPath: /config }
  containers:
    - name: app
      image: registry.example.com/app:1
      # The cache lets the container restart while the cluster is down.
      command: [/opt/metastore/bin/metastore, run, --prefix=app/, --cache-file=/config/run.cache]
      # One pod tries a change first, and returns to the stable values if the program fails on it.
      args:
        - --on-change=rolling
        - --report=app-instances/
        - --ready=curl -fsS localhost:8080/health
        # Longer than the readiness probe takes to put the pod back into its Service.
        - --min-ready=10s
        - --
        - python3
        - app.py
      readinessProbe:
        httpGet: { path: /health, port: 8080 }
        periodSeconds: 2
        failureThreshold: 1
      # Outlasts a start that hangs for --ready-timeout (30 s), and the return to the stable values.
      livenessProbe:
        httpGet: { path: /health, port: 8080 }
        periodSeconds: 10
        failureThreshold: 12
      env: *connection
      volumeMounts: *mounts
  volumes:
    - { name: tls, secret: { secretName: app-tls } }
    - { name: config, emptyDir: {} }
