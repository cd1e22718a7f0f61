import { describe, expect, test } from 'vitest'
import type { Configuration } from '../../../src/member/configuration/index.js'
import { fromFile, type Given, invoke } from './invoke.js'

function configure(given: Given): Configuration {
  const invocation = invoke(given)
  if (invocation.kind === 'print') throw new Error(`printed ${invocation.text}`)
  return invocation.configuration
}

describe('settings', () => {
  test("default to etcd's values and the LevelDB engine", () => {
    expect(configure({})).toEqual({
      name: 'default',
      engine: 'level',
      dataDirectory: `${process.cwd()}/default.metastore`,
      walDirectory: undefined,
      listenClientUrls: [
        { text: 'http://localhost:2379', host: 'localhost', port: 2379, isSecure: false },
      ],
      advertiseClientUrls: undefined,
      clientTls: undefined,
      peerTls: undefined,
      listenPeerUrls: undefined,
      initialAdvertisePeerUrls: ['http://localhost:2380'],
      initialCluster: [{ name: 'default', peerUrls: ['http://localhost:2380'] }],
      initialClusterState: 'new',
      initialClusterToken: 'etcd-cluster',
      identityGiven: false,
      initialElectionTickAdvance: true,
      replacedMember: '',
      forceNewCluster: false,
      confirmFirstStart: false,
      restoreIfEmpty: false,
      migrateFromEtcd: false,
      givenPeerUrls: ['http://localhost:2380'],
      autoReplace: false,
      autoReplaceAfterMs: 30_000,
      corruptionChecks: { beforeServing: false, compactionMs: 60_000, everythingMs: 14_400_000 },
      memberLimits: { maxLearners: 1, strict: true, autoPromote: false },
      waitClusterReadyTimeoutMs: 5000,
      snapshotCatchUpEntries: 10_000,
      heartbeatIntervalMs: 100,
      electionTimeoutMs: 1000,
      watchProgressIntervalMs: 600_000,
      autoCompaction: undefined,
      keepsAllHistory: false,
      initialRetentionMs: 0,
      earlyCompaction: 'new-cluster',
      initialAuth: false,
      anonymousClientUrls: false,
      loginWithoutClientCert: false,
      peerPortFirewalled: false,
      backups: undefined,
      leaseCheckpoints: false,
      listenMetricsUrls: [],
      timesCalls: false,
      slowCallMs: 300,
      slowApplyMs: 100,
      hasGateway: true,
      hasWebUi: true,
      corsOrigins: [],
      allowedHosts: ['*'],
      grpcServer: 'own',
      ioThreads: 0,
      jwt: undefined,
      authTokenTtlMs: 300_000,
      loginIssuers: [],
      bcryptCost: 10,
      maxTxnOps: 128,
      maxRequestBytes: 1_572_864,
      quotaBytes: 0,
      quotaAlarmClears: true,
      memoryLimitBytes: 0,
      rowCacheBytes: undefined,
      maxConcurrentStreams: 4_294_967_295,
      maxClientConnections: 0,
      listenClientHttpUrls: [],
      keepaliveIntervalMs: 7_200_000,
      keepaliveTimeoutMs: 20_000,
      minPingIntervalMs: 0,
      reusesPorts: false,
      maxPartitionReplicas: 0,
      logLevel: 'info',
      logOutputs: ['stderr'],
      logFormat: undefined,
    })
  })

  test('every flag sets its configuration field', () => {
    const words = [
      '--name=one --data-dir=/data --wal-dir /log --engine memory --heartbeat-interval 20',
      '--listen-client-urls https://127.0.0.1:1,https://[::1]:0 --election-timeout 100',
      '--advertise-client-urls http://here:1 --initial-advertise-peer-urls http://b:2,http://a:1',
      '--initial-cluster one=http://a:1,two=http://c:3,one=http://b:2 --listen-peer-urls https://[::]:3',
      '--initial-cluster-state existing --initial-election-tick-advance=false',
      '--max-learners 3 --strict-reconfig-check=false --auto-promote --replace two',
      '--wait-cluster-ready-timeout 7s --snapshot-catchup-entries 8',
      '--initial-cluster-token t --auth-token jwt,sign-method=RS256,pub-key=/p,priv-key=/s,ttl=1h --auth-token-ttl 9 --bcrypt-cost 5 --max-txn-ops 5 --max-request-bytes 6 --max-concurrent-streams 7',
      '--auto-compaction-mode revision --auto-compaction-retention 1000 --early-compaction on',
      '--max-partition-replicas 11',
      '--listen-client-http-urls unixs:h --socket-reuse-port',
      '--grpc-keepalive-interval 2s --grpc-keepalive-timeout 3s --grpc-keepalive-min-time 4s',
      '--io-threads 0',
      '--max-client-connections 9 --memory-limit-bytes 11 --row-cache-bytes 8 --grpc-server grpc-js --feature-gates LeaseCheckpoint=true',
      '--listen-metrics-urls http://[::1]:4 --metrics extensive --enable-grpc-gateway=false --ui=false --cors https://a,https://b --host-whitelist c,d',
      '--warning-unary-request-duration 2s --warning-apply-duration 5ms',
      '--quota-backend-bytes 9 --quota-alarm-clears=false',
      '--peer-client-cert-file /pcc --peer-client-key-file /pck --peer-cert-file /pc --peer-key-file /pk --peer-trusted-ca-file /pca --peer-crl-file /pcrl',
      '--peer-client-cert-auth --peer-cert-allowed-hostname c --peer-cert-allowed-cn d,e',
      '--cert-file /c --key-file /k --client-cert-auth --trusted-ca-file /ca --client-crl-file /crl',
      '--client-cert-allowed-hostname a,b --tls-min-version TLS1.2 --tls-max-version TLS1.2',
      '--cipher-suites TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,ECDHE-RSA-CHACHA20-POLY1305',
      '--watch-progress-notify-interval 1m30s --log-level panic --log-format console --log-outputs stdout',
    ].flatMap((line) => line.split(' '))
    expect(configure({ words })).toEqual({
      name: 'one',
      engine: 'memory',
      dataDirectory: '/data',
      walDirectory: '/log',
      listenClientUrls: [
        { text: 'https://127.0.0.1:1', host: '127.0.0.1', port: 1, isSecure: true },
        { text: 'https://[::1]:0', host: '::1', port: 0, isSecure: true },
      ],
      advertiseClientUrls: ['http://here:1'],
      clientTls: {
        ownCertificate: undefined,
        files: {
          certificate: { setting: '--cert-file', path: '/c' },
          key: { setting: '--key-file', path: '/k' },
          authorities: { setting: '--trusted-ca-file', path: '/ca' },
          revocationList: { setting: '--client-crl-file', path: '/crl' },
        },
        protocol: {
          minVersion: 'TLSv1.2',
          maxVersion: 'TLSv1.2',
          ciphers:
            'TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256:' +
            'ECDHE-RSA-AES128-GCM-SHA256:ECDHE-RSA-CHACHA20-POLY1305',
        },
        clients: { isRequired: true, allowedHosts: ['a', 'b'] },
      },
      peerTls: {
        ownCertificate: undefined,
        files: {
          certificate: { setting: '--peer-cert-file', path: '/pc' },
          key: { setting: '--peer-key-file', path: '/pk' },
          authorities: { setting: '--peer-trusted-ca-file', path: '/pca' },
          clientCertificate: { setting: '--peer-client-cert-file', path: '/pcc' },
          clientKey: { setting: '--peer-client-key-file', path: '/pck' },
          revocationList: { setting: '--peer-crl-file', path: '/pcrl' },
        },
        protocol: expect.objectContaining({ maxVersion: 'TLSv1.2' }),
        clients: { isRequired: true, allowedHosts: ['c'], allowedCommonNames: ['d', 'e'] },
      },
      listenPeerUrls: [{ text: 'https://[::]:3', host: '::', port: 3, isSecure: true }],
      initialAdvertisePeerUrls: ['http://b:2', 'http://a:1'],
      initialCluster: [
        { name: 'one', peerUrls: ['http://a:1', 'http://b:2'] },
        { name: 'two', peerUrls: ['http://c:3'] },
      ],
      initialClusterState: 'existing',
      initialClusterToken: 't',
      identityGiven: true,
      initialElectionTickAdvance: false,
      replacedMember: 'two',
      forceNewCluster: false,
      confirmFirstStart: false,
      restoreIfEmpty: false,
      migrateFromEtcd: false,
      givenPeerUrls: ['http://b:2', 'http://a:1'],
      autoReplace: false,
      autoReplaceAfterMs: 30_000,
      corruptionChecks: { beforeServing: false, compactionMs: 60_000, everythingMs: 14_400_000 },
      memberLimits: { maxLearners: 3, strict: false, autoPromote: true },
      waitClusterReadyTimeoutMs: 7000,
      snapshotCatchUpEntries: 8,
      heartbeatIntervalMs: 20,
      electionTimeoutMs: 100,
      watchProgressIntervalMs: 90_000,
      autoCompaction: { mode: 'revision', revisions: 1000 },
      keepsAllHistory: false,
      initialRetentionMs: 0,
      earlyCompaction: 'on',
      initialAuth: false,
      anonymousClientUrls: false,
      loginWithoutClientCert: false,
      peerPortFirewalled: false,
      leaseCheckpoints: true,
      listenMetricsUrls: [{ text: 'http://[::1]:4', host: '::1', port: 4, isSecure: false }],
      timesCalls: true,
      slowCallMs: 2000,
      slowApplyMs: 5,
      hasGateway: false,
      hasWebUi: false,
      corsOrigins: ['https://a', 'https://b'],
      allowedHosts: ['c', 'd'],
      grpcServer: 'grpc-js',
      ioThreads: 0,
      jwt: {
        signMethod: 'RS256',
        publicKeyPath: '/p',
        privateKeyPath: '/s',
        ttlMs: 3_600_000,
      },
      authTokenTtlMs: 9000,
      loginIssuers: [],
      bcryptCost: 5,
      maxTxnOps: 5,
      maxRequestBytes: 6,
      quotaBytes: 9,
      quotaAlarmClears: false,
      memoryLimitBytes: 11,
      rowCacheBytes: 8,
      maxConcurrentStreams: 7,
      maxClientConnections: 9,
      listenClientHttpUrls: [{ text: 'unixs:h', path: 'h', isSecure: true }],
      keepaliveIntervalMs: 2000,
      keepaliveTimeoutMs: 3000,
      minPingIntervalMs: 4000,
      reusesPorts: true,
      maxPartitionReplicas: 11,
      logLevel: 'panic',
      logOutputs: ['stdout'],
      logFormat: 'console',
    })
  })

  test('accepts one dash or two, and the last value of a repeated flag wins', () => {
    const { name, dataDirectory } = configure({ words: ['-name', 'a', '-data-dir=/d', '--name=b'] })
    expect({ name, dataDirectory }).toEqual({ name: 'b', dataDirectory: '/d' })
  })

  test('the data directory is named after the member', () => {
    expect(configure({ words: ['--name', 'x'] }).dataDirectory).toBe(`${process.cwd()}/x.metastore`)
  })

  test.each([
    ['0', undefined],
    ['0s', undefined],
    ['1', 3_600_000],
    ['72', 72 * 3_600_000],
    ['90m', 5_400_000],
    ['1h30m', 5_400_000],
  ])('a retention of %s without a mode is a number of hours or a duration', (text, periodMs) => {
    const { autoCompaction } = configure({ words: ['--auto-compaction-retention', text] })
    expect(autoCompaction).toEqual(periodMs && { mode: 'periodic', periodMs })
  })

  test.each([
    ['', false],
    ['LeaseCheckpoint=false', false],
    ['LeaseCheckpoint=true,LeaseCheckpointPersist=true', true],
    ['LeaseCheckpointPersist=true, LeaseCheckpoint=T', true],
    ['LeaseCheckpoint=true,LeaseCheckpoint=0', false],
    ['AllAlpha=false,TxnModeWriteWithSharedBuffer=false,LeaseCheckpoint=1', true],
  ])('feature gates %j set lease checkpoints to %s', (text, on) => {
    expect(configure({ words: [`--feature-gates=${text}`] }).leaseCheckpoints).toBe(on)
  })

  test('accepts unstarted members without a name, as printed by etcdctl', () => {
    const own = '--name a --initial-advertise-peer-urls http://a:1 --initial-cluster-state existing'
    const words = [...own.split(' '), '--initial-cluster', '=http://b:1,a=http://a:1']
    expect(configure({ words }).initialCluster).toEqual([
      { name: '', peerUrls: ['http://b:1'] },
      { name: 'a', peerUrls: ['http://a:1'] },
    ])
  })

  test('a boolean flag needs no value', () => {
    const words = ['--initial-election-tick-advance', '--name', 'x']
    const { name, initialElectionTickAdvance } = configure({ words })
    expect({ name, initialElectionTickAdvance }).toEqual({
      name: 'x',
      initialElectionTickAdvance: true,
    })
  })

  test.each([
    ['--name a', 'a', false],
    ['--name a --initial-advertise-peer-urls http://a:1', 'a', true],
    ['--initial-cluster-token t', 'default', true],
  ])('%s: bootstraps a single-member cluster', (line, name, identityGiven) => {
    const configuration = configure({ words: line.split(' ') })
    expect(configuration.initialCluster.map((member) => member.name)).toEqual([name])
    expect(configuration.identityGiven).toBe(identityGiven)
  })

  test('ignores duplicate URLs and spaces after commas', () => {
    const words = ['--listen-client-urls', 'http://127.0.0.1:1, http://127.0.0.1:1']
    expect(configure({ words }).listenClientUrls).toHaveLength(1)
  })
})

