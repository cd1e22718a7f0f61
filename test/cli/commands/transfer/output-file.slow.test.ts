import { EventEmitter } from 'node:events'
import * as fs from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runCommand } from '../../../../src/cli/command.js'
import { runHook } from '../../../../src/cli/commands/transfer/shell-hook.js'
import { connectStore } from '../../../../src/client/index.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'

async function start() {
  const server = await createMetastore()
  const store = connectStore(server.endpoints, {})
  const folder = await temporaryFolder('output')
  onTestFinished(async () => {
    store.close()
    await server[Symbol.asyncDispose]()
    await folder.remove()
  })
  const run = (...words: string[]) => {
    const printed = { out: '', err: '' }
    const fake = Object.assign(new EventEmitter(), {
      argv: ['node', 'metastore', 'export', ...words, '--endpoints', server.endpoints.join()],
      env: { PATH: process.env.PATH, DIR: folder.path, ETCDCTL_PASSWORD: 'secret' },
      stdout: { write: (text: string) => (printed.out += text) },
      stderr: { write: (text: string) => (printed.err += text) },
    })
    const ended = runCommand(fake as never).then((code) => ({ code, ...printed }))
    return Object.assign(ended, { printed, signal: (name: string) => fake.emit(name) })
  }
  const put = (key: string, value: string, lease = 0n) =>
    store.put({ key: Buffer.from(key), value: Buffer.from(value, 'latin1'), lease })
  const path = (name: string) => join(folder.path, name)
  const read = (name: string) => fs.readFileSync(path(name), 'latin1')
  return { store, run, put, path, read, list: () => fs.readdirSync(folder.path).sort() }
}

test('writes one key byte for byte, and keeps names and credentials from the commands', async () => {
  const { run, put, path, read, list } = await start()
  await put('app.conf', '\0\xff$(exit 1)')
  await put('app.conf.bak', 'other')
  const name = "a '$(exit 1).conf"
  const copy = (to: string) => `test -z "$ETCDCTL_PASSWORD" && cp "$METASTORE_FILE" "$DIR/${to}"`
  const hooks = ['--check', copy('checked'), '--reload', copy('reloaded')]
  const result = await run('app.conf', '--format', 'raw', '--output', path(name), ...hooks)
  expect(result).toMatchObject({ code: 0, err: '' })
  expect(list().map(read)).toEqual(Array(3).fill('\0\xff$(exit 1)'))
  expect(fs.statSync(path(name)).mode & 0o777).toBe(0o600)
  expect((await run('app.conf.bak', '--format', 'raw')).out).toBe('other')
  expect((await run('app', '--format', 'raw')).err).toContain('key "app" not found')
})

test.each(['json', 'yaml', 'env', 'properties', 'nested-json', 'nested-yaml', 'toml'])(
  'writes %s as on standard output, and only if it changed',
  async (format) => {
    const { run, put, path, read } = await start()
    await put('a/db/host', 'x')
    const words = ['a/', '--format', format, '--output', path('out'), '--json']
    expect(JSON.parse((await run(...words)).out)).toMatchObject({ state: 'updated' })
    expect(read('out')).toBe((await run('a/', '--format', format)).out)
    await put('b', '1')
    expect(JSON.parse((await run(...words, '--reload', 'false')).out).state).toBe('unchanged')
  },
)

test('writes through links, keeps the mode, and rejects what is not a file', async () => {
  const { run, put, path, read } = await start()
  await put('k', 'new')
  fs.writeFileSync(path('real'), 'old')
  fs.chmodSync(path('real'), 0o664)
  const write = (file: string) => run('k', '--format', 'raw', '--output', file)
  for (const target of ['real', 'future']) {
    fs.symlinkSync(target, path(`${target}-link`))
    await write(path(`${target}-link`))
    expect([read(target), fs.readlinkSync(path(`${target}-link`))]).toEqual(['new', target])
  }
  expect(fs.statSync(path('real')).mode & 0o777).toBe(0o664)
  expect((await write(path('no/file'))).err).toContain('its directory does not exist')
  expect((await write(path('.'))).err).toContain('not a regular file')
})

test('keeps the old file if the new one would lose its ACL', async () => {
  const { run, put, path, read, list } = await start()
  await put('key', 'new')
  fs.writeFileSync(path('out'), 'old')
  fs.chmodSync(path('out'), 0o640)
  // As on a system whose `ls` reports an ACL, and which has no GNU cp.
  fs.writeFileSync(path('ls'), '#!/bin/sh\necho -rw-r-----+\n', { mode: 0o700 })
  vi.stubEnv('PATH', path(''))
  onTestFinished(() => void vi.unstubAllEnvs())
  const result = await run('key', '--format', 'raw', '--output', path('out'))
  expect(result).toMatchObject({ code: 1, err: expect.stringContaining('cannot keep its ACL') })
  expect([list(), read('out')]).toEqual([['ls', 'out'], 'old'])
})

