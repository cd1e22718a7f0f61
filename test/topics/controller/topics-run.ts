import { deepStrictEqual } from 'node:assert'
import { groupIdOf } from '../../../src/topics/controller/metadata/metadata-schema.js'
import {
  AppendRequest,
  Broker,
  CreatePartitionsRequest,
  CreateTopicRequest,
  DeleteTopicRequest,
  ListTopicsRequest,
  ReadRequest,
  Reassignment,
  ReassignPartitionsRequest,
} from '../../../src/wire/index.js'
import { type AlterGroups, type RunningBroker, SimulatedBrokers } from './simulated-brokers.js'

/** Works outside of Vitest too. */
const expectEqual: (actual: unknown, expected: unknown) => void = deepStrictEqual

/** The settings that clients pick from when creating a topic. */
interface TopicChoices {
  readonly names: readonly string[]
  readonly replicas: readonly number[]
}

const allChoices: TopicChoices = { names: ['a', 'b', 'c', 'd'], replicas: [1, 2, 3] }

/** A topic that was created and never targeted for deletion. */
interface KnownTopic {
  readonly id: number
  readonly partitions: number
  /** The first partition's initial replicas. */
  readonly replicas: readonly unknown[]
  /** Acknowledged records, by partition and offset such as `0/7`. */
  readonly acknowledged: Map<string, string>
  /** The number of appends started, per partition. */
  readonly appended: number[]
}

const maxAttempts = 100

/** Clients that create, fill, move and delete topics during crashes and network partitions. */
export class TopicsRun {
  readonly #brokers: SimulatedBrokers
  readonly #known = new Map<string, KnownTopic>()
  readonly #choices: TopicChoices
  #texts = 0

  constructor(seed: number, alter?: AlterGroups, choices = allChoices) {
    this.#choices = choices
    this.#brokers = new SimulatedBrokers(seed, alter)
  }

  async play(): Promise<void> {
    const brokers = this.#brokers
    for (const id of brokers.ids) brokers.start(id)
    await brokers.clock.until(() => brokers.running.length === brokers.ids.length)
    for (let step = 0; step < 80; step++) {
      this.#step()
      await brokers.clock.advance(brokers.random.below(10) === 0 ? 5_000 : 150)
    }
    brokers.heal()
    for (const id of brokers.ids) if (!brokers.isUp(id)) brokers.start(id)
    await brokers.clock.until(() => brokers.running.length === brokers.ids.length)
    await this.#check()
    expectEqual(brokers.fatal, [])
  }

