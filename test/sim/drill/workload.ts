import { hasCode } from '../../../src/base/errors/errors.js'
import {
  AppendRequest,
  CreateTopicRequest,
  DescribeQuorumRequest,
  ReadRequest,
} from '../../../src/wire/index.js'
import { bytes } from '../../support/requests.js'
import { Violation } from '../check/violation.js'
import { asUser, enableAuth, verifyAccess, writtenRange } from './access.js'
import { Probes } from './probes.js'
import type { Site } from './site.js'
import { Watcher } from './watcher.js'

const topic = 'orders'
const lease = 7n

interface Appended {
  readonly partition: number
  readonly offset: number
  readonly text: string
  /** Since when a backup can copy it: its acknowledgement, or the end of its partition's hold. */
  atMs: number
}

/** What must survive a procedure that gives up the newest writes. */
export interface Kept {
  readonly revision: number
  /** Whether watchers lose the history. */
  readonly isCompacted: boolean
  hasRecord(record: Appended): boolean
  /** Whether a backup lacks the record until its partition resumes. Default: none does. */
  isHeld?(record: Appended): boolean
}

/** Writes and watches keys as a restricted user, appends records, and remembers what was acknowledged. */
export class Workload {
  /** When the operator last accepted a loss. */
  lostMs = 0
  /** The last revision that survived it. */
  keptRevision = 0
  readonly #site: Site
  readonly #watchers: Watcher[]
  readonly #probes: Probes
  #partitions: number[] = []
  /** The revision of each key. */
  #keys = new Map<string, number>()
  #records: Appended[] = []
  #count = 0

  constructor(site: Site) {
    this.#site = site
    this.#probes = new Probes(site)
    this.#watchers = [new Watcher(site), new Watcher(site)]
  }

  get acknowledged() {
    return { keys: this.#keys.size, records: this.#records.length }
  }

  get hasTopic(): boolean {
    return this.#partitions.length > 0
  }

  async start(): Promise<void> {
    const site = this.#site
    await site.settle()
    await site.retry('the lease exists', async () =>
      site.servicesOf().store.leaseGrant({ id: lease, ttl: 1_000_000 }),
    )
    await enableAuth(site)
    await this.put()
    await this.#probes.start()
    site.onStep = () => {
      this.#probes.step()
      for (const watcher of this.#watchers) watcher.resume()
      const turn = site.below(3)
      if (turn in this.#partitions) this.#append(turn).catch(() => {})
      if (turn === 2) this.#put().catch(() => {})
    }
  }

  /** Needs three members. */
  async startTopic(): Promise<void> {
    const site = this.#site
    const request = CreateTopicRequest.create({ name: topic, partitions: 2, replicationFactor: 3 })
    await site.settle()
    await site.retry('the topic exists', async () => site.servicesOf().topics.create(request, {}))
    this.#partitions = [0, 1]
  }

  /** Writes one more key, and returns its revision. */
  put(): Promise<number> {
    return this.#site.retry('a key is written', () => this.#put())
  }

  /** Returns what a member has applied. */
  heldBy(name: string): Promise<Kept> {
    return this.#site.retry(`${name} describes its data`, async () => {
      const { store, topics } = this.#site.servicesOf(name)
      const { replicas } = this.hasTopic
        ? await topics.quorum(DescribeQuorumRequest.create({ name: topic }), {})
        : { replicas: [] }
      const { header } = await store.range({ key: writtenRange.key })
      const own = replicas.filter(({ brokerId }) => brokerId === header.memberId)
      const hasRecord = ({ partition, offset }: Appended) =>
        own.some((replica) => replica.partition === partition && offset < replica.endOffset)
      return { revision: header.revision, isCompacted: false, hasRecord }
    })
  }

  /** Gives up all other writes. Call it while no member is running. */
  acceptLoss({ revision, isCompacted, hasRecord, isHeld }: Kept): void {
    this.lostMs = this.#site.cluster.clock.nowMs()
    this.keptRevision = revision
    this.#probes.expectNewCluster()
    for (const watcher of this.#watchers) {
      watcher.verify(this.#keys)
      watcher.rewind(revision, isCompacted)
    }
    this.#keys = new Map([...this.#keys].filter(([, written]) => written <= revision))
    this.#records = this.#records.filter(hasRecord)
    for (const record of this.#records) if (isHeld?.(record)) record.atMs = Infinity
  }

  /** Runs `topic accept-loss` wherever an error recommends it, until every partition can be read. */
  async restartLostPartitions(): Promise<void> {
    for (const partition of this.#partitions) {
      await this.#site.retry(`partition ${partition} restarts`, () =>
        this.#read(partition).catch(async (error: unknown) => {
          if (hasCode(error, 'partition-data-lost')) {
            this.#site.note(`the loss of partition ${partition} is accepted`)
            await this.#site.servicesOf().topics.acceptLoss({ name: topic, partition }, {})
          }
          throw error
        }),
      )
    }
  }

