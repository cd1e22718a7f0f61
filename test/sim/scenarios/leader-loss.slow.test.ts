import { describe, expect, test } from 'vitest'
import { watchRequest } from '../../support/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { durationMs, engineFlags, expectEqualData, leaderFirst, put } from './requests.js'

const electionTimeoutMs = 1000

/** Puts a new key through each named member every 20 ms, without waiting for responses. */
class Writers {
  readonly acknowledged: { key: string; revision: number; startMs: number; endMs: number }[] = []
  readonly failures: unknown[] = []
  readonly #cluster: SimulatedCluster
  #isStopped = false

  constructor(cluster: SimulatedCluster, names: readonly string[]) {
    this.#cluster = cluster
    for (const name of names) this.#write(name)
  }

  async acknowledge(count: number): Promise<void> {
    const total = this.acknowledged.length + count
    await this.#cluster.until(() => this.acknowledged.length >= total)
  }

  /** Stops writing, and checks that all running members have every acknowledged put. */
  async verify(): Promise<void> {
    const cluster = this.#cluster
    this.#isStopped = true
    await cluster.advance(1000)
    await expectEqualData(cluster)
    for (const name of cluster.running) {
      const everything = { key: Buffer.from([0]), rangeEnd: Buffer.from([0]) }
      const { kvs } = await cluster.complete(cluster.store(name).range(everything))
      const stored = new Map(kvs.map(({ key, modRevision }) => [String(key), modRevision]))
      const lost = this.acknowledged.filter(({ key, revision }) => stored.get(key) !== revision)
      expect(lost).toEqual([])
    }
  }

  #write(name: string): void {
    if (this.#isStopped) return
    const { clock } = this.#cluster
    clock.schedule(20, () => this.#write(name))
    const startMs = clock.nowMs()
    const key = `${name}/${startMs}`
    this.#cluster
      .machine(name)
      .member?.store.put({ key: Buffer.from(key) })
      .then(
        ({ header }) => {
          const revision = header?.revision ?? 0
          this.acknowledged.push({ key, revision, startMs, endMs: clock.nowMs() })
        },
        (error: unknown) => this.failures.push(error),
      )
  }
}

test.each([1, 2, 3])(
  'a leader that loses power is replaced within the election timeouts (seed %i)',
  async (seed) => {
    const cluster = await SimulatedCluster.start({ seed })
    const leader = await cluster.converged()
    const { term } = cluster.store(leader).getRaftStatus()
    cluster.kill(leader, 'power')
    const tookMs = await durationMs(cluster, () => cluster.converged())
    const elections = cluster.store(await cluster.converged()).getRaftStatus().term - term
    expect(elections).toBeGreaterThan(0)
    // Votes may be split. Each election starts within two election timeouts, and the last one
    // completes within one more.
    expect(tookMs).toBeLessThan((2 * elections + 1) * electionTimeoutMs)
  },
)

describe.each(engineFlags)('a cluster with %s', (engine) => {
  test('is ready without waiting for an election timeout', async () => {
    const cluster = await SimulatedCluster.start({ flags: [engine, '--election-timeout=5000'] })
    expect(cluster.clock.nowMs()).toBeLessThan(3000)
  })

  test('keeps every acknowledged write through three kills of its leader', async () => {
    const cluster = await SimulatedCluster.start({ flags: [engine] })
    const outagesMs: number[] = []
    for (let kill = 0; kill < 3; kill++) {
      const leader = await cluster.converged()
      const writers = new Writers(cluster, cluster.running)
      await writers.acknowledge(30)
      cluster.kill(leader)
      const killedMs = cluster.clock.nowMs()
      const hasResumed = () => writers.acknowledged.some(({ startMs }) => startMs > killedMs)
      outagesMs.push(await durationMs(cluster, () => cluster.until(hasResumed)))
      await writers.acknowledge(30)
      await cluster.start(leader)
      await writers.verify()
    }
    expect(Math.max(...outagesMs)).toBeLessThan(electionTimeoutMs / 4)
  })

  test('transfers leadership on graceful shutdown, without waiting for an election', async () => {
    const cluster = await SimulatedCluster.start({ flags: [engine] })
    const [leader, ...others] = await leaderFirst(cluster)
    const { term } = cluster.store(leader).getRaftStatus()
    const writers = new Writers(cluster, others)
    await writers.acknowledge(30)
    await cluster.stop(leader)
    expect(cluster.machine(leader).failure).toBeUndefined()
    await writers.acknowledge(30)
    await writers.verify()

    expect(writers.failures).toEqual([])
    const slowestMs = Math.max(...writers.acknowledged.map(({ startMs, endMs }) => endMs - startMs))
    expect(slowestMs).toBeLessThan(electionTimeoutMs / 2)
    expect(cluster.store(await cluster.converged()).getRaftStatus().term).toBe(term + 1)
  })

  test('stops a member with an open watch within 1.5 s', async () => {
    const cluster = await SimulatedCluster.start({ names: ['a'], flags: [engine] })
    cluster
      .store('a')
      .watch({ send: () => true })
      .create(watchRequest({}))
    await put(cluster, 'a', 'key', 'value')
    expect(await durationMs(cluster, () => cluster.stop('a'))).toBeLessThan(1500)
  })
})
