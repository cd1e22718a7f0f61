import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { settingsType, settingsTypePath } from '../../scripts/generate/settings-type.js'
import { configurationFrom, type MetastoreOptions } from '../../src/embed/metastore.js'
import { OptionNames } from '../../src/embed/option-names.js'
import { MetastoreCluster } from '../../src/index.js'

test('the type of the option is generated from the current table', () => {
  expect(readFileSync(settingsTypePath, 'utf8')).toBe(settingsType())
})

test('settings of every type replace the embedded defaults', () => {
  const configuration = configurationFrom({
    initialCluster: { a: 'http://127.0.0.1:1' },
    settings: {
      name: 'a',
      'data-dir': '/data',
      'row-cache-bytes': 5,
      'auto-replace': true,
      'auto-replace-after': '2s',
      'host-whitelist': ['a', 'b'],
      'cert-file': 'crt',
      'key-file': 'key',
      replace: undefined,
    },
  })
  expect(configuration).toMatchObject({
    dataDirectory: '/data',
    engine: 'level',
    rowCacheBytes: 5,
    autoReplace: true,
    autoReplaceAfterMs: 2000,
    allowedHosts: ['a', 'b'],
    listenClientUrls: [{ isSecure: true }],
    listenPeerUrls: [{ port: 1 }],
  })
})

test('a switch that is off requires nothing and conflicts with nothing', () => {
  const settings = { 'force-new-cluster': false, 'initial-auth': false }
  expect(configurationFrom({ auth: { users: {} }, settings }).dataDirectory).toBeUndefined()
})

test.each<[string, unknown, string, MetastoreOptions?]>([
  ['auto-replac', true, 'unknown setting'],
  ['log-level', 'info', 'belongs to the process'],
  ['io-threads', 1, 'belongs to the process'],
  ['auto-replace', 'no', 'must be a boolean'],
  ['backup-every', 1000, 'must be a string such as "30s"'],
  ['cors', [1], 'must be a string or an array'],
  ['peer-cert-allowed-cn', [], 'must not be empty'],
  ['max-learners', -1, 'must be'],
  ['data-dir', 'a', 'conflicts with dataDirectory', { dataDirectory: 'b' }],
  ['max-txn-ops', 1, 'conflicts with maxTxnOps', { maxTxnOps: 2 }],
  ['listen-client-urls', 'http://127.0.0.1:1', 'conflicts with host and port', { port: 0 }],
  ['initial-auth', true, 'conflicts with auth', { auth: { users: {} } }],
  ['wal-dir', 'wal', 'requires a dataDirectory'],
  ['enable-log-rotation', true, 'requires an auditLog'],
  ['restore-if-empty', true, "requires settings['backup-directory']"],
  ['backup-key-file', '', 'must not be empty'],
  ['backup-key-file', 'key', "requires settings['backup-directory']"],
])('rejects %s: %j', (name, value, problem, others) => {
  expect(() => configurationFrom({ ...others, settings: { [name]: value } })).toThrow(
    `settings['${name}']: ${problem}`,
  )
})

test('a test cluster rejects settings', async () => {
  await expect(MetastoreCluster.create(1, { settings: {} } as object)).rejects.toThrow(
    'settings: not',
  )
})

test.each([
  ['requires --peer-cert-file', "requires settings['peer-cert-file']"],
  ['correct --data-dir, or', 'correct dataDirectory, or'],
  ["start it with --replace 'a b' to", "start it with settings: { 'replace': 'a b' } to"],
  [
    'with --initial-cluster-state=existing.',
    "with settings: { 'initial-cluster-state': 'existing' }.",
  ],
  [
    'run: metastore recover --name a\nomit --ui',
    "run: metastore recover --name a\nomit settings['ui']",
  ],
  ['not "a --name", /x/--name or --from', 'not "a --name", /x/--name or --from'],
])('names options in %j', (text, expected) => {
  const names = new OptionNames(new Map([['data-dir', { origin: 'dataDirectory', text: 'a' }]]))
  expect(names.inText(text)).toBe(expected)
})