  /** @throws Violation if an acknowledged write is gone, or cannot be read or watched */
  async verify(): Promise<void> {
    await this.#verifyKeys()
    for (const partition of this.#partitions) {
      await this.#site.retry('a record is appended', () => this.#append(partition))
      const owed = this.#records.filter((record) => record.partition === partition)
      const stored = await this.#site.retry('the records can be read', () => this.#read(partition))
      const lost = owed.find(({ offset, text }) => stored.get(offset) !== text)
      if (lost !== undefined) throw new Violation(`acknowledged record ${lost.text} is lost`)
    }
    await verifyAccess(this.#site)
  }

  async #verifyKeys(): Promise<void> {
    const site = this.#site
    const last = await this.put()
    await site.retry('the watchers catch up', async () => {
      if (this.#watchers.some(({ revision }) => revision < last)) throw new Error('one is behind')
    })
    site.onStep = () => {
      this.#probes.step()
      this.#put().catch(() => {})
    }
    const owed = [...this.#keys]
    for (const watcher of this.#watchers) watcher.stop()
    const { kvs } = await site.retry('the keys can be read', async () =>
      site.servicesOf().store.range(writtenRange, asUser),
    )
    const leased = kvs.filter((kv) => kv.lease === lease)
    const stored = new Map(leased.map(({ key, modRevision }) => [`${key}`, modRevision]))
    const lost = owed.find(([key, revision]) => stored.get(key) !== revision)
    if (lost !== undefined) throw new Violation(`acknowledged key ${lost[0]} is lost`)
    for (const watcher of this.#watchers) watcher.verifyStored(stored)
  }

  async #put(): Promise<number> {
    const site = this.#site
    const [key, sentMs] = [`w${this.#count++}`, site.cluster.clock.nowMs()]
    const { header } = await site.servicesOf().store.put({ key: bytes(key), lease }, asUser)
    this.#keys.set(key, header.revision)
    site.servedMs = Math.max(site.servedMs, sentMs)
    return header.revision
  }

  async #append(partition: number): Promise<void> {
    const text = `r${this.#count++}`
    const request = AppendRequest.create({ topic, partition, records: [bytes(text)] })
    const { baseOffset: offset } = await this.#site.servicesOf().topics.append(request, {})
    const atMs = this.#site.cluster.clock.nowMs()
    for (const record of this.#records) {
      if (record.partition === partition) record.atMs = Math.min(record.atMs, atMs)
    }
    this.#records.push({ partition, offset, text, atMs })
  }

  /** Returns the records by offset. */
  async #read(partition: number): Promise<Map<number, string>> {
    const { topics } = this.#site.servicesOf()
    const stored = new Map<number, string>()
    for (let offset = 0; ; ) {
      const request = ReadRequest.create({ topic, partition, offset, earliest: true })
      const { records, nextOffset, endOffset } = await topics.read(request, {})
      for (const [at, record] of records.entries()) {
        stored.set(nextOffset - records.length + at, `${record}`)
      }
      if (nextOffset >= endOffset) return stored
      offset = nextOffset
    }
  }
}
