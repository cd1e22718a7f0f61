import { describe, expect, test } from 'vitest'
import { fromFile, invoke, rejection } from './invoke.js'

function setUp(line: string) {
  const invocation = invoke({ words: line.split(' ') })
  if (invocation.kind !== 'serve') throw new Error('does not serve')
  return invocation
}

describe('a value that etcd starts with', () => {
  test.each([
    '--listen-client-urls=',
    '--initial-advertise-peer-urls=',
    '--initial-cluster-state=',
    '--watch-progress-notify-interval=0',
    '--watch-progress-notify-interval=-1s',
    '--warning-unary-request-duration=0s',
    '--grpc-keepalive-min-time=-1s',
    '--snapshot-catchup-entries=0',
    '--auto-compaction-mode=',
    '--auto-compaction-retention=',
    '--max-concurrent-streams=0',
    '--tls-min-version=',
    '--auth-token-ttl=0',
    '--log-level=INFO',
    '--log-outputs=systemd/journal,stderr',
    '--max-txn-ops=0x80',
    '--max-txn-ops=0o200',
    '--election-timeout=+1_000',
  ])('%s means the default', (line) => {
    const { configuration, warnings } = setUp(line)
    expect(configuration).toEqual(setUp('--name=default').configuration)
    expect(warnings).toEqual([])
  })

  const revisions = '--auto-compaction-mode=revision --auto-compaction-retention'
  test.each([
    [`${revisions}=0s`, { autoCompaction: undefined, keepsAllHistory: true }, 0],
    ['--corrupt-check-time=0', { corruptionChecks: { everythingMs: 0 } }, 0],
    ['--max-learners=0', { memberLimits: { maxLearners: 0 } }, 0],
    ['--log-level=Warning', { logLevel: 'warn' }, 0],
    ['--log-outputs=out.log', { logOutputs: [{ path: 'out.log' }] }, 0],
    ['--log-outputs=file:///out.log', { logOutputs: [{ path: '/out.log' }] }, 0],
    ['--auto-compaction-retention=+010', { autoCompaction: { periodMs: 36_000_000 } }, 0],
    [`${revisions}=010`, { autoCompaction: { revisions: 10 } }, 0],
    [`${revisions}=1h`, { autoCompaction: { revisions: 3600e9 } }, 1],
    ['--auto-compaction-retention=-1h', { autoCompaction: undefined }, 1],
    ['--max-request-bytes=10737418240', { maxRequestBytes: 2 ** 30 }, 1],
    ['--quota-backend-bytes=9223372036854775807', { quotaBytes: Number.MAX_SAFE_INTEGER }, 1],
    ['--bcrypt-cost=0', { bcryptCost: 10 }, 1],
    ['--metrics=full', { timesCalls: false }, 1],
    // A warning would quote this key.
    ['--auth-token=jwt,sign-method=HS256,aHVudGVyMjI=', { jwt: { signMethod: 'HS256' } }, 0],
    ['--auth-token=jwt,sign-method=ES256,ttl=,kid=a', { jwt: { ttlMs: 300_000 } }, 1],
    [
      '--listen-peer-urls=http://[::1%25lo]:1',
      { listenPeerUrls: [{ host: '::1%lo', text: 'http://[::1%25lo]:1' }] },
      0,
    ],
  ])('%s', (line, expected, warningCount) => {
    const { configuration, warnings } = setUp(line)
    expect(configuration).toMatchObject(expected)
    expect(warnings).toHaveLength(warningCount)
  })
})

describe('--initial-cluster', () => {
  const listed = '--name=a --initial-cluster=a=http://x:1'
  test.each([
    ['--initial-cluster=,default=http://localhost:2380,,', 'http://localhost:2380'],
    ['--name=a --initial-cluster=default=http://localhost:2380', 'http://localhost:2380'],
    [`${listed} --initial-cluster-state=existing`, 'http://x:1'],
    [`${listed} --listen-peer-urls=http://0.0.0.0:1`, 'http://x:1'],
    ['--initial-advertise-peer-urls=http://x:0 --initial-cluster=default=http://x:0', 'http://x:0'],
  ])('%s', (line, url) => {
    expect(setUp(line).configuration).toMatchObject({
      initialCluster: [{ peerUrls: [url] }],
      initialAdvertisePeerUrls: [url],
      initialClusterProblem: undefined,
    })
  })

  test('is not rejected before the data directory has been read', () => {
    expect(setUp('--initial-cluster=nonsense').configuration.initialClusterProblem).toBeDefined()
  })
})

