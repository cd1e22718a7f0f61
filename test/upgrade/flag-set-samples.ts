// What `recordFlagSets` offers to a release. Only what the release accepts is recorded.

/** What a server is started with. */
export interface FlagSet {
  readonly words?: readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  /** The text of the configuration file. */
  readonly file?: string
}

/** Each flag is recorded with the first of these values that changes the configuration. */
export const probeValues: readonly string[] = [
  '20',
  '2000',
  '20s',
  'false',
  'true',
  'http://127.0.0.1:1234',
  'memory',
  'existing',
  'extensive',
  'grpc-js',
  'debug',
  'console',
  'stdout',
  'LeaseCheckpoint=true',
]

/** Settings that take effect only together. Each is recorded as flags, variables and a file. */
export const combinations: readonly Readonly<Record<string, string>>[] = [
  {
    name: 'a',
    'listen-peer-urls': 'http://0.0.0.0:2380',
    'initial-advertise-peer-urls': 'http://a.test:2380',
    'initial-cluster': 'a=http://a.test:2380,b=http://b.test:2380,c=http://c.test:2380',
  },
  {
    'listen-client-urls': 'https://[::1]:2379,unix:///run/metastore.sock',
    'cert-file': 'server.crt',
    'key-file': 'server.key',
    'client-cert-auth': 'true',
    'trusted-ca-file': 'ca.crt',
    'client-crl-file': 'ca.crl',
    'client-cert-allowed-hostname': 'a.test,b.test',
    'tls-max-version': 'TLS1.2',
    'cipher-suites': 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  },
  {
    'listen-peer-urls': 'https://127.0.0.1:2380',
    'initial-advertise-peer-urls': 'https://127.0.0.1:2380',
    'peer-cert-file': 'peer.crt',
    'peer-key-file': 'peer.key',
    'peer-client-cert-auth': 'true',
    'peer-trusted-ca-file': 'ca.crt',
    'peer-cert-allowed-cn': 'peer',
    'tls-min-version': 'TLS1.3',
  },
  {
    'listen-client-urls': 'https://localhost:2379',
    'auto-tls': 'true',
    'self-signed-cert-validity': '5',
  },
  { 'auth-token': 'jwt,sign-method=RS256,priv-key=jwt.key,ttl=10m' },
  { 'auto-compaction-mode': 'revision', 'auto-compaction-retention': '01000' },
  { 'backup-directory': 'backups', 'backup-every': '1h30m', 'backup-keep': '3' },
  { 'enable-log-rotation': 'true', 'log-rotation-config-json': '{"maxsize":5}' },
  { 'election-timeout': '0700' },
  { 'heartbeat-interval': '0200', 'election-timeout': '01000' },
  { 'quota-backend-bytes': '0100000000' },
  { 'max-txn-ops': '089' },
  { 'quota-backend-bytes': '-1' },
]

const freePort = 'http://127.0.0.1:0'

/** These listen on a free port, so a test also starts a real server with each. */
export const startedSets: readonly FlagSet[] = [
  {
    words: [
      '-listen-client-urls',
      freePort,
      '--election-timeout',
      '0700',
      '--grpc-keepalive-min-time',
      '5',
      '--grpc-keepalive-interval',
      '-1s',
    ],
  },
  { environment: { ETCD_LISTEN_CLIENT_URLS: freePort, ETCD_SOCKET_REUSE_PORT: 'yes' } },
  { file: `listen-client-urls: ${freePort}\nlog-rotation-config-json:\n  maxsize: 100\n` },
]

export const unusualSets: readonly FlagSet[] = [
  ...startedSets,
  { words: ['-name=a', '--name', 'b', '--force-new-cluster', '--enable-log-rotation='] },
  { words: ['--name', 'flag'], environment: { ETCD_NAME: 'variable', ETCD_DATA_DIR: '' } },
  { words: ['--name', 'flag'], environment: { ETCD_MAX_TXN_OPS: '7' }, file: 'name: 007\n' },
  { environment: { ETCD_PORT: 'tcp://10.0.0.1:2379', ETCD_VERSION: '3.5.0' } },
  { file: '' },
  { file: '{"name": "json", "data-dir": null, "cors": ["https://a.test", "https://b.test"]}' },
  { file: 'log-package-levels:\n  etcdmain: DEBUG\ngrpc-keepalive-timeout: [1s]\n' },
  { file: 'watch-progress-notify-interval: 5000000000\nsocket-options:\n  reuse-port: 2\n' },
  {
    file: 'listen-client-urls: https://localhost:2379\nclient-transport-security:\n  cert-file: a.crt\n  key-file: a.key\n',
  },
]
