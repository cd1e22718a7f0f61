import { readdir } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { AdminService, KvService } from '../../src/api/grpc/generated/services.js'
import { PutRequest } from '../../src/wire/index.js'
import { ClusterProcesses, type MemberSpec } from '../support/cluster-processes.js'
import { type EngineName, engineNames } from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'

const defaultCatchUpEntries = 10_000
/** Use METASTORE_MISSED_ENTRIES=100000 for a long run. */
const missedEntries = Number(process.env.METASTORE_MISSED_ENTRIES ?? '10000')
const catchUpEntries = Math.min(missedEntries / 20, defaultCatchUpEntries)
const valueBytes = 256
const connections = 4
const putsUnderWay = 500
const longestReturnMs = 10_000

describe.each(engineNames)('a member with engine %s', (engine) => {
  test(`that missed ${missedEntries} entries catches up from a snapshot within 10 s`, {
    timeout: 60_000 + missedEntries * 3,
  }, async () => {
    await using folder = await temporaryFolder('absence')
    const flags = ['--snapshot-catchup-entries', `${catchUpEntries}`]
    await using cluster = await ClusterProcesses.start({ engine, folder: folder.path, flags })
    using clients = new ClusterClients(cluster.specs)
    const leader = await clients.agreedLeader(cluster.specs)
    const absent = cluster.specs.find((spec) => spec !== leader)
    if (absent === undefined) throw new Error('no follower')
    expect(await clients.put(absent, 'before', 'value')).toHaveProperty('response')
    await cluster.kill(absent)
    await putAll(leader)
    expect(await snapshotsTakenIn(absent, engine)).toEqual([])

    const startedMs = performance.now()
    await cluster.start(absent)
    const { commit } = await clients.of(leader).call(AdminService.getRaftStatus, {})
    await waitFor('the member has caught up', async () => {
      const { applied } = await clients.of(absent).call(AdminService.getRaftStatus, {})
      return applied >= commit
    })
    const returnMs = performance.now() - startedMs
    expect(returnMs).toBeLessThan(longestReturnMs)
    expect(await snapshotsTakenIn(absent, engine)).toHaveLength(1)
    await clients.converged(cluster.specs)
    process.stdout.write(
      `from the start to caught up after ${missedEntries} missed entries of ${valueBytes} bytes ` +
        `(${engine}): ${Math.round(returnMs)} ms\n`,
    )
  })
})

async function putAll(spec: MemberSpec): Promise<void> {
  const value = Buffer.alloc(valueBytes, 'value ')
  const clients = Array.from({ length: connections }, () => new RawClient(spec.endpoint))
  let next = 0
  const writers = Array.from({ length: putsUnderWay }, async (_, writer) => {
    const client = clients[writer % connections]
    while (next < missedEntries) {
      const request = PutRequest.create({ key: Buffer.from(`key ${next++}`), value })
      await client?.call(KvService.put, request)
    }
  })
  await Promise.all(writers)
  for (const client of clients) client.close()
}

/** Lists the files that exist only after a member has installed a snapshot from a peer. */
async function snapshotsTakenIn(
  { dataDirectory }: MemberSpec,
  engine: EngineName,
): Promise<readonly string[]> {
  if (engine === 'memory') return readdir(`${dataDirectory}/snapshots`)
  const names = await readdir(`${dataDirectory}/level`)
  return names.filter((name) => name.startsWith('state-'))
}
