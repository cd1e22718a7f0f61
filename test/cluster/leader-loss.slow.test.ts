import { describe, expect, test } from 'vitest'
import { KvService } from '../../src/api/grpc/generated/services.js'
import { RangeRequest } from '../../src/wire/index.js'
import {
  ClusterProcesses,
  longElectionTimeoutFlags,
  longElectionTimeoutMs,
  type MemberSpec,
} from '../support/cluster-processes.js'
import { engineNames } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'
import { type AnsweredPut, UniquePuts } from './unique-puts.js'

/**
 * The number of leader kills; use METASTORE_LEADER_KILLS=10 for a long run. With fewer than three,
 * a single split vote would determine the median.
 */
const kills = Number(process.env.METASTORE_LEADER_KILLS ?? '3')
const longestMedianMs = 3000
const electionTimeoutMs = 1000
const everything = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) }

describe.each(engineNames)('a cluster with engine %s', (engine) => {
  test(`survives ${kills} SIGKILLs of its leader under load`, {
    timeout: 60_000 + kills * 30_000,
  }, async () => {
    await using folder = await temporaryFolder('leader')
    await using cluster = await ClusterProcesses.start({ engine, folder: folder.path })
    using clients = new ClusterClients(cluster.specs)
    const acknowledged: AnsweredPut[] = []
    const outagesMs: number[] = []
    for (let kill = 1; kill <= kills; kill++) {
      const leader = await clients.agreedLeader(cluster.specs)
      const load = new UniquePuts(cluster.endpoints, `load ${kill}`, 4)
      await waitFor('enough writes', () => load.acknowledged.length >= 300)
      const killedMs = performance.now()
      await cluster.kill(leader)
      const survivors = cluster.running
      outagesMs.push((await firstWrite(clients, survivors, kill)) - killedMs)
      expect(await clients.agreedLeader(survivors, 2 * electionTimeoutMs)).not.toBe(leader)
      const before = load.acknowledged.length
      await waitFor('writes after the election', () => load.acknowledged.length >= before + 100)
      await load.stop()
      acknowledged.push(...load.acknowledged)

      await cluster.start(leader)
      await clients.converged(cluster.specs)
    }
    for (const spec of cluster.specs) {
      expect(await missing(clients, spec, acknowledged)).toEqual([])
    }
    expect(median(outagesMs)).toBeLessThan(longestMedianMs)
    process.stdout.write(
      `first write after kill -9 of the leader (${engine}): ${outagesMs.map(Math.round).join(', ')} ms\n`,
    )
  })

  test('transfers leadership on graceful shutdown, without waiting for an election', {
    timeout: 60_000,
  }, async () => {
    await using folder = await temporaryFolder('handover')
    const flags = longElectionTimeoutFlags
    await using cluster = await ClusterProcesses.start({ engine, folder: folder.path, flags })
    using clients = new ClusterClients(cluster.specs)
    const leader = await clients.agreedLeader(cluster.specs)
    const { term } = await clients.leadership(leader)
    const others = cluster.specs.filter((spec) => spec !== leader)
    const load = new UniquePuts(
      others.map(({ endpoint }) => endpoint),
      'load',
      2,
    )
    await waitFor('enough writes', () => load.acknowledged.length >= 100)
    expect(await cluster.stop(leader)).toBe(0)
    const stopped = load.acknowledged.length
    await waitFor(
      'writes after the leadership transfer',
      () => load.acknowledged.length >= stopped + 100,
    )
    const successor = await clients.agreedLeader(others)
    await load.stop()

    expect(load.failures).toEqual([])
    expect(longestGapMs(load.acknowledged)).toBeLessThan(longElectionTimeoutMs / 2)
    expect((await clients.leadership(successor)).term).toBe(term + 1)
    expect(await missing(clients, successor, load.acknowledged)).toEqual([])
  })
})

/** Keeps writing to every survivor, and returns the time of the first acknowledgement. */
async function firstWrite(
  clients: ClusterClients,
  specs: readonly MemberSpec[],
  kill: number,
): Promise<number> {
  let endedMs: number | undefined
  let count = 0
  await waitFor('a write after the kill', () => {
    for (const spec of specs) {
      // Not awaited: a request forwarded to the dead leader is lost.
      void clients.put(spec, `first write ${kill}/${spec.name}/${count++}`, '').then((answer) => {
        if ('response' in answer) endedMs ??= performance.now()
      })
    }
    return endedMs !== undefined
  })
  return endedMs ?? Number.POSITIVE_INFINITY
}

/** Returns the puts that do not match the member's current data. */
async function missing(
  clients: ClusterClients,
  spec: MemberSpec,
  puts: readonly AnsweredPut[],
): Promise<readonly AnsweredPut[]> {
  const request = RangeRequest.create({ ...everything, keysOnly: true })
  const { kvs } = await clients.of(spec).call(KvService.range, request)
  const revisions = new Map(kvs.map(({ key, modRevision }) => [key.toString(), modRevision]))
  return puts.filter(({ key, revision }) => revisions.get(key) !== revision)
}

function longestGapMs(puts: readonly AnsweredPut[]): number {
  const ends = puts.map(({ endedMs }) => endedMs).sort((left, right) => left - right)
  return Math.max(...ends.slice(1).map((end, index) => end - (ends[index] ?? end)))
}

function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right)
  return sorted[Math.floor(sorted.length / 2)] ?? Number.POSITIVE_INFINITY
}
