import { expect, test } from 'vitest'
import { readConfiguration } from '../../../src/member/configuration/index.js'
import { restoreCommand } from '../../../src/member/decide/restore-command.js'

const settings = {
  name: 'a',
  'data-dir': '/data',
  'initial-advertise-peer-urls': 'http://a:2380',
  'initial-cluster': 'b=http://b:2380,a=http://a:2380',
  'backup-directory': '/my backups',
}
const members = (...names: string[]) =>
  names.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }))

function configured(file: object | undefined, flags = {}, environment = {}) {
  const given = { ...(file && { 'config-file': "/etc/a's.yaml" }), ...flags }
  const readFile = () => JSON.stringify(file)
  return readConfiguration({ flags: new Map(Object.entries(given)), environment, readFile })
    .configuration
}

const start = "metastore snapshot restore --from '/my backups'"
const withFile = `${start} --config-file '/etc/a'\\''s.yaml'`
const withFlags = `${start} --name a --data-dir /data --initial-advertise-peer-urls http://a:2380 --initial-cluster a=http://a:2380,b=http://b:2380 --initial-cluster-token etcd-cluster`
const overridable = { ...settings, 'flags-override-file': true }

test('names the configuration file if that describes the member', () => {
  expect(restoreCommand(configured(settings))).toBe(withFile)
  expect(restoreCommand(configured(settings), members('a', 'b'))).toBe(withFile)
  expect(restoreCommand(configured(settings, { name: 'ignored' }))).toBe(withFile)
  expect(restoreCommand(configured(overridable, { 'log-level': 'debug' }))).toBe(withFile)
})

test('spells out what flags or variables say', () => {
  expect(restoreCommand(configured(undefined, settings))).toBe(withFlags)
  expect(restoreCommand(configured(overridable, { name: 'a' }))).toBe(withFlags)
  expect(restoreCommand(configured(overridable, {}, { ETCD_DATA_DIR: '/data' }))).toBe(withFlags)
  const command = restoreCommand(configured(overridable, { 'wal-dir': '/wal', engine: 'memory' }))
  expect(command).toContain(' --wal-dir /wal --engine memory ')
})

test.each([
  { 'data-dir': 'data' },
  { 'data-dir': '' },
  { 'wal-dir': 'wal' },
  { 'initial-cluster': '', 'discovery-srv': 'example.test' },
])('does not rely on a file with %j', (change) => {
  expect(restoreCommand(configured({ ...settings, ...change }))).toMatch(/ --data-dir '?\//)
})

test('replaces an outdated member list, unless the member is not in the new one', () => {
  expect(restoreCommand(configured(settings), members('a', 'c'))).toBe(
    withFlags.replace('b=http://b', 'c=http://c'),
  )
  expect(restoreCommand(configured(settings), members('x', 'y'))).toBe(withFile)
})