describe('TLS settings', () => {
  const identity = '--cert-file=c --key-file=k'
  const secure = '--listen-client-urls=https://0.0.0.0:1'
  const verifying = { clientTls: { clients: { isRequired: true } } }
  test.each([
    ...['http://127.0.0.2:2', 'http://localhost:2', 'http://[::1]:2', 'unix:///s'].map(
      (url) =>
        [
          `${secure},${url} ${identity} --trusted-ca-file=ca`,
          verifying,
          `--listen-client-urls: ${url} accepts local connections without a certificate despite --trusted-ca-file`,
        ] as const,
    ),
    [
      `${secure} ${identity} --auto-tls`,
      { clientTls: { ownCertificate: undefined } },
      '--auto-tls: has no effect beside --cert-file',
    ],
    [
      '--listen-client-urls=https://127.0.0.1:1 --auto-tls --trusted-ca-file=ca',
      { clientTls: { clients: { isRequired: false }, files: { authorities: undefined } } },
      'accepts local connections without a certificate',
    ],
    ['--peer-cert-allowed-cn=x', { peerTls: undefined }, 'has no effect without'],
    ['--cert-file=c', { clientTls: undefined }, 'has no https URL'],
    ['--auto-tls', { clientTls: undefined }, 'has no https URL'],
    ['--client-cert-auth', { clientTls: undefined }, 'accepts local connections'],
    [
      '--listen-peer-urls=http://0.0.0.0:1 --peer-cert-file=c --peer-key-file=k',
      { peerTls: { files: { certificate: { path: 'c' } } } },
      'has no https URL',
    ],
    [
      `${secure} ${identity} --cipher-suites=TLS_RSA_WITH_3DES_EDE_CBC_SHA`,
      { clientTls: { protocol: { ciphers: expect.stringMatching(/^(TLS_\w+:?){3}$/) } } },
      'ignoring obsolete cipher suites',
    ],
  ])('%s', (line, expected, warning) => {
    const { configuration, warnings } = setUp(line)
    expect(configuration).toMatchObject(expected)
    expect(warnings).toEqual([expect.stringContaining(warning)])
  })
})

test('a number with a leading zero is octal, with a warning', () => {
  expect(setUp('--name 010 --max-learners 07 --election-timeout 01000')).toMatchObject({
    configuration: { name: '010', electionTimeoutMs: 512 },
    warnings: [expect.stringContaining('--election-timeout: 01000 is octal for 512')],
  })
})

test('a number that is valid only in decimal is rejected with its octal value', () => {
  expect(rejection({ words: ['--election-timeout', '0700'] })).toContain('0700 is octal for 448')
})

test.each(['grpc-keepalive-interval', 'grpc-keepalive-timeout', 'grpc-keepalive-min-time'])(
  '--%s takes a negative duration, as in etcd, but no invalid one',
  (name) => {
    expect(setUp(`--${name}=-1s`).configuration).toEqual(setUp(`--${name}=0s`).configuration)
    expect(rejection({ words: [`--${name}=soon`] })).toContain(`--${name}: must be a duration`)
  },
)

test('a removed setting is rejected as a flag, and reported as a variable or a file key', () => {
  const warningOf = (origin: string) => ({
    warnings: [expect.stringContaining(`${origin} has no effect: unknown setting`)],
  })
  expect(rejection({ words: ['--range-cache-bytes=1'] })).toContain('--range-cache-bytes')
  const environment = { ETCD_RANGE_CACHE_BYTES: '1' }
  expect(invoke({ environment })).toMatchObject(warningOf('ETCD_RANGE_CACHE_BYTES'))
  const file = 'name: a\nrange-cache-bytes: 1'
  expect(invoke({ words: fromFile, file })).toMatchObject(
    warningOf('range-cache-bytes in etcd.yaml'),
  )
})
