// The rules for topic records. Like those for keys, they know only what clients were told and what each disk held.

import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { groupIdOf } from '../../../src/topics/controller/index.js'
import * as wire from '../../../src/wire/index.js'
import type { Era, Group, Ledger } from './ledger.js'
import type { Site } from './site.js'

const requestMs = 400
const topicNames = ['solo', 'shared']

interface Append {
  /** `TOPIC/PARTITION` */
  readonly place: string
  readonly request: wire.AppendRequest
  readonly atMs: number
  readonly era: Era
  /** Undefined unless it was acknowledged. */
  offset?: number
}

/** The records in each replica that a disk has had, including those that were set aside. */
type Holdings = ReadonlyMap<string, readonly string[]>

export class RecordOracle {
  readonly appends = new Map<string, Append>()
  /** Those that the operator has agreed to lose. */
  readonly givenUp = new Set<string>()
  /** When a booted disk copy first began a second history within an era. */
  forkMs = Infinity
  /** When the operator last added a new machine. */
  grownMs = -Infinity
  /** How often the operator has accepted the loss of a partition. */
  acceptedLosses = 0
  /** Whether a machine has returned to an old disk. */
  hasOldDisks = false
  readonly #disks = new Map<string, Holdings>()
  readonly #images = new Map<string, Holdings>()
  readonly #everHeld = new Map<string, Set<string>>()
  /** What each partition served last. */
  readonly #current = new Map<string, string[]>()
  readonly #consumed = new Set<string>()
  readonly #accepted = new Set<string>()
  readonly #retracted = new Set<string>()
  /** The records that the backup lacked at the time of a recovery. */
  readonly #savedLate = new Set<string>()
  /** Those of them that the operator no longer expects from the backup. */
  readonly #unsaved = new Set<string>()
  /** The acknowledged records that each era has served without. */
  readonly #dropped = new Map<Era, Set<string>>()
  /** The partitions that have served, by era. */
  readonly #served = new Map<Era, Set<string>>()
  /** The offsets at which each partition's epochs began. */
  readonly #epochOffsets = new Map<string, number[]>()
  /** The moment that the operator chose last. */
  #untilMs = Infinity

  constructor(
    private readonly site: Site,
    private readonly ledger: Pick<Ledger, 'showsRecord'>,
    private readonly report: (rule: number, kind: string, detail: string) => void,
  ) {}

  /** `solo` has the default of one replica. Deletes it first, so that its name returns with another ID. */
  async create(name: string | undefined, topics = topicNames): Promise<void> {
    const size = Math.min(this.site.names.length, 3)
    for (const topic of topics) {
      const [partitions, replicationFactor] = topic === 'solo' ? [size, 1] : [1, size]
      // Only a machine's keys can lead a later recovery to a resumed partition, and these no longer have it.
      for (const [record, { request, era }] of this.appends)
        if (request.topic === topic && era.recovery) this.#unsaved.add(record)
      await this.#call(name, 'delete', wire.DeleteTopicRequest.create({ name: topic }), 3000)
      const request = wire.CreateTopicRequest.create({ name: topic, partitions, replicationFactor })
      await this.#call(name, 'create', request, 3000)
    }
  }

