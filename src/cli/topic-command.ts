import { randomBytes } from 'node:crypto'
import { createInterface } from 'node:readline'
import { TopicsService } from '../api/grpc/index.js'
import { configurationError } from '../base/errors.js'
import { toHexId } from '../base/ids.js'
import { ProcessRef } from '../base/process-ref.js'
import { excerpt } from '../base/quoting.js'
import { nextTurn } from '../base/timers.js'
import { connectStore, type RemoteStore } from '../client/index.js'
import { Broker, Reassignment, type Topic, TopicConfig } from '../wire/index.js'
import { ClientFlags, stopSignal } from './client-flags.js'
import type { Subcommand } from './command-line.js'
import { drained, printLine, printProblem } from './printing.js'
import { ProgressLine } from './progress-line.js'
import type { CommandProcess } from './serve.js'
import type { TopicVerb } from './subcommands.js'

/** Sized for topic creation, the slowest request. */
const timeoutMs = 45_000
/** Long-poll duration for `--follow`. */
const followWaitMs = 10_000
/** Limits for a batch of lines from standard input. */
const maxBatchRecords = 1000
const maxBatchBytes = 1024 * 1024

/**
 * Runs `metastore topic`.
 * @throws MetastoreError with a user-facing message
 */
export async function runTopic(subcommand: Subcommand, process: CommandProcess): Promise<void> {
  const verb = subcommand.path[1] as TopicVerb
  const [name = '', ...operands] = subcommand.operands
  const flags = new ClientFlags(subcommand.flags, process.env)
  const store = connectStore(flags.endpoints(), { timeoutMs, ...flags.connectOptions() })
  const command = new TopicCommand(store, flags, process, name)
  // Client sockets do not keep the process alive.
  await new ProcessRef().during(command.run(verb, operands)).finally(() => store.close())
  // A read has already drained its output, and must not block again after a signal.
  if (verb !== 'read') await drained(process.stdout)
}

class TopicCommand {
  readonly #store: RemoteStore
  readonly #flags: ClientFlags
  readonly #process: CommandProcess
  readonly #name: string
  /** Makes retried appends idempotent. */
  readonly #producerId = randomBytes(8).readBigUInt64LE()
  #appends = 0

  constructor(store: RemoteStore, flags: ClientFlags, process: CommandProcess, name: string) {
    this.#store = store
    this.#flags = flags
    this.#process = process
    this.#name = name
  }

  run(verb: TopicVerb, operands: readonly string[]): Promise<void> {
    switch (verb) {
      case 'create':
        return this.#create()
      case 'list':
        return this.#list()
      case 'describe':
        return this.#describe()
      case 'delete':
        return this.#delete()
      case 'append':
        return operands.length > 0 ? this.#append(operands) : this.#appendLines()
      case 'read':
        return this.#read()
      case 'alter':
        return this.#alter(operands)
      case 'reassign':
        return this.#reassign(operands)
      case 'reassignments':
        return this.#listReassignments()
      case 'elect':
        return this.#elect()
      case 'quorum':
        return this.#printQuorum()
    }
  }

