import { describe, expect, test } from 'vitest'
import { fromFile, invoke, rejection } from './invoke.js'

/** All flags of etcd 3.7.1 that take a value. */
const etcdFlags = [
  'name data-dir wal-dir snapshot-count heartbeat-interval election-timeout',
  'initial-election-tick-advance listen-peer-urls listen-client-urls',
  'listen-client-http-urls max-snapshots max-wals memory-mlock quota-backend-bytes',
  'backend-bbolt-freelist-type backend-batch-interval backend-batch-limit max-txn-ops',
  'max-request-bytes max-concurrent-streams grpc-keepalive-min-time grpc-keepalive-interval',
  'grpc-keepalive-timeout socket-reuse-port socket-reuse-address enable-grpc-gateway',
  'raft-read-timeout raft-write-timeout feature-gates initial-advertise-peer-urls',
  'initial-cluster initial-cluster-state initial-cluster-token advertise-client-urls',
  'discovery discovery-token discovery-endpoints discovery-dial-timeout',
  'discovery-request-timeout discovery-keepalive-time discovery-keepalive-timeout',
  'discovery-insecure-transport discovery-insecure-skip-tls-verify discovery-cert',
  'discovery-key discovery-cacert discovery-user discovery-password discovery-fallback',
  'discovery-proxy discovery-srv discovery-srv-name strict-reconfig-check pre-vote',
  'auto-compaction-retention auto-compaction-mode v2-deprecation cert-file key-file',
  'client-cert-auth client-cert-file client-key-file client-crl-file',
  'client-cert-allowed-hostname trusted-ca-file auto-tls peer-cert-file peer-key-file',
  'peer-client-cert-auth peer-client-cert-file peer-client-key-file peer-trusted-ca-file',
  'peer-cert-allowed-cn peer-cert-allowed-hostname peer-auto-tls self-signed-cert-validity',
  'peer-crl-file cipher-suites cors host-whitelist tls-min-version tls-max-version',
  'auth-token enable-pprof metrics listen-metrics-urls logger',
  'log-outputs log-level log-format enable-log-rotation log-rotation-config-json',
  'warning-unary-request-duration enable-distributed-tracing distributed-tracing-address',
  'distributed-tracing-service-name distributed-tracing-instance-id',
  'distributed-tracing-sampling-rate corrupt-check-time compact-hash-check-time',
  'compaction-batch-limit peer-skip-client-san-verification watch-progress-notify-interval',
  'warning-apply-duration bootstrap-defrag-threshold-megabytes max-learners',
  'compaction-sleep-interval downgrade-check-time snapshot-catchup-entries',
  'force-new-cluster unsafe-no-fsync config-file',
].flatMap((line) => line.split(' '))

/** The settings in etcd's sample configuration file. */
const sampleFile = `
name: 'default'
data-dir:
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
election-timeout: 1000
quota-backend-bytes: 0
listen-peer-urls: http://localhost:2380
listen-client-urls: http://localhost:2379
max-snapshots: 5
max-wals: 5
cors:
initial-advertise-peer-urls: http://localhost:2380
advertise-client-urls: http://localhost:2379
discovery:
discovery-fallback: 'proxy'
discovery-proxy:
discovery-srv:
initial-cluster:
initial-cluster-token: 'etcd-cluster'
initial-cluster-state: 'new'
strict-reconfig-check: false
enable-pprof: true
proxy: 'off'
proxy-failure-wait: 5000
proxy-refresh-interval: 30000
proxy-dial-timeout: 1000
proxy-write-timeout: 5000
proxy-read-timeout: 0
client-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
peer-transport-security:
  cert-file:
  key-file:
  client-cert-auth: false
  trusted-ca-file:
  auto-tls: false
self-signed-cert-validity: 1
log-level: debug
logger: zap
log-outputs: [stderr]
force-new-cluster: false
auto-compaction-mode: periodic
auto-compaction-retention: "1"
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
tls-min-version: 'TLS1.2'
tls-max-version: 'TLS1.3'
`

const noEffect = 'ignoring etcd settings that have no effect in metastore: '
const unsupported = 'this etcd setting is not supported by metastore'

test.each(etcdFlags)('--%s is recognized', (flag) => {
  const refused = (() => {
    try {
      invoke({ words: [`--${flag}=x`] })
      return ''
    } catch (error) {
      return String(error)
    }
  })()
  expect(refused).not.toContain('unknown flag')
})