  #step(): void {
    const brokers = this.#brokers
    const { random } = brokers
    const id = this.#any(brokers.ids)
    const what = random.below(20)
    if (what === 0) brokers.crash(id, random.below(2) === 0)
    else if (what <= 3 && !brokers.isUp(id)) brokers.start(id)
    else if (what === 4) brokers.isolate(id)
    else if (what === 5) brokers.heal()
    else if (brokers.running.length > 0) this.#call(this.#any(brokers.running), what)
  }

  #call({ topics }: RunningBroker, what: number): void {
    const { random } = this.#brokers
    const name = this.#any(this.#choices.names)
    const known = this.#known.get(name)
    if (what <= 8) {
      const partitions = known?.partitions ?? 1 + random.below(3)
      const request = { name, partitions, replicationFactor: this.#any(this.#choices.replicas) }
      topics.create(CreateTopicRequest.create(request), {}).then(({ topic }) => {
        const id = topic?.topicId ?? 0
        const isKnown = this.#known.get(name)?.id === id || this.#deleting.includes(name)
        if (!isKnown) {
          const replicas = topic?.partitions[0]?.replicas ?? []
          this.#known.set(name, {
            id,
            partitions,
            replicas,
            acknowledged: new Map(),
            appended: Array.from({ length: partitions }, () => 0),
          })
        }
      }, ignore)
    } else if (what === 9) {
      this.#known.delete(name)
      this.#deleting.push(name)
      const done = () => this.#deleting.splice(this.#deleting.indexOf(name), 1)
      topics.delete(DeleteTopicRequest.create({ name }), {}).then(done, ignore)
    } else if (what === 10) {
      topics
        .createPartitions(CreatePartitionsRequest.create({ name, partitions: 3 }), {})
        .catch(ignore)
    } else if (what <= 12 && known !== undefined) {
      void this.#move(topics, name, known)
    } else if (known !== undefined) {
      void this.#append(name, known, random.below(known.partitions))
    }
  }

  /** Moves a partition, often canceling or redirecting the move midway. */
  async #move(topics: RunningBroker['topics'], name: string, known: KnownTopic): Promise<void> {
    const { random } = this.#brokers
    const partition = random.below(known.partitions)
    const changes = random.below(4)
    for (let change = 0; change <= changes; change++) {
      const first = random.below(3)
      const isTakenBack = change > 0 && random.below(2) === 0
      const replicas = (isTakenBack ? [] : known.replicas).map((_, at) =>
        Broker.create({ brokerId: BigInt(1 + ((first + at) % 3)) }),
      )
      const reassignments = [Reassignment.create({ partition, replicas })]
      await topics
        .reassign(ReassignPartitionsRequest.create({ name, reassignments }), {})
        .catch(ignore)
      void this.#append(name, known, partition)
      await this.#pause(random.below(this.#any([30, 300])))
    }
  }

  /** Appends through a random member, retrying until it succeeds. */
  async #append(topic: string, known: KnownTopic, partition: number): Promise<void> {
    const text = `${++this.#texts}`
    const sequence = known.appended[partition] ?? 0
    known.appended[partition] = sequence + 1
    const producerId = BigInt(known.id * 10 + partition)
    // Without the ID, a delayed append would rightly go to a topic that was re-created meanwhile.
    const target = { topic, topicId: known.id, partition }
    const request = { ...target, records: [Buffer.from(text)], producerId, sequence }
    for (let attempt = 0; attempt < maxAttempts && this.#known.get(topic) === known; attempt++) {
      const { running } = this.#brokers
      const topics = running.length === 0 ? undefined : this.#any(running).topics
      const appending = topics?.append(AppendRequest.create(request), {}).catch(ignore)
      // A crashed member never responds.
      const response = await Promise.race([appending, this.#pause(5_000)])
      if (response !== undefined) {
        known.acknowledged.set(`${partition}/${response.baseOffset}`, text)
        return
      }
      await this.#pause(500)
    }
  }

  #pause(durationMs: number): Promise<undefined> {
    const { clock } = this.#brokers
    return new Promise((resolve) => void clock.schedule(durationMs, () => resolve(undefined)))
  }

  /** Topics whose deletion may still take effect, with one entry per request. */
  readonly #deleting: string[] = []

  async #check(): Promise<void> {
    const { clock, running } = this.#brokers
    const [first] = running
    if (first === undefined) throw new Error('all run')
    // Let pending requests complete or time out.
    await clock.advance(60_000)
    const list = ListTopicsRequest.create({ linearizable: true })
    const { topics } = await clock.complete(first.topics.catalog.list(list, {}))
    const assigned = new Map(running.map(({ id }) => [id, [] as bigint[]]))
    for (const { name, topicId } of topics) {
      const found = await clock.complete(first.topics.catalog.find({ name, topicId }, false))
      for (const [partition, replicas] of (found?.stored.partitions ?? []).entries()) {
        for (const id of replicas) assigned.get(id)?.push(groupIdOf(topicId, partition))
      }
      expectEqual(found?.stored.moves, new Map())
      const leaders = found?.topic.partitions.map(({ leaderId }) => leaderId)
      const real = found?.stored.partitions.map((_, partition) => {
        const group = groupIdOf(topicId, partition)
        return running.find(({ groups }) => groups?.status(group)?.role === 'leader')?.id
      })
      expectEqual(leaders, real)
      for (const [partition, replicas] of (found?.stored.partitions ?? []).entries()) {
        const leader = running.find(({ id }) => id === real?.[partition])
        const voters = leader?.groups?.status(groupIdOf(topicId, partition))?.replicas
        expectEqual([name, new Set(voters)], [name, new Set(replicas)])
      }
    }
    for (const { id, groups } of running) {
      expectEqual([id, [...(groups?.list() ?? [])].sort()], [id, assigned.get(id)?.sort()])
    }
    for (const [name, known] of this.#known) await this.#checkRecords(first, name, known)
  }

  async #checkRecords({ topics }: RunningBroker, name: string, known: KnownTopic): Promise<void> {
    for (let partition = 0; partition < known.partitions; partition++) {
      const request = ReadRequest.create({ topic: name, partition })
      const { records } = await this.#brokers.clock.complete(topics.read(request, {}))
      const texts = records.map(String)
      // Each client's numbered records must appear exactly once and in order.
      expectEqual({ name, records: texts.length }, { name, records: known.appended[partition] })
      expectEqual(
        texts,
        [...new Set(texts)].sort((one, other) => Number(one) - Number(other)),
      )
      for (const [place, text] of known.acknowledged) {
        const [at, offset] = place.split('/').map(Number)
        if (at === partition) expectEqual([name, place, texts[offset ?? 0]], [name, place, text])
      }
    }
  }

  #any<T>(choices: readonly T[]): T {
    return choices[this.#brokers.random.below(choices.length)] as T
  }
}

const ignore = (): void => {}
