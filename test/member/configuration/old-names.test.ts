import { describe, expect, test } from 'vitest'
import { variableOf } from '../../../src/member/configuration/settings/settings.js'
import { invoke, rejection } from './invoke.js'
import { setup } from './setup.js'

const noEffect = 'ignoring etcd settings that have no effect in metastore: '

/** The same setting as a flag, a variable and a file key. */
function everyForm(name: string, text: string) {
  return [
    setup({ words: [`--${name}=${text}`] }),
    setup({ environment: { [variableOf(name)]: text } }),
    setup({ file: `${name}: ${text}` }),
  ]
}

test.each([
  ['experimental-compact-hash-check-time', '7s', '--compact-hash-check-time=7s'],
  ['experimental-corrupt-check-time', '7s', '--corrupt-check-time=7s'],
  ['experimental-max-learners', '7', '--max-learners=7'],
  ['experimental-snapshot-catchup-entries', '7', '--snapshot-catchup-entries=7'],
  ['experimental-snapshot-catch-up-entries', '7', '--snapshot-catchup-entries=7'],
  ['experimental-wait-cluster-ready-timeout', '7s', '--wait-cluster-ready-timeout=7s'],
  ['experimental-warning-apply-duration', '7s', '--warning-apply-duration=7s'],
  ['experimental-warning-unary-request-duration', '7s', '--warning-unary-request-duration=7s'],
  ['experimental-watch-progress-notify-interval', '7s', '--watch-progress-notify-interval=7s'],
  ['experimental-initial-corrupt-check', 'True', '--feature-gates=InitialCorruptCheck=true'],
  ['experimental-compact-hash-check-enabled', 'false', '--feature-gates=CompactHashCheck=false'],
  ['experimental-enable-lease-checkpoint', 'true', '--feature-gates=LeaseCheckpoint=true'],
  ['log-output', 'stdout', '--log-outputs=stdout'],
])('%s=%s means %s', (name, text, present) => {
  const expected = setup({ words: [present] })
  expect(expected).not.toEqual(setup({}))
  expect(everyForm(name, text)).toEqual([expected, expected, expected])
})

test.each([
  'experimental-backend-bbolt-freelist-type',
  'experimental-bootstrap-defrag-threshold-megabytes',
  'experimental-compaction-batch-limit',
  'experimental-compaction-sleep-interval',
  'experimental-distributed-tracing-address',
  'experimental-distributed-tracing-instance-id',
  'experimental-distributed-tracing-sampling-rate',
  'experimental-distributed-tracing-service-name',
  'experimental-downgrade-check-time',
  'experimental-enable-distributed-tracing',
  'experimental-enable-v2v3',
  'experimental-memory-mlock',
  'experimental-peer-skip-client-san-verification',
  'experimental-stop-grpc-service-on-defrag',
  'experimental-txn-mode-write-with-shared-buffer',
  'config',
  'enable-v2',
  'next-cluster-version-compatible',
  'peer-election-timeout',
])('%s only causes one warning, which names it as it was given', (name) => {
  const { configuration } = setup({})
  expect(everyForm(name, '1')).toEqual(
    [`--${name}`, variableOf(name), `${name} in etcd.yaml`].map((origin) => ({
      configuration,
      warnings: [expect.stringContaining(origin)],
    })),
  )
})

