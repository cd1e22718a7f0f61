# A three-member cluster without TLS, in any namespace. Set `image` first. See docs/operations/kubernetes.md.
#   kubectl apply -f deploy/kubernetes.yaml

# For clients: routes to ready members only.
apiVersion: v1
kind: Service
metadata:
  name: metastore
spec:
  selector:
    app.kubernetes.io/name: metastore
  ports:
    - { name: client, port: 2379, targetPort: client }
---
# Gives each member a stable host name.
apiVersion: v1
kind: Service
metadata:
  name: metastore-members
spec:
  clusterIP: None
  # Members must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: metastore
  ports:
    - { name: client, port: 2379, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: metrics, port: 2381, targetPort: metrics }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: metastore
spec:
  serviceName: metastore-members
  # Must match --initial-cluster. Changing it does not change the membership.
  replicas: 3
  # The first member cannot become ready without a second.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: metastore
  template:
    metadata:
      labels:
        app.kubernetes.io/name: metastore
    spec:
      automountServiceAccountToken: false
      # A service named etcd would otherwise set ETCD_* variables.
      enableServiceLinks: false
      # The longest that the preStop hook can keep a member running. docs/operations/kubernetes.md explains the value.
      terminationGracePeriodSeconds: 600
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: metastore
      containers:
        - name: metastore
          # No image is published: build deploy/Dockerfile and push it to your registry.
          image: registry.example.com/metastore
          # Kills a hung member 30 s after SIGTERM, since probes no longer run in a deleted pod. The 100 years stand for no limit.
          command: [timeout, --foreground, --kill-after=30s, 36500d, metastore]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: DOMAIN
              value: metastore-members.$(POD_NAMESPACE).svc
          args:
            - --name=$(POD_NAME)
            - --data-dir=/data/metastore
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --advertise-client-urls=http://$(POD_NAME).$(DOMAIN):2379
            - --initial-advertise-peer-urls=http://$(POD_NAME).$(DOMAIN):2380
            - --initial-cluster=metastore-0=http://metastore-0.$(DOMAIN):2380,metastore-1=http://metastore-1.$(DOMAIN):2380,metastore-2=http://metastore-2.$(DOMAIN):2380
            # Lets the web UI work under the Service's names too. Add the name of your Ingress.
            - --host-whitelist=*,metastore,metastore.$(POD_NAMESPACE).svc,metastore.$(POD_NAMESPACE).svc.cluster.local,$(POD_NAME).$(DOMAIN).cluster.local
            - --auto-compaction-retention=168h
            # A member whose volume is lost rejoins. A pod never starts before its volume is mounted, so a short wait is enough.
            - --auto-replace=true
            - --auto-replace-after=5s
            # Authentication needs this, or peer certificates. Set it only if your network plugin enforces the NetworkPolicy below.
            # - --peer-port-firewalled
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          # Delays a member's stop while the quorum needs it.
          # An update deletes the highest outdated pod even while a lower one is down, and ignores the PodDisruptionBudget.
          lifecycle:
            preStop:
              exec:
                command:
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
                  - http://metastore-0.metastore-members:2381/readyz
                  - http://metastore-1.metastore-members:2381/readyz
                  - http://metastore-2.metastore-members:2381/readyz
          # Only readiness depends on a quorum: restarting a member does not bring one back.
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
            # A member that hangs must not get the pod's whole grace period.
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            # Peers may resolve a new pod to its old address for 30 s, so the next pod must not stop sooner.
            # Unlike minReadySeconds, this also holds back node drains.
            initialDelaySeconds: 35
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources:
            # Change both together. The member sizes its cache and its memory alarm by the limit,
            # and a pod that uses more than its request is evicted first.
            requests: { cpu: 250m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            # `snapshot list --verify`, `export --from` and snapshots in S3 need temporary files.
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: tmp, emptyDir: {} }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: metastore
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: metastore
---
# Anyone who reaches the peer port can pose as a member, so only members may.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: metastore
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: metastore
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2379 }, { port: 2381 }]
    - ports: [{ port: 2380 }]
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: metastore
