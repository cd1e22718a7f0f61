// Configurations in the style of popular etcd deployments, written for this test.

import { expect, test } from 'vitest'
import type { Given } from './invoke.js'
import { setup } from './setup.js'

const wordsOf = (text: string) => text.trim().split(/\s+/)

function variablesOf(text: string): Record<string, string> {
  const pairs = wordsOf(text).map((pair) => pair.split(/=(.*)/, 2))
  return Object.fromEntries(pairs.map(([name, value]) => [`ETCD_${name}`, value ?? '']))
}

const kubernetesFlags = `
  --name=cp1 --data-dir=/var/lib/etcd --initial-cluster=cp1=https://10.0.0.1:2380
  --advertise-client-urls=https://10.0.0.1:2379 --initial-advertise-peer-urls=https://10.0.0.1:2380
  --client-cert-auth=true --cert-file=/pki/server.crt --key-file=/pki/server.key
  --trusted-ca-file=/pki/ca.crt --peer-trusted-ca-file=/pki/ca.crt
  --peer-client-cert-auth=true --peer-cert-file=/pki/peer.crt --peer-key-file=/pki/peer.key`

const kubeadm = `${kubernetesFlags} --snapshot-count=10000 --listen-peer-urls=https://10.0.0.1:2380
  --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379
  --listen-metrics-urls=http://127.0.0.1:2381`

const rancherFile = `
advertise-client-urls: https://10.0.0.1:2379
client-transport-security:
  cert-file: /tls/server-client.crt
  client-cert-auth: true
  key-file: /tls/server-client.key
  trusted-ca-file: /tls/server-ca.crt
data-dir: /var/lib/etcd
election-timeout: 5000
experimental-initial-corrupt-check: true
experimental-watch-progress-notify-interval: 5000000000
heartbeat-interval: 500
initial-advertise-peer-urls: https://10.0.0.1:2380
initial-cluster: cp1=https://10.0.0.1:2380
initial-cluster-state: new
listen-client-http-urls: https://127.0.0.1:2382
listen-client-urls: https://127.0.0.1:2379,https://10.0.0.1:2379
listen-metrics-urls: http://127.0.0.1:2381
listen-peer-urls: https://127.0.0.1:2380,https://10.0.0.1:2380
log-outputs:
- stderr
logger: zap
name: cp1
peer-transport-security:
  cert-file: /tls/peer.crt
  client-cert-auth: true
  key-file: /tls/peer.key
  trusted-ca-file: /tls/peer-ca.crt
snapshot-count: 10000
`

const controlPlane = {
  name: 'cp1',
  dataDirectory: '/var/lib/etcd',
  clientTls: { clients: { isRequired: true } },
  peerTls: { clients: { isRequired: true } },
  corruptionChecks: { beforeServing: true },
  watchProgressIntervalMs: 5000,
}

const oldKubernetesFlags =
  '--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s'