describe('precedence', () => {
  test('flags override variables, variables override defaults, and empty variables are unset', () => {
    const environment = { ETCD_NAME: 'variable', ETCD_MAX_TXN_OPS: '7', ETCD_WAL_DIR: '' }
    const { name, maxTxnOps, walDirectory } = configure({ words: ['--name', 'flag'], environment })
    expect({ name, maxTxnOps, walDirectory }).toEqual({
      name: 'flag',
      maxTxnOps: 7,
      walDirectory: undefined,
    })
  })

  test('a file overrides flags and variables, with a warning for each', () => {
    const invocation = invoke({
      words: ['--engine', 'memory', ...fromFile],
      environment: { ETCD_NAME: 'variable', ETCD_OTHER: 'x' },
      file: 'max-txn-ops: 9',
    })
    expect(invocation).toMatchObject({
      configuration: { name: 'default', engine: 'level', maxTxnOps: 9 },
      warnings: [
        '--engine has no effect: etcd.yaml overrides all flags and environment variables',
        'ETCD_NAME has no effect: etcd.yaml overrides all flags and environment variables',
        'ETCD_OTHER has no effect: etcd.yaml overrides all flags and environment variables',
      ],
    })
  })

  test('the file can be set by a variable, which the flag overrides', () => {
    const file = 'name: filed'
    const byVariable = { environment: { ETCD_CONFIG_FILE: 'etcd.yaml' }, file }
    expect(configure(byVariable).name).toBe('filed')
    expect(
      configure({ words: fromFile, environment: { ETCD_CONFIG_FILE: 'no.yaml' }, file }).name,
    ).toBe('filed')
  })

  test('file values are read verbatim, and a bare duration is in nanoseconds', () => {
    const file = 'name: 007\nwal-dir:\nwatch-progress-notify-interval: 5000000000'
    const { name, walDirectory, watchProgressIntervalMs } = configure({ words: fromFile, file })
    expect({ name, walDirectory, watchProgressIntervalMs }).toEqual({
      name: '007',
      walDirectory: undefined,
      watchProgressIntervalMs: 5000,
    })
    const text = 'watch-progress-notify-interval: "5s"'
    expect(configure({ words: fromFile, file: text }).watchProgressIntervalMs).toBe(5000)
  })

  test('an empty file sets nothing', () => {
    expect(configure({ words: fromFile, file: '# nothing\n' }).name).toBe('default')
  })

  test('an unknown variable causes a warning, not an error', () => {
    expect(invoke({ environment: { ETCD_VERSION: 'v3', ETCDCTL_API: '3' } })).toMatchObject({
      warnings: ['ETCD_VERSION has no effect: unknown setting'],
    })
  })
})