  /** Starts to move the first partition of `solo`. */
  async reassign(name: string | undefined, target: string): Promise<void> {
    const brokerId = this.site.store(target)?.getRaftStatus().nodeId
    const replicas = [wire.Broker.create({ brokerId })]
    await this.#call(name, 'reassign', {
      name: 'solo',
      reassignments: [{ partition: 0, replicas }],
    })
  }

  async resize(name: string | undefined, count: number): Promise<void> {
    const request = { name: topicNames[count % 2], replicationFactor: 1 + (count % 3) }
    await this.#call(name, 'alterReplicas', wire.AlterReplicasRequest.create(request))
  }

  /** Follows the remedy of `partitions-lost`. */
  async acceptLosses(name: string): Promise<void> {
    for (const topic of await this.#describe(name)) {
      for (const { partition, impaired } of topic.partitions) {
        if (!impaired.some(({ condition }) => condition === 'lost')) continue
        this.site.note(`  accept-loss ${topic.name}/${partition}`)
        this.acceptedLosses++
        await this.#call(name, 'acceptLoss', { name: topic.name, partition }, 20_000)
        this.#accepted.add(`${topic.name}/${partition}`)
      }
    }
  }

  /** Once the faults have stopped, every partition serves, and its records reach the backup. */
  async finish(groups: readonly Group[]): Promise<void> {
    const { site } = this
    await this.reread(groups)
    for (let seconds = 0; site.has('backup') && this.unarchived.length > 0; seconds++) {
      if (seconds === 15) return this.report(11, 'records do not reach the backup', '')
      await site.wait(1000)
      await site.backup.audit()
    }
  }

  /** Returns the records that the partitions serve now. */
  async reread(groups: readonly Group[]): Promise<string[]> {
    this.#current.clear()
    await this.observe(groups)
    return this.served
  }

  async replicated(groups: readonly Group[], least: number): Promise<string[]> {
    await this.reread(groups)
    return (await this.#describe(groups[0].names[0])).flatMap(({ name, partitions }) =>
      partitions.flatMap(({ partition, replicas, impaired }) =>
        replicas.length >= least && impaired.length === 0
          ? (this.#current.get(`${name}/${partition}`) ?? [])
          : [],
      ),
    )
  }

  /** The operator has chosen a procedure that does not read the backup. */
  passOverBackup(): void {
    for (const record of this.appends.keys()) this.#unsaved.add(record)
  }

  /** The records that the partitions served last. */
  get served(): string[] {
    return [...this.#current.values()].flat()
  }

  /** Those of them that a restore would not load. */
  get unarchived(): string[] {
    return this.served.filter((each) => !this.site.backup.restored.records.includes(each))
  }

  forget(name: string): void {
    this.#disks.delete(name)
  }

  save(): void {
    for (const name of this.site.names) this.#images.set(name, this.#disks.get(name) ?? new Map())
  }

  /** A forced start restarts the partitions, which rules out the replicas on every earlier image. */
  forgetImages(): void {
    for (const name of this.#images.keys()) this.#images.set(name, new Map())
  }

  /** Raft does not survive a replica that takes back what it has acknowledged. */
  revert(name: string): void {
    this.hasOldDisks = true
    const before = this.#everHeld.get(name) ?? []
    this.#disks.set(name, this.#images.get(name))
    const kept = this.#heldBy(name)
    for (const record of before) if (!kept.includes(record)) this.#retracted.add(record)
  }

  /** Whether a replica of the record's partition has returned on an old disk. */
  mayBeReverted(record: string): boolean {
    const { place } = this.appends.get(record)
    return [...this.#retracted].some((each) => this.appends.get(each).place === place)
  }

  /**
   * Whether the record has reused an offset that an old disk had lost, and an epoch began before the partition
   * had grown back. A consumer that missed the rewind takes that epoch's start for the first lost record.
   */
  isBehindEpoch(record: string): boolean {
    const { place, offset } = this.appends.get(record)
    const lost = [...this.#retracted]
      .map((each) => this.appends.get(each))
      .flatMap((each) => (each.place === place ? each.offset : []))
    const hides = (start: number) => offset < start && lost.includes(start)
    return lost.includes(offset) && (this.#epochOffsets.get(place) ?? []).some(hides)
  }

  /** A join gives up the partitions that its plan names, and a return to a revision what came after it. */
  recordRun(name: string, givesUp: readonly string[], untilMs: number | undefined): void {
    const giveUp = (phrase: string, fromMs: number) => {
      const named = givesUp
        .filter((line) => line.includes(phrase))
        .flatMap((line) => [...line.matchAll(/(\w+)\/(\d)(?:-(\d))?/g)])
      const isNamed = ({ topic, partition }: wire.AppendRequest) =>
        named.some(
          ([, each, first, last = first]) =>
            each === topic && +first <= partition && partition <= +last,
        )
      for (const record of this.#heldBy(name)) {
        const { request, atMs } = this.appends.get(record)
        if (isNamed(request) && atMs >= fromMs) this.givenUp.add(record)
      }
    }
    this.#untilMs = untilMs ?? this.#untilMs
    giveUp('the records that only the local data has', 0)
    giveUp('after the restored state', this.#untilMs)
    if (givesUp.some((line) => line.endsWith('only after its last recovery')))
      for (const record of this.#savedLate) this.#unsaved.add(record)
    if (givesUp.some((line) => line.endsWith('a timeline that is given up')))
      for (const [record, { atMs }] of this.appends)
        if (atMs >= this.forkMs) this.#unsaved.add(record)
    for (const record of this.appends.keys())
      if (!this.site.backup.hasRecord(record)) this.#savedLate.add(record)
    for (const [record, { atMs }] of this.appends) if (atMs >= untilMs) this.givenUp.add(record)
  }

  /** Reads, consumes and extends every partition that serves. */
  async observe(groups: readonly Group[]): Promise<void> {
    this.#current.clear()
    for (const group of groups) {
      const [name] = group.names
      for (const topic of await this.#describe(name)) {
        const { topicId } = topic
        const found = await this.#readOffsets(name, { topic: topic.name, topicId })
        if (found === undefined) continue
        const { key, offsets, revision } = found
        for (const { partition, isOffline } of topic.partitions) {
          const place = { topic: topic.name, topicId, partition }
          if (!isOffline)
            offsets[partition] = await this.#visit(group, place, offsets[partition] ?? 0)
        }
        const value = Buffer.from(JSON.stringify({ topicId, owner: 'reader', offsets }))
        const compare = [wire.isAtRevision(key, revision)]
        const commit = { compare, success: [wire.putOp({ key, value })] }
        await this.site.attempt(this.site.store(name)?.txn(commit), requestMs)
      }
    }
    await this.#noteHoldings()
  }

  /** Extends every partition that serves, and writes no key. */
  async appendOnly(group: Group): Promise<void> {
    for (const { name: topic, topicId, partitions } of await this.#describe(group.names[0]))
      for (const { partition, isOffline } of partitions)
        if (!isOffline) await this.#append(group, { topic, topicId, partition })
    await this.#noteHoldings()
  }

  async #readOffsets(
    name: string,
    { topic, topicId }: Pick<wire.ReadRequest, 'topic' | 'topicId'>,
  ) {
    const key = Buffer.from(`__consumers/${topic}/reader`)
    const found = await this.site.attempt(this.site.store(name)?.range({ key }), requestMs)
    if (found === undefined) return undefined
    const stored = JSON.parse(`${found.kvs[0]?.value ?? '{}'}`)
    const offsets = stored.topicId === topicId ? stored.offsets : {}
    return { key, offsets, revision: found.kvs[0]?.modRevision ?? 0 }
  }

  async #noteHoldings(): Promise<void> {
    const ids = [...this.appends.values()].map(({ request }) =>
      groupIdOf(request.topicId, request.partition),
    )
    for (const name of this.site.names) {
      const groups = this.site.partitionsOf(name)
      if (groups === undefined) continue
      for (const id of new Set(ids)) {
        if (groups.status(id)?.condition !== 'healthy') continue
        const found = await this.site.attempt(
          groups.read(id, groups.status(id).firstOffset),
          requestMs,
        )
        // Time has passed, in which a replica may have moved away.
        if (!found || groups.status(id)?.condition !== 'healthy') continue
        const holdings = new Map(this.#disks.get(name))
        const records = new Set([...(holdings.get(`${id}`) ?? []), ...found.records.map(String)])
        this.#disks.set(name, holdings.set(`${id}`, [...records]))
      }
      this.#everHeld.set(
        name,
        new Set([...(this.#everHeld.get(name) ?? []), ...this.#heldBy(name)]),
      )
    }
  }

  /** Called when a member deletes a replica that has moved. */
  removed(name: string, id: bigint): void {
    this.#disks.set(name, new Map(this.#disks.get(name)).set(`${id}`, []))
  }

  /** Returns the consumer's next offset. */
  async #visit(
    group: Group,
    partition: Pick<wire.ReadRequest, 'topic' | 'topicId' | 'partition'>,
    committed: number,
  ): Promise<number> {
    const [name] = group.names
    const place = `${partition.topic}/${partition.partition}`
    const served = new Map<string, number>()
    let offset = 0
    for (let end = 1; offset < end;) {
      const request = wire.ReadRequest.create({
        ...partition,
        offset,
        earliest: true,
        withEpochs: true,
      })
      const page = await this.#call(name, 'read', request)
      if (page === undefined) return committed
      this.#epochOffsets.set(place, page.lineage?.epochs.map((each) => each.offset) ?? [])
      for (const [at, record] of page.records.entries())
        served.set(`${record}`, page.nextOffset - page.records.length + at)
      ;[offset, end] = [page.nextOffset, page.endOffset]
    }
    this.site.note(`      ${place} has ${[...served.keys()]}`)
    const own = [...this.appends].filter(
      ([, each]) => each.place === place && each.request.topicId === partition.topicId,
    )
    await this.#judge(group, place, new Map(own), served)
    const isRewound =
      this.#accepted.has(place) || own.some(([record]) => this.#retracted.has(record))
    const skips = (from = 0) =>
      from > offset || [...served].some(([record, at]) => at < from && !this.#consumed.has(record))
    if (!isRewound && skips(committed)) {
      // The partition may have resumed after the offset was read.
      const again = await this.#readOffsets(name, partition)
      const stored = again ? again.offsets[partition.partition] : committed
      if (skips(stored))
        this.report(13, 'a consumer skips records', `${place} is committed up to ${stored}`)
    }
    for (const record of served.keys()) this.#consumed.add(record)

    const { record, offset: appended } = await this.#append(group, partition)
    if (appended !== offset) return offset
    this.#consumed.add(record)
    return offset + 1
  }

  async #append(
    { names: [name], era }: Group,
    partition: Pick<wire.ReadRequest, 'topic' | 'topicId' | 'partition'>,
  ) {
    const place = `${partition.topic}/${partition.partition}`
    const record = `r${this.appends.size}`
    const producerId = BigInt(this.appends.size + 1)
    const request = wire.AppendRequest.create({
      ...partition,
      records: [Buffer.from(record)],
      producerId,
    })
    const append: Append = { place, request, atMs: this.site.nowMs, era }
    this.appends.set(record, append)
    append.offset = (await this.#call(name, 'append', request))?.baseOffset
    return { record, offset: append.offset }
  }

  async #judge(
    { era, names }: Group,
    place: string,
    own: ReadonlyMap<string, Append>,
    served: ReadonlyMap<string, number>,
  ): Promise<void> {
    const line = [...era.ancestors, era]
    for (const [record, offset] of served) {
      const append = own.get(record)
      if (append === undefined)
        this.report(12, 'a record of another topic returns', `${record} in ${place}`)
      else if ((append.offset ?? offset) !== offset)
        this.report(11, 'a record changes its offset', `${record} in ${place}`)
      else if (
        line.some(
          ({ recovery, beganMs }) => append.atMs > recovery?.untilMs && append.atMs < beganMs,
        )
      )
        this.report(12, 'a record from after the chosen moment returns', `${record} in ${place}`)
      else if (
        line.some((each) => this.#dropped.get(each)?.has(record)) &&
        !this.#retracted.has(record)
      )
        this.report(12, 'a record that was given up returns', `${record} in ${place}`)
    }
    const lost = [...own].flatMap(([record, append]) =>
      append.offset === undefined || served.has(record) ? [] : record,
    )
    const shown = lost.filter(
      (record) => this.#retracted.has(record) && this.ledger.showsRecord(record),
    )
    if (shown.length > 0 && !this.#accepted.has(place))
      this.report(11, 'an old disk loses records that the backup has', `${shown} of ${place}`)
    const isDue = (record: string) =>
      lost.includes(record) &&
      line.includes(own.get(record).era) &&
      !this.givenUp.has(record) &&
      !this.#retracted.has(record)
    // Once the operator has added a machine in another's place, the partition can resume while that one joins.
    const isReplaced = (record: string) =>
      own.get(record).era !== era &&
      line.some(
        ({ recovery, beganMs }) =>
          recovery && own.get(record).atMs < beganMs && beganMs <= this.grownMs,
      )
    for (const name of names) {
      // Copies are not merged, so a backup that has lost only its first records can beat an old disk.
      const isUnmerged = (record: string) =>
        this.site.backup.losses > 0 &&
        own.get(record).offset < Math.min(...served.values()) &&
        [...served.keys()].some((each) => own.get(each)?.era !== era)
      const dropped = this.#heldBy(name).filter(
        (record) => isDue(record) && !isReplaced(record) && !isUnmerged(record),
      )
      if (dropped.length > 0)
        this.report(11, 'a member drops its records unasked', `${name} had ${dropped} of ${place}`)
    }
    const saved = lost.filter(
      (record) =>
        isDue(record) && own.get(record).era !== era && this.site.backup.hasRecord(record),
    )
    const fresh = saved.filter(
      (record) =>
        !this.#unsaved.has(record) && !line.some((each) => this.#dropped.get(each)?.has(record)),
    )
    if (fresh.length > 0)
      this.report(11, 'the records in the backup are ignored', `${fresh} of ${place}`)
    this.#current.set(place, [...served.keys()])
    // Otherwise, a recovery must wait for the machines that it knows.
    for (const name of era.recovery ? this.site.names : []) {
      const left = this.#heldBy(name).filter(
        (record) => isDue(record) && !isReplaced(record) && own.get(record).era === line.at(-2),
      )
      if (left.length > 0 && !names.includes(name))
        this.report(
          11,
          'a partition does not wait for a better copy',
          `${name} has ${left} of ${place}`,
        )
    }
    this.#dropped.set(era, new Set([...(this.#dropped.get(era) ?? []), ...lost]))
    const seen = this.#served.get(era) ?? new Set()
    if (seen.has(place)) return
    this.#served.set(era, seen.add(place))
    const last = own.get([...served.keys()].at(-1))
    const again = last && (await this.#call(names[0], 'append', last.request))
    if (again && again.baseOffset !== [...served.values()].at(-1))
      this.report(11, 'a retried append is stored twice', place)
  }

  #heldBy(name: string): string[] {
    return [...(this.#disks.get(name)?.values() ?? [])].flat()
  }

  async #describe(name: string): Promise<wire.Topic[]> {
    const topics = []
    for (const each of topicNames) {
      const request = wire.DescribeTopicRequest.create({ name: each })
      topics.push((await this.#call(name, 'describe', request))?.topic ?? [])
    }
    return topics.flat()
  }

  /** Returns undefined if the request fails or takes too long. */
  async #call(name: string | undefined, method: string, request: object, limitMs = requestMs) {
    const signal = new CancelSource()
    const topics = name && this.site.machine(name).port?.services.topics
    const response = await this.site.attempt(topics?.[method](request, { signal }), limitMs)
    signal.abort(new Error('the client has given up'))
    return response
  }
}
