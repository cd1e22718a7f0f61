import { mkdirSync, rmSync } from 'node:fs'
import { Counter, register } from 'prom-client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { asProgram } from '../../src/base/caller.js'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { type MemberSettings, MetastoreCluster, type MetastoreOptions } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { type Line, recordingLogger } from '../support/recording-logger.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'

async function startCluster(common: MemberSettings, options: MetastoreOptions = {}) {
  const folder = await temporaryFolder('embedded')
  onTestFinished(() => folder.remove())
  const urls = (await freePorts(3)).map((port, at) => ['abc'[at], `http://127.0.0.1:${port}`])
  const start = async (name: string, settings = common) => {
    const server = await createMetastore({
      name,
      initialCluster: Object.fromEntries(urls),
      dataDirectory: `${folder.path}/${name}`,
      settings,
      ...options,
    })
    onTestFinished(() => server.close())
    return server
  }
  const [a, , c] = await Promise.all([start('a'), start('b'), start('c')])
  await c.client.put('key', 'value')
  const memberId = c.store.getRaftStatus().nodeId
  const corruptC = () => a.replicatedStore.stopCorruptMember(memberId)
  return { c, start, memberId, corruptC, path: folder.path }
}

test('a member that lost its directory names the option that makes it rejoin', async () => {
  const { c, start, path } = await startCluster({})
  await c.close()
  rmSync(`${path}/c`, { recursive: true })
  await expect(start('c')).rejects.toThrow("start it with settings: { 'replace': 'c' } to rejoin")
  const { client } = await start('c', { replace: 'c' })
  expect(await client.get('key')).toBe('value')
})

test('a replacement does not repeat the auth setup before it has caught up', async () => {
  const { c, start, path } = await startCluster(
    {},
    { auth: { users: { gone: {} } }, logger: recordingLogger([]) },
  )
  await c.replicatedStore.auth.change({ userDelete: { name: 'gone' } }, asProgram)
  const before = c.replicatedStore.auth.status(asProgram)
  await c.close()
  rmSync(`${path}/c`, { recursive: true })
  const again = await start('c', { replace: 'c', 'wait-cluster-ready-timeout': '1ms' })
  expect(again.replicatedStore.auth.status(asProgram).authRevision).toBe(before.authRevision)
})

test('a running member replaces itself behind the same client and store', async () => {
  const onFatal = vi.fn()
  const { c, memberId, corruptC } = await startCluster(
    { 'auto-replace': true, 'auto-replace-after': '1s' },
    { onFatal },
  )
  const { client, store } = c
  await corruptC()
  await waitFor('c has a new ID', () => store.getRaftStatus().nodeId !== memberId)
  expect(await client.get('key')).toBe('value')
  expect(await client.topics.list()).toEqual([])
  expect((await fetch(`http://${c.endpoints[0]}/version`)).status).toBe(200)
  expect(onFatal).not.toHaveBeenCalled()
})

test('close cancels a rejoin', async () => {
  const [lines, onFatal] = [[] as Line[], vi.fn()]
  const { c, corruptC } = await startCluster(
    { 'auto-replace': true, 'auto-replace-after': '1h' },
    { onFatal, logger: recordingLogger(lines) },
  )
  await corruptC()
  await waitFor('c rejoins', () => lines.some(({ message }) => message.includes('rejoining')))
  await c.close()
  expect(onFatal).not.toHaveBeenCalled()
})

test('an empty server restores its own backup instead of its seed', async () => {
  await using folder = await temporaryFolder('embedded')
  const options = {
    dataDirectory: `${folder.path}/data`,
    seed: { key: 'seed' },
    settings: {
      'backup-directory': `${folder.path}/backup`,
      'backup-continuous': true,
      'restore-if-empty': true,
    },
  }
  mkdirSync(options.settings['backup-directory'])
  await using first = await createMetastore(options)
  await first.client.put('key', 'value')
  await waitFor('the write is archived', async () => {
    const response = await fetch(`http://${first.endpoints[0]}/metrics`)
    return (await response.text()).includes('metastore_archive_revision 3')
  })
  const beside = { ...options, dataDirectory: `${folder.path}/beside` }
  await expect(createMetastore({ ...beside, name: 'blog' })).rejects.toThrow('belongs to member')
  await expect(createMetastore(beside)).rejects.toThrow('a running member still writes')
  await first.close()
  rmSync(options.dataDirectory, { recursive: true })
  await using second = await createMetastore(options)
  expect(await second.client.get('key')).toBe('value')
})

test.each([
  ['', /MetastoreWarning: .*fatal error/],
  ['onFatal: (error) => console.log(error.code)', /^[a-z-]+\n$/],
])('a disk failure is reported, and the program exits, with { %s }', async (option, expected) => {
  await using folder = await temporaryFolder('embedded')
  const program = `
    const { Metastore } = await import('metastore-server')
    const { execFileSync } = await import('node:child_process')
    const server = (await Metastore.create({ dataDirectory: process.argv[1], ${option} })).ref()
    execFileSync('prlimit', ['--pid', process.pid, '--fsize=1'])
    await server.client.put('key', 'value').catch(() => {})`
  const args = ['--input-type=module', '-e', program, folder.path]
  const { code, output } = await StartedProcess.run({ command: process.execPath, args })
  expect(output).toMatch(expected)
  expect(code).toBe(0)
})

test('auth is rejected with an exposed peer port, and accepted on loopback without a warning', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  const auth = { users: {} }
  const [own, other] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  await (await createMetastore({ auth, initialCluster: { default: own } })).close()
  await (await MetastoreCluster.create(1, { auth })).close()
  expect(warn).not.toHaveBeenCalled()
  const initialCluster = { default: own, other }
  const listenPeerUrls = own.replace('127.0.0.1', '0.0.0.0')
  await expect(createMetastore({ auth, initialCluster, listenPeerUrls })).rejects.toThrow(
    "settings['peer-port-firewalled']",
  )
})

test("a scrape neither publishes nor changes the program's metrics", async () => {
  onTestFinished(() => register.clear())
  new Counter({ name: 'orders_total', help: 'Orders' }).inc()
  await using server = await createMetastore()
  const text = await (await fetch(`http://${server.endpoints[0]}/metrics`)).text()
  expect(text).toContain('process_cpu_seconds_total')
  expect(text).not.toContain('orders_total')
  expect(register.getMetricsAsArray().map(({ name }) => name)).toEqual(['orders_total'])
})