/** The name, the configuration, what it means, and a part of each warning. */
const deployments: [string, Given, object, string[]][] = [
  [
    'kubeadm for etcd 3.5',
    { words: wordsOf(`${kubeadm} ${oldKubernetesFlags}`) },
    controlPlane,
    ['--snapshot-count'],
  ],
  [
    'kubeadm for etcd 3.6',
    {
      words: wordsOf(
        `${kubeadm} --feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s`,
      ),
    },
    controlPlane,
    ['--snapshot-count'],
  ],
  [
    'Talos',
    {
      words: wordsOf(`${kubernetesFlags} ${oldKubernetesFlags} --auto-tls=false
        --peer-auto-tls=false --listen-client-urls=https://[::]:2379
        --listen-peer-urls=https://[::]:2380 --experimental-compact-hash-check-enabled=true`),
      environment: variablesOf(
        `CIPHER_SUITES=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,${[
          'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
          'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305',
        ].join()}`,
      ),
    },
    controlPlane,
    [],
  ],
  [
    'k3s',
    { file: `${rancherFile}socket-options:\n  reuse-address: true\n  reuse-port: true` },
    { ...controlPlane, electionTimeoutMs: 5000 },
    ['logger, snapshot-count'],
  ],
  [
    'RKE2',
    { file: rancherFile, environment: { ETCD_UNSUPPORTED_ARCH: 'arm64', FILE_HASH: 'a1' } },
    controlPlane,
    ['ETCD_UNSUPPORTED_ARCH', 'logger, snapshot-count'],
  ],
  [
    'kubespray',
    {
      environment: variablesOf(`NAME=cp1 DATA_DIR=/var/lib/etcd PROXY=off METRICS=basic
        ADVERTISE_CLIENT_URLS=https://10.0.0.1:2379 INITIAL_CLUSTER_STATE=existing
        INITIAL_ADVERTISE_PEER_URLS=https://10.0.0.1:2380 INITIAL_CLUSTER_TOKEN=k8s_etcd
        LISTEN_CLIENT_URLS=https://10.0.0.1:2379,https://127.0.0.1:2379 ELECTION_TIMEOUT=5000
        LISTEN_PEER_URLS=https://10.0.0.1:2380 INITIAL_CLUSTER=cp1=https://10.0.0.1:2380
        HEARTBEAT_INTERVAL=250 AUTO_COMPACTION_RETENTION=8 SNAPSHOT_COUNT=100000 LOG_LEVEL=info
        QUOTA_BACKEND_BYTES=2147483648 MAX_REQUEST_BYTES=1572864 MAX_SNAPSHOTS=5 MAX_WALS=5
        ENABLE_V2=true TRUSTED_CA_FILE=/ssl/ca.pem CERT_FILE=/ssl/m.pem KEY_FILE=/ssl/m-key.pem
        CLIENT_CERT_AUTH=true PEER_TRUSTED_CA_FILE=/ssl/ca.pem PEER_CERT_FILE=/ssl/m.pem
        PEER_KEY_FILE=/ssl/m-key.pem PEER_CLIENT_CERT_AUTH=True
        EXPERIMENTAL_INITIAL_CORRUPT_CHECK=True EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=5s`),
    },
    { ...controlPlane, autoCompaction: { periodMs: 8 * 3_600_000 } },
    ['ETCD_MAX_SNAPSHOTS, ETCD_MAX_WALS, ETCD_SNAPSHOT_COUNT', 'ETCD_ENABLE_V2 has no effect'],
  ],
  [
    'APISIX',
    {
      environment: variablesOf(`ENABLE_V2=true ADVERTISE_CLIENT_URLS=http://etcd:2379
        LISTEN_CLIENT_URLS=http://0.0.0.0:2379 ENABLE_GRPC_GATEWAY=true`),
    },
    { advertiseClientUrls: ['http://etcd:2379'], hasGateway: true },
    ['clients must use the v3 API'],
  ],
  [
    'Bitnami',
    {
      environment: variablesOf(`NAME=etcd-0 DATA_DIR=/bitnami/etcd/data ON_K8S=yes
        START_FROM_SNAPSHOT=no ROOT_PASSWORD=secret AUTO_TLS=false CLIENT_CERT_AUTH=false
        CERT_FILE= KEY_FILE= TRUSTED_CA_FILE= INITIAL_CLUSTER_STATE= PEER_AUTO_TLS=false
        AUTH_TOKEN=jwt,priv-key=/certs/jwt.pem,sign-method=RS256,ttl=10m
        LISTEN_CLIENT_URLS=http://0.0.0.0:2379 LISTEN_PEER_URLS=http://0.0.0.0:2380
        ADVERTISE_CLIENT_URLS=http://etcd-0.headless:2379,http://etcd:2379
        INITIAL_ADVERTISE_PEER_URLS=http://etcd-0.headless:2380
        INITIAL_CLUSTER=etcd-0=http://etcd-0.headless:2380,etcd-1=http://etcd-1.headless:2380`),
    },
    { initialCluster: [{ name: 'etcd-0' }, { name: 'etcd-1' }], jwt: { ttlMs: 600_000 } },
    ['ETCD_ON_K8S', 'ETCD_ROOT_PASSWORD', 'ETCD_START_FROM_SNAPSHOT'],
  ],
  [
    'Patroni',
    {
      words: wordsOf('-name etcd1 -initial-advertise-peer-urls http://etcd1:2380 --enable-v2=true'),
      environment: variablesOf(`LISTEN_PEER_URLS=http://0.0.0.0:2380 INITIAL_CLUSTER_TOKEN=pg
        LISTEN_CLIENT_URLS=http://0.0.0.0:2379 INITIAL_CLUSTER_STATE=new UNSUPPORTED_ARCH=arm64
        INITIAL_CLUSTER=etcd1=http://etcd1:2380,etcd2=http://etcd2:2380`),
    },
    { name: 'etcd1', initialClusterToken: 'pg' },
    ['ETCD_UNSUPPORTED_ARCH', 'clients must use the v3 API'],
  ],
  [
    'Milvus',
    {
      words: wordsOf(`-advertise-client-urls=http://127.0.0.1:2379
        -listen-client-urls http://0.0.0.0:2379 --data-dir /etcd`),
      environment: variablesOf(`AUTO_COMPACTION_MODE=revision AUTO_COMPACTION_RETENTION=1000
        QUOTA_BACKEND_BYTES=4294967296 SNAPSHOT_COUNT=50000`),
    },
    { dataDirectory: '/etcd', autoCompaction: { revisions: 1000 }, quotaBytes: 4_294_967_296 },
    ['ETCD_SNAPSHOT_COUNT'],
  ],
  [
    'Debian',
    { environment: variablesOf('NAME=host.example DATA_DIR=/var/lib/etcd/default') },
    { name: 'host.example', dataDirectory: '/var/lib/etcd/default' },
    [],
  ],
]

test.each(deployments)('%s starts unchanged', (_, given, configuration, warnings) => {
  expect(setup(given)).toMatchObject({
    configuration,
    warnings: warnings.map((part) => expect.stringContaining(part)),
  })
})
