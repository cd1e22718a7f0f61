import { MetastoreError } from '../../../src/base/errors/errors.js'
import { toHexId } from '../../../src/base/ids.js'
import { groupIdOf, hostsOf } from '../../../src/topics/controller/metadata/metadata-schema.js'
import type { PartitionStatus } from '../../../src/topics/partitions/index.js'
import type { SimulatedBroker } from './broker.js'
import type { Ledger } from './ledger.js'
import { type TopicWorld, topicName } from './topic-world.js'

/** A topic without clients, which is created and deleted during the faults. */
export const scratchTopic = 'scratch'

/** Where the metadata places one partition. */
export interface Placement {
  readonly groupId: bigint
  readonly hosts: readonly SimulatedBroker[]
  readonly isMoving: boolean
  /** Undefined for the scratch topic. */
  readonly ledger: Ledger | undefined
}

/** Inspects the replicas of all members. Its checks return the first obstacle, or undefined. */
export class Replicas {
  readonly #world: TopicWorld
  readonly #brokers: readonly SimulatedBroker[]
  readonly #ledgers: readonly Ledger[]

  constructor(world: TopicWorld, brokers: readonly SimulatedBroker[], ledgers: readonly Ledger[]) {
    this.#world = world
    this.#brokers = brokers
    this.#ledgers = ledgers
  }

  /** Reads the current metadata and applies `check` to every partition. */
  async each(
    check: (placement: Placement) => Promise<string | undefined> | string | undefined,
  ): Promise<string | undefined> {
    const placements = await this.#world.within(500, this.#placements()).catch(() => undefined)
    if (placements === undefined) return 'the metadata cannot be read'
    for (const placement of placements) {
      const obstacle = await check(placement)
      if (obstacle !== undefined) return `group ${toHexId(placement.groupId)}: ${obstacle}`
    }
    return undefined
  }

  /** The status of the healthy leader with the highest term. */
  leaderOf({ groupId }: Placement): PartitionStatus | undefined {
    const statuses = this.#brokers.flatMap(({ groups }) => groups?.status(groupId) ?? [])
    const leaders = statuses.filter(({ role }) => role === 'leader')
    return leaders.sort((one, other) => other.term - one.term)[0]
  }

  /** Whether the broker's replica is healthy and has applied all that its leader has committed. */
  lagOf(broker: SimulatedBroker, placement: Placement): string | undefined {
    const status = broker.groups?.status(placement.groupId)
    const leader = this.leaderOf(placement)
    if (status === undefined) return `${broker.name} does not run its replica`
    if (status.condition !== 'healthy') return `${broker.name} is ${status.condition}`
    if (leader === undefined) return 'there is no leader'
    const isCurrent = status.term === leader.term && status.applied >= leader.commit
    if (isCurrent && status.endOffset >= (placement.ledger?.endOffset ?? 0)) return undefined
    return `${broker.name} is stuck at index ${status.applied} of ${leader.commit}`
  }

  /** Reads all of a replica's records. Throws if they contradict what clients have seen. */
  async verify(broker: SimulatedBroker, { groupId, ledger }: Placement) {
    const { groups, name } = broker
    const { firstOffset = 0, endOffset = 0 } = groups?.status(groupId) ?? {}
    try {
      for (let offset = firstOffset; offset < endOffset;) {
        const found = await this.#world.within(500, groups?.read(groupId, offset))
        if (found === undefined) return `${name} does not respond`
        ledger?.saw(`the replica on ${name}`, offset, found.records)
        offset = found.nextOffset
      }
      return undefined
    } catch (error) {
      if (error instanceof MetastoreError) return `${name} cannot read: ${error.message}`
      throw error
    }
  }

  async #placements(): Promise<Placement[] | undefined> {
    const { topics } = this.#world.pick(this.#brokers)
    if (topics === undefined) return undefined
    const find = (name: string) => topics.catalog.find({ name, topicId: 0 }, true)
    const found = await Promise.all([find(topicName), find(scratchTopic)])
    return found
      .flatMap((each) => each?.stored ?? [])
      .flatMap((topic) =>
        topic.partitions.map((_, partition) => ({
          groupId: groupIdOf(topic.id, partition),
          hosts: this.#brokers.filter(({ id }) => hostsOf(topic, partition).includes(id)),
          isMoving: topic.moves.has(partition),
          ledger: topic.name === topicName ? this.#ledgers[partition] : undefined,
        })),
      )
  }
}
