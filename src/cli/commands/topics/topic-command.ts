import { randomBytes } from 'node:crypto'
import { excerpt } from '../../../base/encoding/quoting.js'
import { acceptLossCommand } from '../../../base/errors/accept-loss-command.js'
import { configurationError, hasCode } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import type { RemoteStore } from '../../../client/index.js'
import { advise } from '../../../domain/remedies/advise.js'
import { TopicsService } from '../../../wire/generated/services.js'
import {
  Broker,
  type ImpairedReplica,
  type Partition,
  Reassignment,
  type Topic,
  TopicConfig,
} from '../../../wire/index.js'
import { type Preview, printPreview } from '../../output/dry-run.js'
import { KeyOutput } from '../../output/key-output.js'
import { counted, drained, printLine, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import {
  jsonOfImpaired,
  jsonOfReplica,
  jsonOfSummary,
  jsonOfTopic,
} from '../../output/topic-json.js'
import type { CommandName, Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags, stopSignal, withStore } from '../shared/client-flags.js'
import { lineBatches } from './line-batches.js'
import { reportConsumers } from './topic-consumers.js'
import type { TopicPreview } from './topic-preview.js'
import { isLost, TopicReader } from './topic-reader.js'

type TopicSubcommand = Subcommand<Extract<CommandName, `topic ${string}`>>

/** Sized for topic creation, the slowest request. */
const timeoutMs = 45_000
/** A larger count would wrap around in a request. */
const maxInt32 = 2 ** 31 - 1

/**
 * Runs `metastore topic`.
 * @throws MetastoreError with a user-facing message
 */
export async function runTopic(command: TopicSubcommand, process: CommandProcess): Promise<void> {
  const run = (store: RemoteStore) => new TopicCommand(store, command, process).run()
  await withStore(command, process, run, timeoutMs)
  // A read has already drained its output, and must not block again after a signal.
  if (command.name !== 'topic read') await drained(process.stdout)
}

class TopicCommand {
  readonly #store: RemoteStore
  readonly #command: TopicSubcommand
  readonly #process: CommandProcess
  readonly #name: string
  /** Makes retried appends idempotent. */
  #producerId = randomBytes(8).readBigUInt64LE()
  #appends = 0

  constructor(store: RemoteStore, command: TopicSubcommand, process: CommandProcess) {
    this.#store = store
    this.#command = command
    this.#process = process
    this.#name = command.operands[0] ?? ''
  }

  async run(): Promise<void> {
    const command = this.#command
    switch (command.name) {
      case 'topic create':
        return this.#create(command)
      case 'topic list':
        return this.#list()
      case 'topic describe':
        await this.#printCurrent()
        return
      case 'topic delete':
        return this.#delete(command)
      case 'topic append':
        return this.#append(command)
      case 'topic read':
        return this.#read(command)
      case 'topic alter':
        return this.#alter(command)
      case 'topic reassign':
        return this.#reassign(command)
      case 'topic reassignments':
        return this.#listReassignments()
      case 'topic elect':
        return this.#elect(command)
      case 'topic consumers':
        return this.#printConsumers()
      case 'topic quorum':
        return this.#printQuorum()
      case 'topic accept-loss':
        return this.#acceptLoss(command)
    }
  }

  async #create({ flags }: Subcommand<'topic create'>): Promise<void> {
    const replicas = checkReplicas(this.#number(flags, 'replicas'))
    const request = {
      name: this.#name,
      partitions: this.#number(flags, 'partitions') ?? 1,
      replicationFactor: replicas ?? 0,
      dryRun: flags['dry-run'],
    }
    const { topic, warnings } = await this.#showing('waiting for partition leaders', () =>
      this.#retried(TopicsService.createTopic, request),
    )
    if (topic !== undefined) this.#printTopic(topic)
    for (const warning of warnings) printProblem(this.#process.stderr, warning)
  }

  async #list(): Promise<void> {
    const summaries: object[] = []
    for (let after = ''; ;) {
      const request = { after, linearizable: true }
      const { topics, more } = await this.#retried(TopicsService.listTopics, request)
      for (const topic of topics) this.#print(summaryOf(topic))
      if (this.#command.flags.json) summaries.push(...topics.map(jsonOfSummary))
      after = topics.at(-1)?.name ?? ''
      if (!more) return this.#printJson(summaries)
    }
  }

  async #printCurrent(): Promise<Topic | undefined> {
    const request = { name: this.#name, linearizable: true }
    const { topic } = await this.#retried(TopicsService.describeTopic, request)
    if (topic !== undefined) this.#printTopic(topic)
    return topic
  }

  async #delete({ flags }: Subcommand<'topic delete'>): Promise<void> {
    if (flags['dry-run']) return this.#preview((topic) => topic.delete())
    const { partitionsDeleted, raftGroupsStopped, failures } = await this.#showing(
      'waiting for the partitions to stop',
      () => this.#store.call(TopicsService.deleteTopic, { name: this.#name }),
    )
    this.#printJson({ name: this.#name, partitionsDeleted, raftGroupsStopped, failures })
    const deleted = `deleted topic ${this.#name} with ${counted(partitionsDeleted, 'partition')}`
    const stopped = `; stopped ${counted(raftGroupsStopped, 'Raft group')}`
    this.#print(failures.length === 0 ? `${deleted}${stopped}` : deleted)
    for (const failure of failures) {
      this.#print(`  ${failure}; it will clean up later, when it is back`)
    }
  }

  async #alter({ flags, operands: [, ...settings] }: Subcommand<'topic alter'>): Promise<void> {
    const name = this.#name
    const partitions = this.#number(flags, 'partitions') ?? 0
    // A variable that is set for `topic create` must not remove replicas.
    const replicas =
      flags.replicas === undefined ? undefined : checkReplicas(this.#number(flags, 'replicas'))
    if (partitions === 0 && replicas === undefined && settings.length === 0) {
      throw configurationError(
        'topic alter: requires --partitions or a setting such as retention.ms=1000, or --replicas',
      )
    }
    const config = settings.map((setting) => {
      const end = setting.indexOf('=')
      if (end < 0)
        throw configurationError(`topic alter: expected NAME=VALUE, not ${excerpt(setting)}`)
      return TopicConfig.create({ name: setting.slice(0, end), value: setting.slice(end + 1) })
    })
    if (replicas !== undefined) await this.#alterReplicas(replicas, flags['dry-run'])
    if (flags['dry-run']) return this.#preview((topic) => topic.alter(partitions, config, replicas))
    if (config.length > 0) {
      await this.#retried(TopicsService.alterTopicConfig, { name, config })
    }
    if (partitions > 0) {
      const { warnings } = await this.#showing('waiting for partition leaders', () =>
        this.#retried(TopicsService.createPartitions, { name, partitions }),
      )
      for (const warning of warnings) printProblem(this.#process.stderr, warning)
    }
    const topic = await this.#printCurrent()
    if (replicas !== undefined && topic?.partitions.some(({ movingTo }) => movingTo.length > 0)) {
      const notice = `the change is complete once "metastore topic reassignments ${name}" lists no partitions`
      printProblem(this.#process.stderr, notice)
    }
  }

  async #alterReplicas(replicationFactor: number, dryRun: boolean): Promise<void> {
    await this.#retried(TopicsService.alterReplicas, {
      name: this.#name,
      replicationFactor,
      dryRun,
    })
  }

  async #reassign({
    flags,
    operands: [, ...brokers],
  }: Subcommand<'topic reassign'>): Promise<void> {
    if (flags.cancel !== (brokers.length === 0)) {
      throw configurationError('topic reassign: requires either a list of brokers or --cancel')
    }
    const partition = this.#number(flags, 'partition') ?? 0
    if (flags['dry-run']) return this.#preview((topic) => topic.reassign(partition, brokers))
    const replicas = brokers.map((name) => Broker.create({ name }))
    const reassignments = [Reassignment.create({ partition, replicas })]
    const request = { name: this.#name, reassignments }
    await this.#retried(TopicsService.reassignPartitions, request)
    await this.#listReassignments()
  }

  async #listReassignments(): Promise<void> {
    const { topics } = await this.#retried(TopicsService.listReassignments, { name: this.#name })
    this.#printJson(topics.map(jsonOfTopic))
    for (const topic of topics) this.#printTopicText(topic)
    if (topics.length === 0) this.#print('no reassignments in progress')
  }

  async #elect({ flags }: Subcommand<'topic elect'>): Promise<void> {
    if (flags['dry-run']) return this.#preview((topic) => topic.elect())
    const { topic } = await this.#showing('waiting for partition leaders', () =>
      this.#retried(TopicsService.electPreferredLeaders, { name: this.#name }),
    )
    if (topic !== undefined) this.#printTopic(topic)
  }

  async #printConsumers(): Promise<void> {
    const { json, lines, isRestricted } = await reportConsumers(this.#retried, this.#name)
    this.#printJson(json)
    for (const line of lines) this.#print(line)
    if (isRestricted) {
      printProblem(this.#process.stderr, 'only consumers whose offsets you may read are shown')
    }
  }

  async #printQuorum(): Promise<void> {
    const named = { name: this.#name }
    const { brokers } = await this.#retried(TopicsService.listBrokers, {})
    const nameOf = (id: bigint) =>
      brokers.find(({ brokerId }) => brokerId === id)?.name || toHexId(id)
    const { replicas, failures } = await this.#retried(TopicsService.describeQuorum, named)
    this.#printJson(replicas.map((replica) => jsonOfReplica(replica, nameOf)))
    for (const replica of replicas) {
      const { partition, brokerId, state, firstOffset, endOffset, followers, impaired } = replica
      const lags = followers.map((each) => `${nameOf(each.brokerId)} lags by ${each.lag}`)
      const records = `offsets ${firstOffset} up to ${endOffset}`
      const known = [`${state} ${nameOf(brokerId)}`, records, ...lags]
      if (impaired !== undefined) known.push(describeImpairment(impaired))
      this.#print(`partition ${partition}: ${known.join(', ')}`)
    }
    for (const failure of failures) printProblem(this.#process.stderr, failure)
  }

  async #append({ flags, operands: [, ...texts] }: Subcommand<'topic append'>): Promise<void> {
    const partition = this.#number(flags, 'partition') ?? 0
    let count = 0
    const given = texts.map((text) => Buffer.from(text))
    for await (const batch of given.length > 0 ? [given] : lineBatches(this.#process.stdin)) {
      if (flags['dry-run']) count += batch.length
      else await this.#appendBatch(partition, batch)
    }
    if (flags['dry-run']) await this.#preview((topic) => topic.append(partition, count))
  }

  async #appendBatch(partition: number, records: Buffer[]): Promise<void> {
    const append = () => {
      const origin = { producerId: this.#producerId, sequence: this.#appends++ }
      return this.#retried(TopicsService.append, {
        topic: this.#name,
        partition,
        records,
        ...origin,
      })
    }
    const { baseOffset } = await append().catch((error: unknown) => {
      if (!hasCode(error, 'sequence-out-of-order')) throw error
      // The partition has forgotten this producer while its input was silent.
      this.#producerId = randomBytes(8).readBigUInt64LE()
      this.#appends = 0
      return append()
    })
    this.#printJson({ partition, offset: baseOffset, count: records.length })
    const offsets = records.length === 1 ? '' : ` to ${baseOffset + records.length - 1}`
    this.#print(`partition ${partition}, offset ${baseOffset}${offsets}`)
  }

  #read({ flags }: Subcommand<'topic read'>): Promise<void> {
    const reader = new TopicReader({
      store: this.#store,
      process: this.#process,
      topic: this.#name,
      partition: this.#number(flags, 'partition'),
      from: this.#number(flags, 'from'),
      isJson: this.#command.flags.json,
    })
    return flags.follow ? reader.follow(stopSignal(this.#process)) : reader.read()
  }

  async #acceptLoss({ flags }: Subcommand<'topic accept-loss'>): Promise<void> {
    const partition = this.#number(flags, 'partition')
    if (partition === undefined) throw configurationError('topic accept-loss: requires --partition')
    if (flags['dry-run']) return this.#preview((topic) => topic.acceptLoss(partition))
    const request = { name: this.#name, partition }
    const nameOf = await this.#brokerNames()
    const { lost, firstOffset, endOffset } = await this.#showing('restarting the partition', () =>
      this.#store.call(TopicsService.acceptDataLoss, request),
    )
    const replicas = lost.map((replica) => jsonOfImpaired(replica, nameOf))
    this.#printJson({ ...request, lost: replicas, firstOffset, endOffset })
    this.#print(`accepted data loss in partition ${request.partition} of topic ${this.#name}`)
    for (const { brokerId, file, reason } of lost) {
      this.#print(`  lost on ${nameOf(brokerId)}: ${file}: ${reason}`)
    }
    const range = `offsets ${firstOffset} to ${endOffset - 1}`
    this.#print(
      endOffset > firstOffset
        ? `  any surviving records are within ${range}; reads skip those that are gone`
        : '  no records survive',
    )
    this.#print(`  the next record gets offset ${endOffset}, which a lost record may have had`)
  }

  async #preview(describe: (topic: TopicPreview) => Preview | Promise<Preview>): Promise<void> {
    // Imported lazily because it loads the server's validation rules.
    const previews = await import('./topic-preview.js')
    const topic = await previews.TopicPreview.read(this.#retried, this.#name)
    await printPreview(await describe(topic), this.#command, this.#process)
  }

  /** Names the topic's brokers. Unlike ListBrokers, this needs only permission on the topic. */
  async #brokerNames(): Promise<(id: bigint) => string> {
    const describing = this.#retried(TopicsService.describeTopic, { name: this.#name })
    // A user with only write permission sees IDs.
    const partitions = (await describing.catch(() => undefined))?.topic?.partitions ?? []
    const brokers = partitions.flatMap(({ replicas, movingTo }) => [...replicas, ...movingTo])
    return (id) => brokers.find(({ brokerId }) => brokerId === id)?.name || toHexId(id)
  }

  /** Makes an idempotent request, which is retried if its response is lost. */
  readonly #retried: RemoteStore['call'] = (method, request) =>
    this.#store.call(method, request, { repeatable: true })

  #printTopic(topic: Topic): void {
    this.#printJson(jsonOfTopic(topic))
    this.#printTopicText(topic)
  }

  #printTopicText(topic: Topic): void {
    this.#print(summaryOf(topic))
    for (const { name, value } of topic.config) this.#print(`  ${name}=${value}`)
    for (const partition of topic.partitions) this.#printPartition(topic.name, partition)
  }

  #printPartition(topic: string, described: Partition): void {
    const { partition, leaderId, replicas, movingTo, impaired } = described
    const nameOf = ({ brokerId, name }: Broker) => name || toHexId(brokerId)
    const leader = [...replicas, ...movingTo].find(({ brokerId }) => brokerId === leaderId)
    const places = replicas.map((each) => `${nameOf(each)}${each.isOnline ? '' : ' (offline)'}`)
    const led = leader === undefined ? 'no leader' : `leader ${nameOf(leader)}`
    const moving = movingTo.length > 0 ? `, moving to ${movingTo.map(nameOf).join(', ')}` : ''
    const placement = `${led}, replicas on ${places.join(', ')}${moving}`
    this.#print(`  partition ${partition}: ${placement}${healthOf(described)}`)
    for (const each of impaired) {
      const broker = [...replicas, ...movingTo].find(({ brokerId }) => brokerId === each.brokerId)
      const name = broker === undefined ? toHexId(each.brokerId) : nameOf(broker)
      this.#print(`    replica on ${name}: ${describeImpairment(each)}`)
    }
    if (isLost(described)) {
      this.#print(
        `    ${advise('accept-described-loss', { command: acceptLossCommand(topic, partition) })}`,
      )
    }
  }

  /** @throws MetastoreError `configuration-invalid` */
  #number<Name extends string>(
    flags: Readonly<Record<NoInfer<Name>, string | undefined>>,
    flag: Name,
  ): number | undefined {
    const text = new ClientFlags<Name>(flags, this.#process.env).get(flag)
    if (text === undefined) return undefined
    const value = Number(text)
    if (Number.isSafeInteger(value) && text !== '') return value
    throw configurationError(`--${flag}: must be an integer, not ${excerpt(text)}`)
  }

  /** Prints a line of the text form, unless `--json` is set. */
  #print(line: string): void {
    if (!this.#command.flags.json) printLine(this.#process.stdout, line)
  }

  /** Prints the JSON form, if `--json` is set. */
  #printJson(result: object): void {
    if (!this.#command.flags.json) return
    const output = new KeyOutput(this.#process.stdout)
    if (Array.isArray(result)) {
      for (const element of result) output.element(element)
      output.endArray()
    } else output.line(JSON.stringify(result))
    output.flush()
  }

  #showing<T>(text: string, work: () => Promise<T>): Promise<T> {
    const progress = new ProgressLine(this.#process.stderr)
    progress.show(text)
    return work().finally(() => progress.clear())
  }
}

function checkReplicas(count: number | undefined): number | undefined {
  if (count === undefined || (count >= 1 && count <= maxInt32)) return count
  throw configurationError(`--replicas: must be between 1 and the number of members, not ${count}`)
}

function summaryOf({ name, topicId, partitionCount, replicationFactor }: Topic): string {
  const id = topicId === 0 ? 'not created' : `id ${topicId}`
  return `${name}: ${counted(partitionCount, 'partition')}, replication factor ${replicationFactor}, ${id}`
}

function healthOf({ isOffline, isUnderReplicated }: Partition): string {
  if (isOffline) return '; partition is offline'
  return isUnderReplicated ? '; under-replicated' : ''
}

function describeImpairment({ condition, file, reason }: ImpairedReplica): string {
  if (condition === 'waiting') return `${condition} (${reason})`
  return file === '' ? condition : `${condition} (${file}: ${reason})`
}
