import { resolve } from 'node:path'
import { expect, test } from 'vitest'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import { settingNames, settings } from '../../../src/member/configuration/settings/settings.js'
import { fromFile, invoke, rejection } from './invoke.js'
import { setup } from './setup.js'

const section = (indent: string) =>
  `peer-transport-security:\n${indent}cert-file: c\n${indent}key-file: k`

test.each([
  ['strict-reconfig-check: No\nauto-promote: on', '--strict-reconfig-check=false --auto-promote'],
  ['name: no\ninitial-cluster-token: 1e3', '--name=no --initial-cluster-token=1e3'],
  ['quota-backend-bytes: 8.589934592e+09', '--quota-backend-bytes=8589934592'],
  ['max-txn-ops: 1_024\nheartbeat-interval: 0x10', '--max-txn-ops=1024 --heartbeat-interval=16'],
  ['experimental-corrupt-check-time: 6e10', '--corrupt-check-time=1m'],
  ['warning-unary-request-duration: 0', '--warning-unary-request-duration=0'],
  ['corrupt-check-time: -1', '--corrupt-check-time=-1ns'],
  ['Name: a\nDATA-DIR: /d', '--name=a --data-dir=/d'],
  ['name: a\ncors: ~\nlog-level: ""\nlisten-client-urls: ""\nlog-outputs: []', '--name=a'],
  ['initial-cluster-token: ""', '--initial-cluster-token='],
  ['name: &n a\ninitial-cluster-token: *n', '--name=a --initial-cluster-token=a'],
  ['<<: { name: a, max-txn-ops: 1 }\nmax-txn-ops: 2', '--name=a --max-txn-ops=2'],
  ['data-dir: >\n  /d\n', '--data-dir=/d'],
  ['{\n\t"name": "a",\n\t"ui": false,\n\t"wal-dir": null\n}', '--name=a --ui=false'],
  ['%YAML 1.1\n---\nname: y\n...\n---\n', '--name=y'],
  ['name:\ta\t# caf\ufffd', '--name=a'],
  ['name:\u00a0a', '--name=a'],
  ['name: a\nproxy: off\nenable-v2: no\ndiscovery-config:\n  token: ""', '--name=a'],
])('%j means %s', (file, line) => {
  expect(setup({ file })).toEqual(setup({ words: line.split(' ') }))
})

test.each(['\t', '\u00a0\u00a0', '\u200b  '])('a section can be indented with %j', (indent) => {
  expect(setup({ file: section(indent) })).toEqual(setup({ file: section('  ') }))
})

test('tabs and spaces can be mixed, also in a file that is indented as a whole', () => {
  const expected = setup({ file: section('  ') })
  expect(setup({ file: section('  ').replace('  ', '\t') })).toEqual(expected)
  expect(setup({ file: `  ${section('\t')}\n  ui: true` })).toEqual(expected)
})

test('an empty file causes a warning', () => {
  expect(setup({ file: '' }).warnings).toEqual([
    'etcd.yaml is empty, so all settings have their defaults',
  ])
})

test('every duration can be a number of nanoseconds', () => {
  const names = settingNames.filter((name) => settings[name].placeholder === '<duration>')
  const lines = names.map((name) => `${name}: 90000000000`)
  const words = names.map((name) => `--${name}=90s`)
  // Without these, the backup intervals cause warnings that name where they were set.
  lines.push('backup-directory: /backups', 'backup-continuous: true')
  words.push('--backup-directory=/backups', '--backup-continuous')
  expect(setup({ file: lines.join('\n') })).toEqual(setup({ words }))
})

test.each([
  [
    'log_level: warn',
    'log_level in etcd.yaml has no effect: unknown setting (did you mean log-level?)',
  ],
  ['"a\\nb": 1', 'a\\nb in etcd.yaml has no effect: unknown setting'],
  ['constructor: &a [*a]', 'constructor in etcd.yaml has no effect: unknown setting'],
  [
    'peer-transport-security: { peer-client-cert-auth: no }',
    'peer-transport-security.peer-client-cert-auth in etcd.yaml has no effect: unknown setting ' +
      '(did you mean client-cert-auth?)',
  ],
  ['name: b\nname: a', 'etcd.yaml: name is repeated at line 2; the last value is used'],
  ['NAME: b', 'NAME in etcd.yaml has no effect: name is also set'],
  ['---\nname: b', 'etcd.yaml: only the first YAML document is read, and another starts at line 2'],
])('%j causes a warning and changes nothing', (lines, warning) => {
  const file = lines.startsWith('name') ? lines : `name: a\n${lines}`
  const { configuration } = setup({ words: ['--name=a'] })
  expect(setup({ file })).toEqual({ configuration, warnings: [warning] })
})