describe('ignored etcd flags', () => {
  test('are listed in one warning, including variables, and have no effect', () => {
    const words = ['--snapshot-count', '5', '-enable-pprof', '--unsafe-no-fsync=false']
    const invocation = invoke({ words, environment: { ETCD_MAX_WALS: '0', ETCD_LOGGER: 'zap' } })
    const names = 'ETCD_LOGGER, ETCD_MAX_WALS, --snapshot-count, --enable-pprof'
    expect(invocation).toEqual({
      ...invoke({}),
      warnings: [`${noEffect}${names}, --unsafe-no-fsync`],
    })
  })

  test('do not appear in the help', () => {
    const help = invoke({ words: ['--help'] })
    expect(help.kind === 'print' && help.text).not.toContain('snapshot-count')
  })
})

describe('flags of unsupported features', () => {
  test.each([
    '--enable-v2=false',
    '--client-cert-auth=false',
    '--discovery-proxy=',
    '--host-whitelist *',
    '--cert-file=',
  ])('%s is accepted because it disables the feature', (line) => {
    expect(invoke({ words: line.split(' ') })).toEqual(invoke({}))
  })

  test('are rejected together with other problems', () => {
    const words = ['--proxy=on', '--engine', 'x']
    expect(rejection({ words }).split('\n')).toEqual([
      `--proxy: ${unsupported}; the v2 proxy was removed in etcd 3.6, so give clients the URLs of the members`,
      expect.stringMatching(/^--engine: /),
    ])
  })
})

describe("etcd's configuration files", () => {
  test("accepts etcd's sample file unchanged", () => {
    const invocation = invoke({ words: fromFile, file: sampleFile })
    expect(invocation).toMatchObject({
      configuration: {
        name: 'default',
        listenClientUrls: [{ text: 'http://localhost:2379' }],
        advertiseClientUrls: ['http://localhost:2379'],
        autoCompaction: { mode: 'periodic', periodMs: 3_600_000 },
        logLevel: 'debug',
        logOutputs: ['stderr'],
      },
      warnings: [
        `${noEffect}snapshot-count, max-snapshots, max-wals, discovery-fallback, ` +
          'enable-pprof, proxy-failure-wait, proxy-refresh-interval, ' +
          'proxy-dial-timeout, proxy-write-timeout, proxy-read-timeout, ' +
          'logger in etcd.yaml',
      ],
    })
  })

  test('maps section keys to client or peer flags', () => {
    const file = [
      'listen-client-urls: https://127.0.0.1:1',
      'client-transport-security: { cert-file: a, allowed-hostname: [x, y] }',
      'peer-transport-security: { auto-tls: true, key-file: a, other: b }',
      'socket-options: { reuse-port: true }',
    ].join('\n')
    expect(rejection({ words: fromFile, file }).split('\n')).toEqual([
      'client-transport-security.cert-file in etcd.yaml: requires --key-file',
      'peer-transport-security.key-file in etcd.yaml: requires --peer-cert-file',
    ])
  })

  test('reports every error exactly once', () => {
    const file = `
nam: a
engine: disk
heartbeat-interval: fast
election-timeout: 10
auto-compaction-retention: much
proxy: on
peer-transport-security: tls`
    expect(rejection({ words: fromFile, file }).split('\n')).toEqual([
      'peer-transport-security in etcd.yaml: must be a map of settings',
      expect.stringContaining(`proxy in etcd.yaml: ${unsupported}`),
      'engine in etcd.yaml: must be one of memory, level, not "disk"',
      'heartbeat-interval in etcd.yaml: must be an integer from 1 to 10000, not "fast"',
      'auto-compaction-retention in etcd.yaml: must be a duration, such as 30m or 8h, or a whole ' +
        'number of hours, not "much"',
    ])
  })
})

test.each([
  ['default', ['stderr']],
  ['stdout', ['stdout']],
  ['stderr,/var/log/etcd.log', ['stderr', { path: '/var/log/etcd.log' }]],
])('--log-outputs %s: lines go to %j', (text, logOutputs) => {
  const invocation = invoke({ words: ['--log-outputs', text] })
  expect(invocation).toMatchObject({ configuration: { logOutputs } })
})

test.each([
  ['0', 0],
  ['-1', 0],
  ['-9223372036854775808', 0],
  ['8589934592', 8_589_934_592],
])('--quota-backend-bytes %s sets the quota to %i (0 means no limit)', (text, quotaBytes) => {
  const words = ['--quota-backend-bytes', text]
  expect(invoke({ words })).toMatchObject({ configuration: { quotaBytes, quotaAlarmClears: true } })
})
