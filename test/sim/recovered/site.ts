import { expect } from 'vitest'
import { type RecoveryRequest, recover } from '../../../src/extras/recovery/recover/recover.js'
import {
  AppendRequest,
  CreateTopicRequest,
  DescribeTopicRequest,
  ReadRequest,
} from '../../../src/wire/index.js'
import { expectEqualData, put } from '../scenarios/requests.js'
import { dataDirectory, peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { clusterFlags, configurationOf } from '../world/machine.js'

export const backupFlags = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--backup-segment-interval=1s',
  '--restore-if-empty',
  '--auto-replace',
]
export const settleMs = 7000
const topic = 'orders'

/** A cluster of a, b and c, for scripted recoveries. */
export class Site {
  /** The members in every configuration from now on. */
  names = ['a', 'b', 'c']

  constructor(
    readonly cluster: SimulatedCluster,
    readonly flags: readonly string[],
  ) {}

  static async start(flags: readonly string[] = [], names = ['a', 'b', 'c']): Promise<Site> {
    const cluster = await SimulatedCluster.start({ flags, names })
    await put(cluster, 'a', 'key', 'old')
    await cluster.advance(2000)
    return Object.assign(new Site(cluster, flags), { names })
  }

  /** The text of a member's recovery record. */
  recordOf(name: string): string {
    const { disk } = this.cluster.machine(name)
    const path = `${dataDirectory}/recovery.json`
    return disk.has(path) ? String(disk.file(path).read(Infinity, 0)) : ''
  }

  killAll(): void {
    for (const name of this.cluster.running) this.cluster.kill(name)
  }

  /** Resolves to undefined if the command is killed. */
  beginSeed(name: string, kind: 'local' | 'backup' | 'snapshot') {
    const path = '/snapshot.db'
    const files = this.cluster.machine(name).disk
    if (kind === 'snapshot') {
      const [, bytes] = [...this.cluster.bucket.objects].find(([key]) => key.endsWith('.db'))
      files.restore(path, new Map([[path, bytes]]))
    }
    return this.begin(name, { from: kind === 'snapshot' ? { file: path } : kind })
  }

  async seed(...given: Parameters<Site['beginSeed']>) {
    const { plan, result } = await this.cluster.complete(this.beginSeed(...given))
    expect(plan.action, plan.reason).toBe('seed')
    return result
  }

  async recover(name: string, request: RecoveryRequest = {}) {
    return (await this.cluster.complete(this.begin(name, request))).plan
  }

  /** Prepares the members, and then starts them all at once. */
  async join(...names: string[]): Promise<void> {
    for (const name of names) {
      const { action, reason } = await this.recover(name, { from: 'cluster' })
      expect(action, reason).toBe('join')
    }
    this.launch(...names)
  }

  launch(...names: string[]): void {
    for (const name of names) this.cluster.machine(name).start(this.#flagsOf(name))
  }

  async serve(name: string): Promise<void> {
    this.launch(name)
    await this.cluster.converged([name])
  }

  async failureOf(name: string): Promise<string | undefined> {
    this.launch(name)
    return (await this.cluster.exited(name))?.message
  }

  async expectVoters(names = this.names): Promise<void> {
    const { cluster } = this
    await cluster.converged(names)
    await cluster.until(() =>
      names.every((name) => cluster.store(name).getRaftStatus().state !== 'learner'),
    )
    await expectEqualData(cluster)
    const members = await cluster.store(names[0]).members()
    expect(members.map(({ name, peerUrls }) => `${name}=${peerUrls}`).sort()).toEqual(
      names.map((name) => `${name}=${peerUrlOf(name)}`),
    )
  }

  async problems(): Promise<string[]> {
    const { cluster } = this
    await cluster.advance(settleMs)
    return cluster.running.flatMap((name) =>
      cluster
        .machine(name)
        .port.services.statuses.own()
        .problems.findings.map(({ id }) => id),
    )
  }

  async createTopic(): Promise<void> {
    const { cluster } = this
    const topics = cluster.topics('a')
    await cluster.complete(
      topics.create(
        CreateTopicRequest.create({ name: topic, partitions: 1, replicationFactor: 3 }),
        {},
      ),
    )
    await cluster.complete(
      topics.append(AppendRequest.create({ topic, records: [Buffer.from('record')] }), {}),
    )
    await cluster.advance(2000)
  }

  async readTopic(name: string) {
    const { cluster } = this
    const topics = cluster.topics(name)
    const { records } = await cluster.complete(topics.read(ReadRequest.create({ topic }), {}))
    const described = await cluster.complete(
      topics.describe(DescribeTopicRequest.create({ name: topic }), {}),
    )
    return { records: records.map(String), replicas: described.topic.partitions[0].replicas.length }
  }

  #flagsOf(name: string): string[] {
    return [...clusterFlags(name, this.names), ...this.flags]
  }

  begin(name: string, request: RecoveryRequest = {}, host = name) {
    const members = this.names.map((each) => `${each}=${peerUrlOf(each === name ? host : each)}`)
    const identity = [`--name=${name}`, `--initial-cluster=${members}`]
    const configuration = configurationOf([...this.#flagsOf(host), ...identity])
    return this.cluster
      .machine(host)
      .runCommand((environment) => recover(configuration, environment, request))
  }
}
