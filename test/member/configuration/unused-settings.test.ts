import { expect, test } from 'vitest'
import { readConfiguration } from '../../../src/member/configuration/index.js'
import { fromFile, type Given, rejection } from './invoke.js'
import { setup } from './setup.js'

const file = 'data-dir: /d\nbackup-directory: /b\n'
const beside = (...words: string[]): Given => ({ words: [...fromFile, ...words], file })
const withLine = (line: string): Given => ({ words: fromFile, file: file + line })
const withVariables = (environment: Record<string, string>): Given => ({ ...beside(), environment })

test.each<[string, Given]>([
  ['--data-dir: would be ignored', beside('--data-dir=/other')],
  ['--backup-continuous: would be ignored', beside('--backup-continuous=false')],
  ['--trusted-ca-file: would be ignored', beside('--trusted-ca-file=ca')],
  ['ETCD_BACKUP_KEY_FILE: would be ignored', withVariables({ ETCD_BACKUP_KEY_FILE: 'key' })],
  ['ETCD_DATA_DIR: would be', { ...withVariables({ ETCD_DATA_DIR: '/d' }), file: 'name: a' }],
  ['did you mean backup-key-file?', withLine('backup-keyfile: key')],
  ['did you mean backup-key-file?', withLine('backup-key: key')],
  ['did you mean backup-key-file?', withLine('flags-override-file: true\nbackup-keyfile: key')],
  ['did you mean backup-directory?', withLine('backup-dir: /other')],
  ['did you mean data-dir?', withLine('data_dir: /other')],
  ['did you mean data-dir?', withLine('data-directory: /other')],
  ['backup-url in etcd.yaml: unknown setting', withLine('backup-url: s3://bucket')],
  ['did you mean client-transport-security?', withLine('client_transport_security: { a: b }')],
  ['did you mean trusted-ca-file?', withLine('peer-transport-security: { trusted-ca: ca }')],
  ['did you mean ETCD_DATA_DIR?', { environment: { ETCD_DATADIR: '/d' } }],
])('an unused protection stops the start: %s', (text, given) => {
  expect(rejection(given)).toContain(text)
})

test.each<[string, Given]>([
  ['the same path', beside('--data-dir=/d/')],
  ['a default', beside('--client-cert-auth=false', '--backup-every=1440m')],
  ['tuning flags', beside('--snapshot-count=1', '--bcrypt-cost=5', '--election-timeout=5000')],
  ["an image's or a unit's", withVariables({ ETCD_DATA_DIR: '/data', ETCD_NAME: 'host' })],
  ["a Service's", withVariables({ ETCD_SERVICE_HOST: 'h', ETCD_BACKUP_PORT: 'tcp://h:1' })],
  ["a script's", withVariables({ ETCD_BACKUP_DIR: '/other', ETCD_CA_CERT_FILE: 'ca' })],
  ['a misspelled key with the same value', withLine('data_dir: /d')],
  ['a misspelled key without a value', withLine('backup-keyfile: ""\nwal_dir:')],
  ['an unknown key', withLine('future-tuning: 1')],
])('an unused value only warns: %s', (_, given) => {
  const { configuration, warnings } = setup(given)
  expect(configuration).toEqual(setup({ file }).configuration)
  expect(warnings[0]).toContain('has no effect')
})

test('an S3 URL needs a bucket', () => {
  expect(rejection({ words: ['--backup-directory=s3://'] })).toContain('--backup-directory')
})

test.each(['', 'peer-'])('--%sclient-cert-auth needs a CA file', (prefix) => {
  const flags = ['cert-file=c', 'key-file=k', 'client-cert-auth'].map(
    (each) => `--${prefix}${each}`,
  )
  const words = [...flags, `--listen-${prefix || 'client-'}urls=https://127.0.0.1:1`]
  expect(rejection({ words })).toContain(`requires --${prefix}trusted-ca-file`)
})

function restoring(flags: Record<string, string>, environment = {}) {
  const sources = { flags: new Map(Object.entries(flags)), environment, readFile: () => file }
  return readConfiguration({ ...sources, isCommand: true }).configuration
}

test.each(['data-dir', 'initial-cluster-token', 'name'])('a restore never ignores --%s', (name) => {
  expect(() => restoring({ 'config-file': 'f', [name]: 'x' })).toThrow(
    `--${name}: would be ignored`,
  )
})

test("a restore's key may be for its source", () => {
  const environment = { METASTORE_BACKUP_KEY_FILE: 'key' }
  expect(restoring({ 'backup-key-file': 'key' }).backups).toBeUndefined()
  for (const flags of [
    { 'config-file': 'f', 'backup-key-file': 'key' },
    { 'backup-directory': '/b', 'backup-key-file': '' },
  ])
    expect(restoring(flags, environment).backups.keyFile).toBeUndefined()
})