describe('an old name beside its successor', () => {
  test.each([
    ['--experimental-corrupt-check-time=1s', '--corrupt-check-time=2s'],
    ['--experimental-initial-corrupt-check=true', '--feature-gates=InitialCorruptCheck=true'],
  ])('%s and %s are rejected, as in etcd', (...words) => {
    const [old, present] = words.map((word) => word.split('=')[0])
    expect(rejection({ words })).toBe(
      `${old}: cannot be combined with ${present}, which replaces it`,
    )
  })

  test('a flag overrides a variable, whichever has the old name', () => {
    const oldFlag = setup({
      words: ['--experimental-max-learners=2'],
      environment: { ETCD_MAX_LEARNERS: '3' },
    })
    expect(oldFlag).toEqual(setup({ words: ['--max-learners=2'] }))
    const oldVariable = setup({
      words: ['--max-learners=2'],
      environment: { ETCD_EXPERIMENTAL_MAX_LEARNERS: '3' },
    })
    expect(oldVariable).toEqual({
      configuration: oldFlag.configuration,
      warnings: ['ETCD_EXPERIMENTAL_MAX_LEARNERS has no effect: --max-learners replaces it'],
    })
  })

  test('in a file, the present name wins', () => {
    const file = 'feature-gates: LeaseCheckpoint=false\nexperimental-enable-lease-checkpoint: yes'
    expect(setup({ file })).toMatchObject({
      configuration: { leaseCheckpoints: false },
      warnings: [expect.stringContaining('feature-gates in etcd.yaml replaces it')],
    })
  })
})

describe('feature gates', () => {
  const both = { leaseCheckpoints: true, corruptionChecks: { beforeServing: true } }

  test.each([
    '--feature-gates=LeaseCheckpoint=true --feature-gates=InitialCorruptCheck=true',
    '--feature-gates=LeaseCheckpoint=true --experimental-initial-corrupt-check',
    '--feature-gates=AllAlpha=true',
  ])('%s enables both gates', (line) => {
    expect(setup({ words: line.split(' ') })).toMatchObject({ configuration: both, warnings: [] })
  })

  test('a named gate overrides AllAlpha in any order', () => {
    const words = ['--feature-gates=InitialCorruptCheck=false,AllAlpha=true']
    expect(setup({ words }).configuration.corruptionChecks.beforeServing).toBe(false)
  })

  test('gates without an effect join the one warning', () => {
    const words = ['--feature-gates=FastLeaseKeepAlive=true,PriorityRequest=false', '--max-wals=1']
    expect(setup({ words }).warnings).toEqual([
      `${noEffect}--max-wals, feature gate FastLeaseKeepAlive`,
    ])
  })

  test('an unknown gate is a warning, and the others apply', () => {
    const words = ['--feature-gates=FromNewerEtcd=false,leasecheckpoint=1,InitialCorruptCheck=true']
    expect(setup({ words })).toMatchObject({
      configuration: { leaseCheckpoints: false, corruptionChecks: { beforeServing: true } },
      warnings: [
        'ignoring unknown feature gate FromNewerEtcd',
        'ignoring unknown feature gate leasecheckpoint (did you mean LeaseCheckpoint?)',
      ],
    })
  })

  test('an invalid old switch is reported under its own name', () => {
    expect(rejection({ environment: { ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: 'x' } })).toBe(
      'ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: must be true or false, not "x"',
    )
  })
})

describe("Go's flag syntax", () => {
  test.each(['-debug', '--name', '--', '-h'])('%s can be a value', (value) => {
    const words = ['-initial-cluster-token', value, '-name', 'a']
    expect(setup({ words }).configuration).toMatchObject({ initialClusterToken: value, name: 'a' })
  })

  test('obsolete flags need no value', () => {
    expect(setup({ words: ['-v', '-force', '--name=a'] }).warnings).toEqual([
      `${noEffect}--force, --v`,
    ])
  })

  test.each(['--h', '-version', '--version=true'])('%s prints and exits', (word) => {
    expect(invoke({ words: [word] }).kind).toBe('print')
  })
})

test('an unknown variable gets a suggestion only if a name is close, and its value is not shown', () => {
  const environment = { ETCD_LOGLEVEL: 'warn', ETCD_PORT: '1', ETCD_ROOT_PASSWORD: 'secret' }
  expect(setup({ environment }).warnings).toEqual([
    'ETCD_LOGLEVEL has no effect: unknown setting (did you mean ETCD_LOG_LEVEL?)',
    'ETCD_PORT has no effect: unknown setting',
    'ETCD_ROOT_PASSWORD has no effect: unknown setting',
  ])
})
