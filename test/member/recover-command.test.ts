import { expect, test } from 'vitest'
import { readConfiguration } from '../../src/member/configuration/index.js'
import { recoverCommand } from '../../src/member/recover-command.js'
import { setup } from './configuration/setup.js'

const settings = {
  name: 'a',
  'data-dir': '/data',
  'initial-advertise-peer-urls': 'http://a:2380',
  'initial-cluster': 'b=http://b:2380,a=http://a:2380',
  'backup-directory': '/my backups',
}

function configured(file: object | undefined, flags = {}, environment = {}) {
  const given = { ...(file && { 'config-file': "/etc/a's.yaml" }), ...flags }
  const readFile = () => JSON.stringify(file)
  return readConfiguration({ flags: new Map(Object.entries(given)), environment, readFile })
    .configuration
}

const start = 'metastore recover'
const withFile = `${start} --config-file '/etc/a'\\''s.yaml'`
const withFlags = `${start} --name a --data-dir /data --initial-advertise-peer-urls http://a:2380 --initial-cluster a=http://a:2380,b=http://b:2380 --initial-cluster-token etcd-cluster --backup-directory '/my backups'`
const overridable = { ...settings, 'flags-override-file': true }

test('names the configuration file if that describes the member', () => {
  expect(recoverCommand(configured(settings))).toBe(withFile)
  expect(recoverCommand(configured(settings, { name: 'ignored' }))).toBe(withFile)
  expect(recoverCommand(configured(overridable, { 'log-level': 'debug' }))).toBe(withFile)
})

test('spells out what flags or variables say', () => {
  expect(recoverCommand(configured(undefined, settings))).toBe(withFlags)
  expect(recoverCommand(configured(overridable, { name: 'a' }))).toBe(withFlags)
  expect(recoverCommand(configured(overridable, {}, { ETCD_DATA_DIR: '/data' }))).toBe(withFlags)
  const command = recoverCommand(configured(overridable, { 'wal-dir': '/wal', engine: 'memory' }))
  expect(command).toContain(' --wal-dir /wal --engine memory ')
})

test.each([
  { 'data-dir': 'data' },
  { 'data-dir': '' },
  { 'wal-dir': 'wal' },
  { 'backup-directory': 'backups' },
  { 'initial-cluster': '', 'discovery-srv': 'example.test' },
])('does not rely on a file with %j', (change) => {
  expect(recoverCommand(configured({ ...settings, ...change }))).toMatch(/ --data-dir '?\//)
})

test('has what it takes to reach the peers and the backup', () => {
  const secure = configured(overridable, {
    'listen-peer-urls': 'https://0.0.0.0:2380',
    'peer-cert-file': '/peer.crt',
    'peer-key-file': '/peer.key',
    'peer-trusted-ca-file': '/ca.crt',
    'backup-directory': 's3://bucket/prod',
    'backup-continuous': 'true',
  })
  const { peerTls, backups } = secure
  const { configuration, warnings } = setup({ words: recoverCommand(secure).split(' ').slice(2) })
  expect(configuration).toMatchObject({ peerTls, backups })
  expect(warnings).toEqual([])
})
