import { groupIdOf } from '../../../src/topics/controller/metadata/metadata-schema.js'
import {
  AppendRequest,
  Broker,
  CreateTopicRequest,
  DeleteTopicRequest,
  ListReassignmentsRequest,
  ReadRequest,
  Reassignment,
  ReassignPartitionsRequest,
} from '../../../src/wire/index.js'
import { type AlterGroups, type RunningBroker, SimulatedBrokers } from './simulated-brokers.js'

const name = 'orders'

/**
 * Three simulated brokers with the topic `orders`. Its first partition is on the lowest-numbered
 * brokers, led by member 1.
 */
export class SimulatedTopic extends SimulatedBrokers {
  /** The first partition's group ID. */
  groupId = 0n

  /** Starts the brokers without creating the topic. */
  static async start(alter?: AlterGroups): Promise<SimulatedTopic> {
    const topic = new SimulatedTopic(1, alter)
    await topic.startAll()
    return topic
  }

  static async withReplicas(replicas: number, alter?: AlterGroups): Promise<SimulatedTopic> {
    const topic = await SimulatedTopic.start(alter)
    await topic.create(replicas)
    return topic
  }

  async startAll(): Promise<void> {
    for (const id of this.ids) if (!this.isUp(id)) this.start(id)
    await this.clock.until(() => this.running.length === this.ids.length)
  }

  at(id: bigint): RunningBroker {
    const broker = this.running.find((each) => each.id === id)
    if (broker === undefined) throw new Error(`member ${id} does not run`)
    return broker
  }

  status(id: bigint) {
    return this.at(id).groups?.status(this.groupId)
  }

  /** The members that host the first partition. */
  get hosts(): bigint[] {
    return this.ids.filter((id) => this.isUp(id) && this.status(id) !== undefined)
  }

  async create(replicationFactor: number, partitions = 1) {
    const request = CreateTopicRequest.create({ name, partitions, replicationFactor })
    const response = await this.clock.complete(this.at(1n).topics.create(request, {}))
    this.groupId = groupIdOf(response.topic?.topicId ?? 0, 0)
    return response
  }

  delete(request: Partial<DeleteTopicRequest> = { name }) {
    return this.clock.complete(this.at(1n).topics.delete(DeleteTopicRequest.create(request), {}))
  }

  async describe(via = 1n) {
    const finding = this.at(via).topics.catalog.find({ name, topicId: 0 }, true)
    return (await this.clock.complete(finding))?.topic
  }

  /** Does not advance the clock. */
  beginAppend(text: string, via = 1n, more: Partial<AppendRequest> = {}) {
    const request = AppendRequest.create({ topic: name, records: [Buffer.from(text)], ...more })
    return this.at(via).topics.append(request, {})
  }

  async append(text: string, via = 1n, more: Partial<AppendRequest> = {}): Promise<number> {
    return (await this.clock.complete(this.beginAppend(text, via, more))).baseOffset
  }

  async read(via = 1n, more: Partial<ReadRequest> = {}): Promise<string[]> {
    const reading = this.at(via).topics.read(ReadRequest.create({ topic: name, ...more }), {})
    return (await this.clock.complete(reading)).records.map(String)
  }

  /** An empty `to` cancels the move. */
  async move(to: readonly bigint[], via = 1n): Promise<void> {
    const replicas = to.map((brokerId) => Broker.create({ brokerId }))
    const reassignments = [Reassignment.create({ replicas })]
    const request = ReassignPartitionsRequest.create({ name, reassignments })
    await this.clock.complete(this.at(via).topics.reassign(request, {}))
  }

  /** Returns the target brokers of each moving partition. */
  async moves(): Promise<bigint[][]> {
    const listing = this.at(1n).topics.catalog.reassignments(ListReassignmentsRequest.create(), {})
    const partitions = (await this.clock.complete(listing)).topics.flatMap(
      (each) => each.partitions,
    )
    return partitions.map(({ movingTo }) => movingTo.map(({ brokerId }) => brokerId))
  }
}
