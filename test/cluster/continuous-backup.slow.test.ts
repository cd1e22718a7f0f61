import { mkdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { KvService, MaintenanceService } from '../../src/wire/generated/services.js'
import { HashKVRequest, RangeRequest } from '../../src/wire/index.js'
import { archivedThrough } from '../support/archive-progress.js'
import { ClusterProcesses, type MemberSpec } from '../support/cluster-processes.js'
import { entryPoint, startMember } from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { restoreArchive } from '../support/restore-archive.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { PutLoad } from './put-load.js'

test('the archive survives its writer and restores the hash of the cluster', async () => {
  await using folder = await temporaryFolder('continuous-backup')
  const archive = join(folder.path, 'archive')
  const flags = ['--backup-directory', archive, '--backup-continuous']
  await using cluster = await ClusterProcesses.start({
    engine: 'level',
    folder: folder.path,
    flags: [...flags, '--backup-segment-interval', '50ms'],
  })
  await archivedThrough(cluster.endpoints[0] as string)
  const writer = cluster.specs.find((spec) =>
    cluster.member(spec).process.output.includes('started a timeline'),
  ) as MemberSpec
  const { endpoint } = cluster.specs.find((spec) => spec !== writer) as MemberSpec

  const load = new PutLoad(endpoint, 'load', 4)
  await waitFor('the first writes', () => load.acknowledged.length >= 100)
  await archivedThrough(endpoint)
  await cluster.kill(writer)
  await load.stop()
  const later = new PutLoad(endpoint, 'later', 4)
  await waitFor('writes without the writer', () => later.acknowledged.length >= 100)
  await later.stop()
  const revision = await archivedThrough(endpoint)
  const hash = await hashOf(endpoint, revision)
  await cluster[Symbol.asyncDispose]()

  expect(await snapshotCommand('list', archive, '--verify')).toEqual([
    0,
    expect.stringContaining('checked 1 period'),
  ])
  const dataDirectory = join(folder.path, 'restored')
  expect((await restoreArchive(archive, dataDirectory)).replayed.revision).toBe(revision)
  await using restored = await startMember({ engine: 'level', dataDirectory })
  expect(await hashOf(restored.endpoint, revision)).toBe(hash)
}, 60_000)

test('--restore-if-empty brings back a cluster that has lost every volume', async () => {
  await using folder = await temporaryFolder('restore-if-empty')
  const archive = join(folder.path, 'archive')
  await mkdir(archive)
  const flags = ['--backup-directory', archive, '--backup-continuous', '--restore-if-empty']
  await using cluster = await ClusterProcesses.start({
    engine: 'level',
    folder: folder.path,
    flags,
  })
  const [endpoint] = cluster.endpoints
  const load = new PutLoad(endpoint, 'load', 4)
  await waitFor('the writes', () => load.acknowledged.length >= 100)
  await load.stop()
  await archivedThrough(endpoint)
  const before = await keysOf(endpoint)

  for (const spec of cluster.specs) await cluster.kill(spec)
  for (const { dataDirectory } of cluster.specs) await rm(dataDirectory, { recursive: true })
  await Promise.all(cluster.specs.map((spec) => cluster.start(spec)))
  for (const each of cluster.endpoints) expect(await keysOf(each)).toEqual(before)
}, 60_000)

async function keysOf(endpoint: string) {
  const client = new RawClient(endpoint)
  try {
    const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0), serializable: true }
    const { header, kvs } = await client.call(KvService.range, RangeRequest.create(everything))
    return [header.clusterId, ...kvs.map(({ key, modRevision }) => `${key} ${modRevision}`)]
  } finally {
    client.close()
  }
}

async function snapshotCommand(...words: string[]): Promise<[number | null, string]> {
  const args = [entryPoint, 'snapshot', ...words]
  const { code, output } = await StartedProcess.run({ command: process.execPath, args })
  return [code, output]
}

async function hashOf(endpoint: string, revision: number): Promise<number> {
  const client = new RawClient(endpoint)
  try {
    return (await client.call(MaintenanceService.hashKv, HashKVRequest.create({ revision }))).hash
  } finally {
    client.close()
  }
}
