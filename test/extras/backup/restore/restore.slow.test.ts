import { existsSync } from 'node:fs'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { freePorts } from '../../../../src/embed/testing/free-ports.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { bytes, rejection } from '../../../support/requests.js'
import { snapshotCommand } from '../../../support/snapshot-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

/** Writes a snapshot with some history and a lease. Returns its KV hash. */
async function writeSnapshot(file: string): Promise<number> {
  await using server = await createMetastore()
  const { store } = server
  await store.leaseGrant({ id: 5n, ttl: 600 })
  for (let index = 0; index < 300; index++) {
    await store.put({ key: bytes(`k${index % 200}`), value: bytes('v'.repeat(index)), lease: 5n })
  }
  await store.deleteRange({ key: bytes('k7') })
  const pieces: Buffer[] = []
  for await (const { blob } of store.snapshot()) pieces.push(blob)
  await writeFile(file, Buffer.concat(pieces))
  return (await store.hashKv({})).hash
}

test('three members restored from one snapshot form a new cluster with its data', async () => {
  await using folder = await temporaryFolder('restore')
  const file = `${folder.path}/snapshot.db`
  await writeSnapshot(file)
  const names = ['a', 'b', 'c']
  const ports = await freePorts(names.length)
  const initialCluster = Object.fromEntries(
    names.map((name, at) => [name, `http://127.0.0.1:${ports[at]}`]),
  )
  for (const name of names) {
    const [code, printed] = await snapshotCommand(
      'restore',
      file,
      '--data-dir',
      `${folder.path}/${name}`,
      '--name',
      name,
      '--initial-advertise-peer-urls',
      String(initialCluster[name]),
      '--initial-cluster',
      names.map((each) => `${each}=${initialCluster[each]}`).join(),
    )
    expect([code, printed]).toEqual([0, expect.stringContaining('revision 3757383134')])
    expect(printed).toContain('\rrestoring: 301 changes')
    expect(printed).not.toContain('a lease that expires')
    expect(printed).toMatch(/watches are canceled.*\n.*locks and elections/)
  }
  const servers = await Promise.all(
    names.map((name) =>
      createMetastore({ name, initialCluster, dataDirectory: `${folder.path}/${name}` }),
    ),
  )
  const [first, second] = servers.map(({ store }) => store)
  const put = await first?.put({ key: bytes('k8'), value: bytes('new'), prevKv: true })
  expect(put?.prevKv?.value.length).toBe(208)
  expect(put?.header?.revision).toBe(3_757_383_135)
  expect((await second?.range({ key: bytes('k8') }))?.kvs[0]?.value).toEqual(bytes('new'))
  expect((await second?.leaseTimeToLive({ id: 5n, keys: true }))?.keys.length).toBe(198)
  const old = second?.range({ key: bytes('k8'), revision: 100 }) ?? Promise.resolve()
  expect(await rejection(old)).toBe('compacted')
  await Promise.all(servers.map((server) => server.close()))
})

test.each(['level', 'memory'] as const)(
  'preserves revisions and history on request, with engine %s',
  async (engine) => {
    await using folder = await temporaryFolder('restore')
    const [file, dataDirectory] = [`${folder.path}/snapshot.db`, `${folder.path}/data`]
    const hash = await writeSnapshot(file)
    const flags = ['--data-dir', dataDirectory, '--engine', engine, '--bump-revision', '0']
    expect(await snapshotCommand('restore', file, ...flags)).toEqual([
      0,
      expect.stringMatching(
        /can miss events.*\n.*locks.*\n.*1 lease, .*past revision 302, .*watchers miss events/,
      ),
    ])
    for (const start of ['first', 'second']) {
      await using server = await createMetastore({ dataDirectory, engine })
      expect((await server.store.hashKv({})).hash, start).toBe(hash)
      const { kvs } = await server.store.range({ key: bytes('k7'), revision: 10 })
      expect(kvs[0]?.value).toEqual(bytes('v'.repeat(7)))
    }
    const before = await readdir(dataDirectory)
    const [code, printed] = await snapshotCommand('restore', file, ...flags)
    expect([code, printed]).toEqual([1, expect.stringContaining('already contains member data')])
    const [, advice] = await snapshotCommand('restore', dataDirectory, ...flags)
    expect(advice).toContain(`metastore recover --from ${dataDirectory}`)
    expect(await readdir(dataDirectory)).toEqual(before)
  },
)

test('rejects a corrupt snapshot with its location, and writes nothing', async () => {
  await using folder = await temporaryFolder('restore')
  const [file, dataDirectory] = [`${folder.path}/snapshot.db`, `${folder.path}/data`]
  await writeSnapshot(file)
  const whole = await readFile(file)
  const otherValue = Buffer.from(whole)
  otherValue.write('w', whole.lastIndexOf('vvvv'))
  for (const [content, problem] of [
    [whole.subarray(0, 50_000), 'damaged at byte 50000: file is truncated'],
    [Buffer.concat([whole.subarray(0, 16_384), Buffer.alloc(4096)]), 'damaged at byte'],
    [otherValue, 'SHA-256 checksum mismatch'],
    [bytes('something else'), 'not a bbolt database'],
  ] as const) {
    await writeFile(file, content)
    const [code, printed] = await snapshotCommand('restore', file, '--data-dir', dataDirectory)
    expect([code, printed]).toEqual([1, expect.stringContaining(`${file}: `)])
    expect(printed).toContain(problem)
    expect(printed.trim().split('\n').length).toBe(1)
    expect(existsSync(dataDirectory)).toBe(false)
  }
})