describe('output', () => {
  test('--version starts with the etcd API version', () => {
    const invocation = invoke({ words: ['--version'] })
    expect(invocation.kind === 'print' && invocation.text.split('\n')).toEqual([
      'etcd Version: 3.7.1',
      expect.stringMatching(/^metastore Version: [0-9]+\.[0-9]+\.[0-9]+/),
      `Node Version: ${process.versions.node}`,
    ])
  })

  test.each(['--help', '-h', '-help'])('%s lists every flag with its default', (word) => {
    const invocation = invoke({ words: [word] })
    const text = invocation.kind === 'print' ? invocation.text.replace(/\s+/g, ' ') : ''
    const flags = 'name data-dir wal-dir engine listen-client-urls advertise-client-urls'
      .concat(' initial-advertise-peer-urls initial-cluster initial-cluster-state')
      .concat(' listen-peer-urls initial-election-tick-advance wait-cluster-ready-timeout')
      .concat(' snapshot-catchup-entries')
      .concat(' initial-cluster-token heartbeat-interval election-timeout max-txn-ops')
      .concat(' max-request-bytes max-concurrent-streams watch-progress-notify-interval')
      .concat(' feature-gates log-level log-format config-file version help')
    for (const flag of flags.split(' ')) expect(text).toContain(` --${flag} `)
    for (const value of ['<name>.metastore', 'level', 'http://localhost:2379', '1572864', '10m']) {
      expect(text).toContain(`(default: ${value})`)
    }
    for (const heading of ['Member:', 'Cluster:', 'Limits:', 'Features:', 'Logging:', 'General:']) {
      expect(text).toContain(heading)
    }
    expect(text).toContain('ETCD_DATA_DIR')
  })

  test('no line of the help is wider than 100 characters', () => {
    const invocation = invoke({ words: ['--help'] })
    const lines = invocation.kind === 'print' ? invocation.text.split('\n') : []
    expect(lines.filter((line) => line.length > 100)).toEqual([])
  })
})
