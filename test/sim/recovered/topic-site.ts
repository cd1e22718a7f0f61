import { expect } from 'vitest'
import * as wire from '../../../src/wire/index.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { backupFlags, Site } from './site.js'

export const keysOnlyFlags = [...backupFlags, '--backup-include-records=false']
const topic = 'orders'

/** A site whose topic has one partition for each member. */
export class TopicSite extends Site {
  static async open({ flags = [] as string[], names = 'abc', replicas = 1 } = {}) {
    const site = new TopicSite(await SimulatedCluster.start({ flags, names: [...names] }), flags)
    site.names = [...names]
    await site.create(replicas)
    return site
  }

  get #via(): string {
    return this.cluster.running[0]
  }

  call(method: string, request: object) {
    return this.cluster.complete(this.cluster.topics(this.#via)[method](request, {}))
  }

  create(replicationFactor = 1) {
    const request = { name: topic, partitions: this.names.length, replicationFactor }
    return this.call('create', wire.CreateTopicRequest.create(request))
  }

  delete() {
    return this.call('delete', wire.DeleteTopicRequest.create({ name: topic }))
  }

  retain(ms: number) {
    const config = [{ name: 'retention.ms', value: String(ms) }]
    return this.call('alterConfig', wire.AlterTopicConfigRequest.create({ name: topic, config }))
  }

  /** The partition whose first replica is on this member. */
  async partitionOn(name: string): Promise<number> {
    const found = await this.call('describe', wire.DescribeTopicRequest.create({ name: topic }))
    return found.topic.partitions.findIndex(({ replicas }) => replicas[0].name === name)
  }

  /** @param producerId lets the member retry after a failed connection */
  async append(
    record: string,
    partitions = [...this.names.keys()],
    producerId = 0n,
  ): Promise<void> {
    const records = [Buffer.from(record)]
    for (const partition of partitions)
      await this.call(
        'append',
        wire.AppendRequest.create({ topic, partition, records, producerId }),
      )
  }

  async read(partition: number): Promise<string[]> {
    const records = []
    for (let [offset, end] = [0, 1]; offset < end;) {
      const request = wire.ReadRequest.create({ topic, partition, offset, earliest: true })
      const page = await this.call('read', request)
      records.push(...page.records.map(String))
      ;[offset, end] = [page.nextOffset, page.endOffset]
    }
    return records
  }

  async expectRecords(...records: string[]): Promise<void> {
    for (const partition of this.names.keys()) expect(await this.read(partition)).toEqual(records)
  }

  /** Recovers and starts each machine in turn, without naming a source. */
  async bringBack(names: Iterable<string>): Promise<void> {
    for (const name of names) {
      const { action, reason } = await this.recover(name)
      expect(['seed', 'join'], reason).toContain(action)
      this.launch(name)
      await this.cluster.converged()
    }
  }

  /** Wipes every disk, and waits for the automatic restore. */
  async loseAll(): Promise<void> {
    for (const name of this.names) this.cluster.wipeDisk(name)
    this.launch(...this.names)
    await this.cluster.converged()
  }
}
