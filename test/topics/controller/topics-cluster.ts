import {
  MetastoreCluster,
  type MetastoreClusterOptions,
} from '../../../src/embed/testing/metastore-cluster.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import {
  AppendRequest,
  CreateTopicRequest,
  DeleteTopicRequest,
  DescribeTopicRequest,
  ListBrokersRequest,
  ListTopicsRequest,
  ReadRequest,
  RegisterBrokerRequest,
  type Topic,
} from '../../../src/wire/index.js'
import { RawClient } from '../../support/raw-client.js'

/** A topics client for one member of an in-process cluster. */
export class TopicsClient {
  readonly raw: RawClient

  constructor(endpoint: string) {
    this.raw = new RawClient(endpoint)
  }

  [Symbol.dispose](): void {
    this.raw.close()
  }

  async register(): Promise<void> {
    await this.raw.call(TopicsService.registerBroker, RegisterBrokerRequest.create())
  }

  /** Whether each broker is online, according to this member. */
  async brokers(request?: Partial<ListBrokersRequest>): Promise<Record<string, boolean>> {
    const { brokers } = await this.raw.call(
      TopicsService.listBrokers,
      ListBrokersRequest.create(request),
    )
    return Object.fromEntries(brokers.map((broker) => [broker.name, broker.isOnline]))
  }

  create(name: string, partitions: number, replicas: number, dryRun = false) {
    const request = { name, partitions, replicationFactor: replicas, dryRun }
    return this.raw.call(TopicsService.createTopic, CreateTopicRequest.create(request), 40_000)
  }

  delete(name: string) {
    return this.raw.call(TopicsService.deleteTopic, DeleteTopicRequest.create({ name }))
  }

  list(after = '', limit = 0) {
    return this.raw.call(TopicsService.listTopics, ListTopicsRequest.create({ after, limit }))
  }

  async describe(name: string): Promise<Topic> {
    const request = DescribeTopicRequest.create({ name })
    const { topic } = await this.raw.call(TopicsService.describeTopic, request)
    if (topic === undefined) throw new Error('the response has no topic')
    return topic
  }

  async append(topic: string, partition: number, ...records: readonly string[]): Promise<number> {
    const request = { topic, partition, records: records.map((record) => Buffer.from(record)) }
    const response = await this.raw.call(TopicsService.append, AppendRequest.create(request))
    return response.baseOffset
  }

  async read(topic: string, partition: number, offset = 0): Promise<string[]> {
    const request = ReadRequest.create({ topic, partition, offset })
    return (await this.raw.call(TopicsService.read, request)).records.map(String)
  }

  /** Returns the status and message of a request that is expected to fail. */
  async failure(call: Promise<unknown>): Promise<string> {
    return call.then(
      () => 'nothing',
      (error: Error) => error.message.replace(/^[^:]*: /, ''),
    )
  }
}

/** In-process members, each with a client. */
export class TopicsCluster implements AsyncDisposable {
  readonly members: MetastoreCluster
  readonly #clients: ReadonlyMap<string, TopicsClient>

  private constructor(members: MetastoreCluster) {
    this.members = members
    const clients = members.members.map(
      ({ name }, at) => [name, new TopicsClient(members.endpoints[at] ?? '')] as const,
    )
    this.#clients = new Map(clients)
  }

  static async create(size = 3, options?: MetastoreClusterOptions): Promise<TopicsCluster> {
    return new TopicsCluster(await MetastoreCluster.create(size, options))
  }

  /** Returns a client for the named member, even after a restart. */
  at(name: string): TopicsClient {
    const client = this.#clients.get(name)
    if (client === undefined) throw new Error(`there is no member ${name}`)
    return client
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { raw } of this.#clients.values()) raw.close()
    await this.members.close()
  }
}