  async #create(): Promise<void> {
    const request = {
      name: this.#name,
      partitions: this.#number('partitions', 1),
      replicationFactor: this.#number('replicas', 1),
      dryRun: this.#flags.has('dry-run'),
    }
    const { topic, warnings } = await this.#showing('waiting for partition leaders', () =>
      this.#retried(TopicsService.createTopic, request),
    )
    if (topic !== undefined) this.#printTopic(topic)
    for (const warning of warnings) printProblem(this.#process.stderr, warning)
  }

  async #list(): Promise<void> {
    for (let after = ''; ; ) {
      const request = { after, linearizable: true }
      const { topics, more } = await this.#retried(TopicsService.listTopics, request)
      for (const topic of topics) this.#print(summaryOf(topic))
      after = topics.at(-1)?.name ?? ''
      if (!more) return
    }
  }

  async #describe(): Promise<void> {
    const request = { name: this.#name, linearizable: true }
    const { topic } = await this.#retried(TopicsService.describeTopic, request)
    if (topic !== undefined) this.#printTopic(topic)
  }

  async #delete(): Promise<void> {
    const { partitionsDeleted, raftGroupsStopped, failures } = await this.#showing(
      'waiting for the partitions to stop',
      () => this.#store.call(TopicsService.deleteTopic, { name: this.#name }),
    )
    const stopped = `stopped ${raftGroupsStopped} Raft groups`
    this.#print(`deleted topic ${this.#name} with ${partitionsDeleted} partitions; ${stopped}`)
    for (const failure of failures) printProblem(this.#process.stderr, failure)
  }

  async #alter(settings: readonly string[]): Promise<void> {
    const name = this.#name
    const partitions = this.#number('partitions', 0)
    if (partitions === 0 && settings.length === 0) {
      throw configurationError(
        'topic alter: requires --partitions or a setting such as retention.ms=1000',
      )
    }
    const config = settings.map((setting) => {
      const end = setting.indexOf('=')
      if (end < 0)
        throw configurationError(`topic alter: expected NAME=VALUE, not ${excerpt(setting)}`)
      return TopicConfig.create({ name: setting.slice(0, end), value: setting.slice(end + 1) })
    })
    if (config.length > 0) {
      await this.#retried(TopicsService.alterTopicConfig, { name, config })
    }
    if (partitions > 0) {
      const { warnings } = await this.#showing('waiting for partition leaders', () =>
        this.#retried(TopicsService.createPartitions, { name, partitions }),
      )
      for (const warning of warnings) printProblem(this.#process.stderr, warning)
    }
    await this.#describe()
  }

  async #reassign(brokers: readonly string[]): Promise<void> {
    if (this.#flags.has('cancel') !== (brokers.length === 0)) {
      throw configurationError('topic reassign: requires either a list of brokers or --cancel')
    }
    const partition = this.#number('partition', 0)
    const replicas = brokers.map((name) => Broker.create({ name }))
    const reassignments = [Reassignment.create({ partition, replicas })]
    const request = { name: this.#name, reassignments }
    await this.#retried(TopicsService.reassignPartitions, request)
    await this.#listReassignments()
  }

  async #listReassignments(): Promise<void> {
    const { topics } = await this.#retried(TopicsService.listReassignments, { name: this.#name })
    for (const topic of topics) this.#printTopic(topic)
    if (topics.length === 0) this.#print('no reassignments in progress')
  }

  async #elect(): Promise<void> {
    const { topic } = await this.#showing('waiting for partition leaders', () =>
      this.#retried(TopicsService.electPreferredLeaders, { name: this.#name }),
    )
    if (topic !== undefined) this.#printTopic(topic)
  }

  async #printQuorum(): Promise<void> {
    const named = { name: this.#name }
    const { brokers } = await this.#retried(TopicsService.listBrokers, {})
    const nameOf = (id: bigint) =>
      brokers.find(({ brokerId }) => brokerId === id)?.name || toHexId(id)
    const { replicas, failures } = await this.#retried(TopicsService.describeQuorum, named)
    for (const { partition, brokerId, state, firstOffset, endOffset, followers } of replicas) {
      const lags = followers.map((each) => `${nameOf(each.brokerId)} lags by ${each.lag}`)
      const records = `offsets ${firstOffset} up to ${endOffset}`
      const known = [`${state} ${nameOf(brokerId)}`, records, ...lags]
      this.#print(`partition ${partition}: ${known.join(', ')}`)
    }
    for (const failure of failures) printProblem(this.#process.stderr, failure)
  }

  async #append(texts: readonly string[]): Promise<void> {
    const partition = this.#number('partition', 0)
    const records = texts.map((text) => Buffer.from(text))
    const origin = { producerId: this.#producerId, sequence: this.#appends++ }
    const request = { topic: this.#name, partition, records, ...origin }
    const { baseOffset } = await this.#retried(TopicsService.append, request)
    const offsets = records.length === 1 ? '' : ` to ${baseOffset + records.length - 1}`
    this.#print(`partition ${partition}, offset ${baseOffset}${offsets}`)
  }

  async #appendLines(): Promise<void> {
    const lines = createInterface({ input: this.#process.stdin })
    try {
      for await (const batch of batchesOf(lines[Symbol.asyncIterator]())) await this.#append(batch)
    } finally {
      lines.close()
    }
  }

  async #read(): Promise<void> {
    const partition = this.#number('partition', 0)
    const isFollowing = this.#flags.has('follow')
    const waitMs = isFollowing ? followWaitMs : 0
    const signal = isFollowing ? stopSignal(this.#process) : new AbortController().signal
    const options = { signal, repeatable: true }
    const earliest = this.#flags.get('from') === undefined
    for (let offset = this.#number('from', 0); ; ) {
      const request = { topic: this.#name, partition, offset, waitMs, earliest }
      const reading = this.#store.call(TopicsService.read, request, options)
      const found = await reading.catch((error: unknown) => {
        if (!signal.aborted) throw error
      })
      if (found === undefined) return
      for (const record of found.records) this.#print(record)
      await drained(this.#process.stdout, signal)
      offset = found.nextOffset
      if (!isFollowing && offset >= found.endOffset) return
    }
  }

  /** Makes an idempotent request, which is retried if its response is lost. */
  readonly #retried: RemoteStore['call'] = (method, request) =>
    this.#store.call(method, request, { repeatable: true })

  #printTopic(topic: Topic): void {
    this.#print(summaryOf(topic))
    for (const { name, value } of topic.config) this.#print(`  ${name}=${value}`)
    for (const { partition, leaderId, replicas, movingTo } of topic.partitions) {
      const nameOf = ({ brokerId, name }: Broker) => name || toHexId(brokerId)
      const leader = replicas.find(({ brokerId }) => brokerId === leaderId)
      const places = replicas.map((each) => `${nameOf(each)}${each.isOnline ? '' : ' (offline)'}`)
      const led = leader === undefined ? 'no leader' : `leader ${nameOf(leader)}`
      const moving = movingTo.length > 0 ? `, moving to ${movingTo.map(nameOf).join(', ')}` : ''
      this.#print(`  partition ${partition}: ${led}, replicas on ${places.join(', ')}${moving}`)
    }
  }

  /** @throws MetastoreError `configuration-invalid` */
  #number(flag: string, otherwise: number): number {
    const text = this.#flags.get(flag)
    const value = Number(text ?? otherwise)
    if (Number.isSafeInteger(value) && text !== '') return value
    throw configurationError(`--${flag}: must be an integer, not ${excerpt(text ?? '')}`)
  }

  #print(line: string | Buffer): void {
    printLine(this.#process.stdout, line)
  }

  #showing<T>(text: string, work: () => Promise<T>): Promise<T> {
    const progress = new ProgressLine(this.#process.stderr)
    progress.show(text)
    return work().finally(() => progress.clear())
  }
}

/**
 * Batches the lines that are already available without waiting for more, since the next may take
 * hours.
 */
async function* batchesOf(lines: AsyncIterator<string>): AsyncGenerator<string[]> {
  let next = lines.next()
  while ((await next).done !== true) {
    const turn = nextTurn()
    const batch: string[] = []
    let sizeBytes = 0
    while (batch.length < maxBatchRecords) {
      const line = await Promise.race([next, turn])
      if (line === undefined || line.done === true) break
      sizeBytes += Buffer.byteLength(line.value)
      if (batch.length > 0 && sizeBytes > maxBatchBytes) break
      batch.push(line.value)
      next = lines.next()
    }
    yield batch
  }
}

function summaryOf({ name, topicId, partitionCount, replicationFactor }: Topic): string {
  const id = topicId === 0 ? 'not created' : `id ${topicId}`
  return `${name}: ${partitionCount} partitions, replication factor ${replicationFactor}, ${id}`
}
