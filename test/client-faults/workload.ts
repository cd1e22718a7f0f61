import { setTimeout as sleep } from 'node:timers/promises'
import * as v from 'valibot'
import type { Random } from '../../src/base/random.js'
import type { Client } from '../../src/index.js'
import { logPrefix, type Observations, type WatchLog } from './observations.js'
import { type Plan, ttlSeconds } from './plan.js'

export const topic = 'events'
export const partitions = 2
const Settings = v.object({ greeting: v.string() })

/** Besides those with the status `Unavailable`, the errors that faults may cause in a single request. */
const expectedCodes = ['deadline-exceeded', 'session-expired', 'lease-not-found', 'compacted']

/** What is written after the faults. Each recipe works again when it has caught up with it. */
export interface Marker {
  readonly sinceMs: number
  readonly revision: number
  readonly text: string
}

/** One client that runs all recipes of the manual. Nothing restarts a watch, live copy, registration, election or consumer. */
export class Workload {
  /** By recipe, whether it works again. */
  readonly probes = new Map<string, (marker: Marker) => boolean>()
  readonly #stop = new AbortController()
  readonly #calm = new AbortController()
  readonly #tasks: Promise<void>[] = []
  readonly #resources: AsyncDisposable[] = []
  #writes = 0

  constructor(
    readonly name: string,
    readonly client: Client,
    readonly plan: Plan,
    readonly seen: Observations,
    readonly random: Random,
  ) {}

  /** Starts the recipes that observe. Their watches exist when this resolves. */
  async observe(): Promise<void> {
    this.#watch()
    this.#watchIdleKeys()
    await this.#liveConfiguration()
    await this.#serviceDiscovery()
    if (this.plan.hasTopics) await this.#consume()
    await this.#persist(() => this.client.put(`started/${this.name}`, ''))
  }

  /** Starts the recipes that write. */
  act(): void {
    this.write()
    this.#lock()
    this.#elect()
    this.#workOnQueue()
    if (this.plan.hasTopics) this.#produce()
  }

  /** Makes locks and leadership change hands quickly, so that every client soon shows that it can get them. */
  calmDown(): void {
    this.#calm.abort()
  }