test('a section overrides a top-level key in any order', () => {
  for (const file of [`peer-key-file: x\n${section(' ')}`, `${section(' ')}\npeer-key-file: x`]) {
    expect(setup({ file })).toMatchObject({
      configuration: { peerTls: { files: { key: { path: 'k' } } } },
      warnings: [expect.stringMatching(/^peer-key-file in etcd.yaml has no effect/)],
    })
  }
})

test('allowed-cn restricts clients too', () => {
  const file = `listen-client-urls: https://127.0.0.1:1
client-transport-security: { cert-file: c, key-file: k, trusted-ca-file: ca, allowed-cn: [a, b] }`
  expect(setup({ file }).configuration.clientTls?.clients).toMatchObject({
    isRequired: true,
    allowedCommonNames: ['a', 'b'],
  })
})

test('the discovery service is recognized in its own section', () => {
  const file = 'discovery-config: { client: { endpoints: [a] } }'
  expect(setup({ file }).configuration.discovery).toEqual({
    kind: 'service',
    origin: 'discovery-config.client.endpoints in etcd.yaml',
  })
})

test('warnings are limited', () => {
  const file = ['name: a', ...Array.from({ length: 99 }, (_, at) => `key${at}: 1`)].join('\n')
  expect(setup({ file }).warnings.slice(50)).toEqual(['etcd.yaml: further warnings are omitted'])
})

test.each([
  ['etcd:\n  name: a', 'contains no known setting; its first key is etcd'],
  ['ETCD_NAME=a\nETCD_DATA_DIR=/d', 'must contain settings of the form "name: value"'],
  ['---\n---\nname: a', 'only the first YAML document is read'],
  ['name: a\ndata-dir:/d\nui: true', 'invalid YAML'],
  ['name:\n  data-dir: /d', 'name in etcd.yaml: must be a single value'],
  ['peer-cert-allowed-cn: [{ a: b }]', 'must be a list of values'],
  ['max-txn-ops: 1.5', 'not "1.5"'],
  ['name: *missing', 'an alias has no anchor'],
  [`name: &a a\ncors: [${'*a,'.repeat(101)}]`, 'more than 100 YAML aliases'],
])('%j is rejected instead of misread', (file, problem) => {
  expect(rejection({ words: fromFile, file })).toContain(problem)
})

test.each(['name: a', 'flags-override-file: true'])(
  'only a flag or a variable confirms a first start, beside a file with %s',
  (file) => {
    const confirmed = { configuration: { confirmFirstStart: true }, warnings: [] }
    const environment = { ETCD_CONFIRM_FIRST_START: 'true' }
    expect(invoke({ file, words: [...fromFile, '--confirm-first-start'] })).toMatchObject(confirmed)
    expect(invoke({ file, words: fromFile, environment })).toMatchObject(confirmed)
    expect(invoke({ file: `${file}\nconfirm-first-start: true`, words: fromFile })).toMatchObject({
      configuration: { confirmFirstStart: false },
      warnings: [expect.stringContaining('has no effect: pass --confirm-first-start')],
    })
  },
)

test('flags and then variables override a file only if it says so', () => {
  const given = {
    words: [...fromFile, '--name=flag'],
    environment: { ETCD_NAME: 'x', ETCD_MAX_TXN_OPS: '2' },
  }
  const file = 'name: file\nmax-txn-ops: 1\nbcrypt-cost: 5'
  expect(invoke({ ...given, file }).configuration).toMatchObject({ name: 'file', maxTxnOps: 1 })
  expect(invoke({ ...given, file: `${file}\nflags-override-file: yes` })).toMatchObject({
    configuration: { name: 'flag', maxTxnOps: 2, bcryptCost: 5 },
    warnings: [],
  })
  expect(rejection({ ...given, file: 'flags-override-file: maybe' })).toContain(
    'flags-override-file in',
  )
})

test.each([
  ['', '.'],
  ['paths-relative-to-file: true', 'conf'],
])('with %j, the paths in a file start at %s, and those of flags never move', (option, start) => {
  const file = `${option}\nflags-override-file: true\ndata-dir: d\nbackup-directory: s3://bucket/p
log-outputs: [stderr, log]\nauth-token: jwt,sign-method=EdDSA,priv-key=jwt.key`
  const words = ['--config-file=conf/m.yaml', '--wal-dir=w']
  const { configuration } = readInvocation({ words, environment: {}, readFile: () => file })
  const { dataDirectory, logOutputs, jwt, walDirectory, backups } = configuration
  expect(
    [dataDirectory, logOutputs[1].path, jwt.privateKeyPath].map((path) => resolve(path)),
  ).toEqual(['d', 'log', 'jwt.key'].map((name) => resolve(start, name)))
  expect([logOutputs[0], walDirectory, backups.directory]).toEqual([
    'stderr',
    resolve('w'),
    's3://bucket/p',
  ])
})

test('--initial-auth is rejected if root could not log in', () => {
  expect(rejection({ words: ['--initial-auth'] })).toContain('nobody could log in as root')
})