test('keeps the old file after a failed check, without keys, or for a conflict', async () => {
  const { run, put, path, read, list } = await start()
  await put('a/x', '1')
  await put('a/x/y', '2')
  fs.writeFileSync(path('out'), 'old')
  for (const [problem, ...words] of [
    ['exited with code 3\nmetastore: why', 'a/', '--check', 'echo why; exit 3'],
    ['no keys start with "b/"', 'b/'],
    ['a/x/y', 'a/', '--format', 'nested-json'],
  ]) {
    const result = await run(...words, '--output', path('out'))
    expect(result).toMatchObject({ code: 1, err: expect.stringContaining(problem ?? '') })
    expect([list(), read('out')]).toEqual([['out'], 'old'])
  }
})

test('--watch marks leased keys, and a signal during a check leaves no candidate', async () => {
  const { store, run, put, path, read, list } = await start()
  await store.leaseGrant({ id: 7n, ttl: 100 })
  await put('a/x', '1', 7n)
  const check = 'grep -q hang "$METASTORE_FILE" || exit 0; touch "$DIR/hanging"; sleep 60'
  const watch = run('a/', '--output', path('out'), '--watch', '--check', check)
  await waitFor('the first write', () => watch.printed.out.includes('updated'))
  await put('a/x', 'hang')
  await waitFor('the check', () => list().includes('hanging'))
  watch.signal('SIGHUP')
  expect((await watch).code).toBe(0)
  expect(list()).toEqual(['hanging', 'out'])
  expect(JSON.parse(read('out')).entries).toEqual([{ key: 'a/x', value: '1', leased: true }])
})

test('a command that hangs is killed at the timeout', async () => {
  const clock = new FakeClock()
  const options = { name: 'reload', command: 'sleep 60; true', env: process.env, clock } as const
  const outcome = runHook(options, '', new AbortController().signal).catch(String)
  await clock.advance(30_000)
  expect(await outcome).toContain('--reload timed out after 30 s')
})

test('does not blank a file when only folder markers are left', async () => {
  const { run, put, path, list } = await start()
  await put('a/db/', '')
  expect((await run('a/', '--format', 'env', '--output', path('out'))).err).toContain('no keys')
  expect(list()).toEqual([])
})

test('requires a format for a file whose name rules out the default', async () => {
  const { run, put, path, list } = await start()
  await put('a/x', '1')
  for (const name of ['.env', '.env.local', 'nginx.conf', 'app.YML']) {
    expect((await run('a/', '--output', path(name))).err).toContain('requires --format')
  }
  await run('a/', '--output', path('a.json'))
  await run('a/', '--output', path('a.yaml'), '--yaml')
  expect(list()).toEqual(['a.json', 'a.yaml'])
})

test('a failed reload stays due for the next export, until it succeeds', async () => {
  const { run, put, path, list } = await start()
  await put('a/x', '1')
  const deploy = (reload: string) => run('a/', '--output', path('out'), '--reload', reload)
  expect([(await deploy('false')).code, (await deploy('false')).code]).toEqual([1, 1])
  expect(await deploy('true')).toMatchObject({ code: 0, out: expect.stringContaining('reloaded') })
  expect([(await deploy('false')).code, list()]).toEqual([0, ['out']])
})

test('merges several prefixes as run does', async () => {
  const { run, put } = await start()
  for (const key of ['a/db/host', 'a/port', 'a/prod/DB_HOST', 'ab/x']) await put(key, key)
  expect(await run('a', 'a/prod/', 'b/', '--format', 'env', '--required', 'a')).toEqual({
    code: 0,
    out: 'DB_HOST=a/prod/DB_HOST\nPORT=a/port\n',
    err: '',
  })
  for (const [problem, ...words] of [
    ['several prefixes require --format', 'a/', 'b/'],
    ['several prefixes require --format', 'a/', 'b/', '--format', 'raw'],
    ['no keys start with "b/"', 'b/', '--required', 'b/'],
    ['no keys start with "b/"; check the spelling', 'a/', 'b/', '--format', 'env'],
    ['add --all', 'a/', '', '--format', 'env'],
    ['not one of the prefixes', 'a/', '--required', 'b/'],
  ]) {
    const result = await run(...words)
    expect([result.code > 0, result.out]).toEqual([true, ''])
    expect(result.err).toContain(problem)
  }
})

test('--watch follows several prefixes, and keeps the file without a required one', async () => {
  const { store, run, put, path, read } = await start()
  const remove = (key: string) => store.deleteRange({ key: Buffer.from(key) })
  await put('a/x', '1')
  await put('b/x', '2')
  const flags = ['--format', 'env', '--required', 'a/', '--output', path('out'), '--watch']
  const watch = run('a/', 'b/', ...flags)
  await waitFor('the first write', () => watch.printed.out.includes('updated'))
  await remove('a/x')
  await put('b/x', '3')
  await waitFor('the report', () => watch.printed.err.includes('was not updated'))
  expect(read('out')).toBe('X=2\n')
  await put('a/x', '1')
  await remove('b/x')
  await waitFor('the update', () => read('out') === 'X=1\n')
  watch.signal('SIGTERM')
  expect((await watch).code).toBe(0)
})