  /** Stops all recipes, but leaves the client open. */
  async stop(): Promise<void> {
    this.#calm.abort()
    this.#stop.abort()
    await Promise.all(this.#tasks)
    for (const resource of this.#resources) {
      await Promise.resolve(resource[Symbol.asyncDispose]()).catch(this.#tolerate('closing'))
    }
  }

  /** Starts only the puts, transactions and deletions. */
  write(): void {
    const nextKey = () => `${logPrefix}${this.name}/${++this.#writes}`
    this.#repeat('put', 200, async () => {
      const key = nextKey()
      await this.client.put(key, 'x'.repeat(this.random.below(10) === 0 ? 5000 : 10))
      this.seen.acknowledgedKeys.push(key)
    })
    this.#repeat('transact', 500, async () => {
      const key = nextKey()
      await this.client.transact(async (tx) => {
        tx.put(`${key}/a`, (await tx.get(`${key}/a`)) ?? '')
        tx.put(`${key}/b`, '')
      })
      this.seen.acknowledgedKeys.push(`${key}/a`, `${key}/b`)
    })
    this.#repeat('changing settings', 700, async () => {
      const key = `settings/${this.name}/${this.random.below(3)}`
      if (this.random.below(2) === 0) await this.client.delete(key)
      else await this.client.json(Settings).put(key, { greeting: `${this.#writes}` })
    })
  }

  /** After `compacted`, it continues at the current revision, as a program would after listing the prefix again. */
  #watch(): void {
    const { signal } = this.#stop
    let revision = 0
    this.probes.set('watch', (marker) => revision >= marker.revision)
    this.#run('watch', async () => {
      for (let from = 0; !signal.aborted;) {
        const log: WatchLog = { owner: this.name, from, events: [], wasCompacted: false }
        this.seen.watches.push(log)
        try {
          const changes = this.client.watch(logPrefix, { signal, ...(from > 0 && { from }) })
          for await (const change of changes) {
            log.events.push({ key: change.key, revision: change.revision })
            revision = change.revision
          }
          return
        } catch (error) {
          if (error.code !== 'compacted') throw error
          log.wasCompacted = true
          from = (await this.#persist(() => this.client.range('-'))).revision + 1
        }
      }
    })
  }

  /** More watches than the connection has streams. They get only the marker. */
  #watchIdleKeys(): void {
    const { signal } = this.#stop
    const values = Array.from<string | undefined>({ length: this.plan.idleWatches })
    this.probes.set('idle watches', ({ text }) => values.every((value) => value === text))
    for (const index of values.keys()) {
      this.#run('idle watch', async () => {
        for (let options = {}; !signal.aborted;) {
          try {
            for await (const { value } of this.client.watchKey('idle', { ...options, signal })) {
              values[index] = value
            }
            return
          } catch (error) {
            if (error.code !== 'compacted') throw error
            const { entries, revision } = await this.#persist(() => this.client.range('idle'))
            values[index] = entries[0]?.value
            options = { from: revision + 1 }
          }
        }
      })
    }
  }

  async #liveConfiguration(): Promise<void> {
    const onError = (error) => this.seen.report('error', `live copy: ${error.message}`)
    const json = this.client.json(Settings)
    const settings = await this.#persist(() => json.live('settings/', { onError }))
    this.#resources.push(settings)
    this.probes.set('live copy', ({ text }) => settings.get('settings/marker')?.greeting === text)
    this.probes.set('inSync', () => settings.inSync)
  }

  async #serviceDiscovery(): Promise<void> {
    const key = `services/${this.name}`
    const registration = await this.#persist(() => this.client.register(key, '', { ttlSeconds }))
    const instances = await this.#persist(() => this.client.live('services/'))
    this.#resources.push(registration, instances)
    this.probes.set(
      'registration',
      ({ text }) =>
        registration.registered && instances.get('services/marker') === text && instances.has(key),
    )
  }

  #lock(): void {
    const { signal } = this.#stop
    this.#repeat('lock', 20, async () => {
      await using lock = await this.client.lock('job', { ttlSeconds, signal })
      await this.#hold('lock', lock.lost)
    })
  }

  #elect(): void {
    const { signal } = this.#stop
    let leaderSeenMs = 0
    let ledMs = 0
    const lead = async (lost: AbortSignal) => {
      await this.#hold('leadership', lost)
      if (!lost.aborted) ledMs = performance.now()
    }
    this.probes.set('election', ({ sinceMs }) => ledMs > sinceMs)
    this.#run('election', async () => {
      while (!signal.aborted)
        await this.client.campaign('boss', this.name, lead, { ttlSeconds, signal })
    })
    this.probes.set('leaders', ({ sinceMs }) => leaderSeenMs > sinceMs)
    this.#run('leaders', async () => {
      for await (const _ of this.client.leaders('boss', { signal }))
        leaderSeenMs = performance.now()
    })
  }

  /** Half of the holders keep the lock until they lose it, so that faults meet a holder with a waiter behind it. */
  async #hold(name: string, lost: AbortSignal): Promise<void> {
    using _ = this.seen.hold(name, this.name, lost)
    const isBrief = this.plan.seed > 0 && this.random.below(2) === 0
    const untilMs = performance.now() + (isBrief ? 300 : Number.POSITIVE_INFINITY)
    do await sleep(100)
    while (!lost.aborted && !this.#calm.signal.aborted && performance.now() < untilMs)
  }

  /** The manual's worker throws when a request fails or its lease is lost, and is then started again. */
  #workOnQueue(): void {
    const { client } = this
    const queue = client.namespace('queue/').namespace(`${this.name}/`)
    const stop = this.#stop.signal
    let finishedMs = 0
    this.#repeat('adding a job', 1000, () => queue.put(`jobs/${++this.#writes}`, ''))
    this.#repeat('worker', 100, async () => {
      await using lease = await client.lease({ ttlSeconds })
      const signal = AbortSignal.any([stop, lease.lost])
      await using changes = queue.watch('', { signal })
      do {
        for await (const { key } of queue.scan('jobs/')) {
          if (stop.aborted) return
          const job = await queue.transact(async (tx) => {
            const job = await tx.get(key)
            if (job === undefined || (await tx.get(`claims/${key}`)) !== undefined) return undefined
            tx.put(`claims/${key}`, '', { lease })
            return job
          })
          if (job === undefined) continue
          await queue.transact((tx) => {
            tx.delete(key)
            tx.delete(`claims/${key}`)
          })
          finishedMs = performance.now()
        }
      } while (!(await changes.next()).done)
      lease.lost.throwIfAborted()
    })
    this.probes.set('worker', ({ sinceMs }) => finishedMs > sinceMs)
  }

  #produce(): void {
    const producer = this.client.topics.producer(topic)
    this.#resources.push(producer)
    this.#repeat('producer', 300, async () => {
      const value = `${this.name}/${++this.#writes}`
      await producer.send(value, this.random.below(2) === 0 ? { key: value } : {})
      this.seen.acknowledgedRecords.push(value)
    })
  }

  async #consume(): Promise<void> {
    const { name, seen } = this
    const values: string[] = []
    const nextOffsets = Array.from({ length: partitions }, () => 0)
    const markers = Array.from({ length: partitions }, () => '')
    seen.consumed.set(name, values)
    this.probes.set('consumer', ({ text }) => markers.every((marker) => marker.startsWith(text)))
    const onGap = ({ partition, from, to }) => {
      if (!seen.wasRestored) seen.report('topic', `${name} got a gap from ${from} to ${to}`)
      nextOffsets[partition] = to
    }
    const consumer = this.client.topics.consumer(topic, {
      name,
      autoCommit: true,
      onGap,
      signal: this.#stop.signal,
    })
    await consumer.ready()
    this.#run('consumer', async () => {
      for await (const { value, partition, offset } of consumer) {
        const expected = nextOffsets[partition]
        if (offset !== expected)
          seen.report('topic', `${name} got offset ${offset} for ${expected}`)
        nextOffsets[partition] = offset + 1
        values.push(value)
        if (value.startsWith('marker')) markers[partition] = value
      }
    })
  }

  /** Runs something that must outlive every fault. */
  #run(recipe: string, task: () => Promise<unknown>): void {
    const report = (how: string) => {
      if (this.#stop.signal.aborted) return
      this.seen.report('recovery', `${recipe} of ${this.name} stopped: ${how}`)
    }
    this.#tasks.push(
      task().then(
        () => report('no error'),
        (error) => report(`${error.code}: ${error.message}`),
      ),
    )
  }

  /** Repeats something that a fault may make fail. Unless it has another probe, it works again when it succeeds. */
  #repeat(recipe: string, pauseMs: number, step: () => Promise<unknown>): void {
    let succeededMs = 0
    this.probes.set(recipe, ({ sinceMs }) => succeededMs > sinceMs)
    this.#run(recipe, async () => {
      while (!this.#stop.signal.aborted) {
        await step().then(() => {
          succeededMs = performance.now()
        }, this.#tolerate(recipe))
        await sleep(pauseMs)
      }
    })
  }

  async #persist<T>(request: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await request()
      } catch (error) {
        if (this.#stop.signal.aborted || !isExpected(error)) throw error
        await sleep(100)
      }
    }
  }

  #tolerate(recipe: string) {
    return (error): void => {
      if (isExpected(error) || this.#stop.signal.aborted) return
      this.seen.report('error', `${recipe} failed with ${error.code}: ${error.message}`)
    }
  }
}

function isExpected(error): boolean {
  return error.status === 'Unavailable' || expectedCodes.includes(error.code)
}
