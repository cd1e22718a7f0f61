import { prefixRange } from '../../../src/base/encoding/bytes.js'
import { hasCode, messageOf } from '../../../src/base/errors/errors.js'
import { AppendRequest, CreateTopicRequest, ReadRequest } from '../../../src/wire/index.js'
import { bytes } from '../../support/requests.js'
import { Violation } from '../check/violation.js'
import { asUser, enableAuth, verifyAccess } from './access.js'
import type { Site } from './site.js'

const topic = 'events'
const settingCount = 20
const settingsPrefix = 'w/settings/'
const heartbeatLease = 7n
const turnMs = 2000
const payloadBytes = 1000

/** An application whose live data has a constant size: heartbeats, locks, settings and a topic. */
export class Traffic {
  readonly acknowledged = { heartbeats: 0, locks: 0, settings: 0, records: 0 }
  readonly #site: Site
  #turn = 0
  #violation: Violation | undefined

  constructor(site: Site) {
    this.#site = site
  }

  async start(recordRetentionMs: number): Promise<void> {
    const site = this.#site
    await site.settle()
    await enableAuth(site)
    await site.retry('the application is installed', async () => {
      const { store, topics } = site.servicesOf()
      const config = [{ name: 'retention.ms', value: `${recordRetentionMs}` }]
      const layout = { name: topic, partitions: 1, replicationFactor: 3 }
      await topics.create(CreateTopicRequest.create(layout), {})
      await topics.alterConfig({ name: topic, config }, {})
      await store.leaseGrant({ id: heartbeatLease, ttl: 120 })
      for (let at = 0; at < settingCount; at++) await this.#changeSetting(at)
    })
    let dueMs = 0
    site.onStep = () => {
      if (this.#violation) throw this.#violation
      if (site.cluster.clock.nowMs() < dueMs) return
      dueMs = site.cluster.clock.nowMs() + turnMs
      this.#takeTurn()
    }
  }

  /** Stops the traffic, and returns a check that the cluster still has its data and accepts more. */
  async finish(): Promise<() => Promise<void>> {
    const site = this.#site
    site.onStep = () => {}
    await site.wait(10_000)
    if (this.#violation) throw this.#violation
    site.servedMs = 0
    const { baseOffset } = await site.retry('a record is appended', () => this.#append())
    const read = () => site.retry('the data can be read', () => this.#read(baseOffset))
    const expected = await read()
    return async () => {
      if ((await read()) !== expected) throw new Violation('the restored data differs')
      await site.retry('writes resume', () => Promise.all([this.#beat(), this.#append()]))
      await verifyAccess(site)
    }
  }

  #takeTurn(): void {
    const turn = ++this.#turn
    this.#count('heartbeats', this.#beat())
    if (turn % 2 === 0) this.#count('locks', this.#lock())
    if (turn % 4 === 1) this.#count('records', this.#append())
    // The other half keep their first version through every compaction.
    if (turn % 4 === 3) {
      this.#count('settings', this.#changeSetting(this.#site.below(settingCount / 2)))
    }
  }

  #count(kind: keyof Traffic['acknowledged'], write: Promise<unknown>): void {
    write.then(
      () => this.acknowledged[kind]++,
      (error) => {
        if (!hasCode(error, 'no-space')) return
        this.#violation ??= new Violation(`${kind} stopped for lack of space: ${messageOf(error)}`)
      },
    )
  }

  async #beat(): Promise<void> {
    const site = this.#site
    const { store } = site.servicesOf()
    const sentMs = site.cluster.clock.nowMs()
    const key = bytes(`w/hosts/${this.#turn % 5}`)
    await store.put({ key, value: this.#payload(), lease: heartbeatLease }, asUser)
    site.servedMs = Math.max(site.servedMs, sentMs)
    await store.leaseKeepAlive({ id: heartbeatLease }, asUser)
  }

  /** Every lock has a key of its own. Some holders die, and leave it to expire. */
  async #lock(): Promise<void> {
    const { store } = this.#site.servicesOf()
    const { id } = await store.leaseGrant({ ttl: 5 }, asUser)
    await store.put({ key: bytes(`w/locks/${id}`), lease: id }, asUser)
    if (this.#site.below(4) > 0) await store.leaseRevoke({ id }, asUser)
  }

  async #changeSetting(number: number): Promise<void> {
    const setting = { key: bytes(settingsPrefix + number), value: bytes(`${this.#turn}`) }
    await this.#site.servicesOf().store.put(setting, asUser)
  }

  async #append() {
    const request = AppendRequest.create({ topic, records: Array(3).fill(this.#payload()) })
    return this.#site.servicesOf().topics.append(request, {})
  }

  #payload(): Buffer {
    return Buffer.alloc(payloadBytes, `${this.#turn} `)
  }

  async #read(offset: number): Promise<string> {
    const { store, topics } = this.#site.servicesOf()
    const { kvs } = await store.range(prefixRange(settingsPrefix), asUser)
    const { records } = await topics.read(ReadRequest.create({ topic, offset }), {})
    if (kvs.length !== settingCount || records.length === 0) throw new Error('some is missing')
    return [...kvs.map(({ key, value }) => `${key}=${value}`), ...records].join()
  }
}
