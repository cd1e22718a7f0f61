// Rule 13: a consumer redoes the work that was lost, is told when it goes back, and repeats nothing else.

import { vi } from 'vitest'
import { pause } from '../../../../src/base/time/clock.js'
import type { Consumer, TopicRecord } from '../../../../src/client/topics/index.js'
import * as position from '../../../../src/client/topics/position.js'
import * as storedOffsets from '../../../../src/client/topics/stored-offsets.js'
import type { ExplorerBug } from '../../run/exploration.js'
import type { Stage } from '../step.js'
import { type ConnectedClient, connect } from './endpoints.js'
import type { Program } from './program.js'

const restartMs = 1000
/** Covers a reconnect, a failure and a restart. */
const catchUpMs = 4000
/** Covers the longest delay between retries too. */
const finishMs = 30_000

export async function startConsumer(stage: Stage, seed: number): Promise<Program | undefined> {
  const { site, oracle } = stage
  if (!site.has('topics')) return undefined
  const workers = [
    new Worker(stage, connect(site, seed), 'shared', true),
    new Worker(stage, connect(site, seed + 100), 'shared', false),
    new Worker(stage, connect(site, seed + 200), 'solo', seed % 2 === 0),
  ]
  for (const worker of workers) void worker.supervise()
  const afterStep = async () => {
    for (const worker of workers) worker.judgeRepeats()
    if (oracle.groups.length > 0)
      await site.wait(catchUpMs, () => workers.every((worker) => worker.isIdle))
  }
  await afterStep()
  return {
    afterStep,
    async finish() {
      if (oracle.groups.length === 1) {
        await oracle.records.reread(oracle.groups)
        for (const worker of workers) await worker.finish()
      }
      for (const worker of workers) worker.judgeRepeats()
    },
  }
}

/**
 * A named consumer under a supervisor. For each record it writes a `work` key, commits, and writes a `done` key.
 * A cluster keeps a prefix of its writes, so one that has the `done` key also has the work and the commit.
 */
class Worker {
  private readonly name: string
  private readonly handled = new Set<string>()
  /** The records whose three writes may have gone to different clusters. */
  private readonly interrupted = new Set<string>()
  /** The records that it handled again although their work and commit had survived. */
  private readonly repeated: string[] = []
  private reconnects = 0
  private isBusy = false
  /** The next record may have been read before the reconnect too. */
  private hasJustReconnected = false

  constructor(
    private readonly stage: Stage,
    private readonly connected: ConnectedClient,
    private readonly topic: string,
    private readonly hasOnGap: boolean,
  ) {
    this.name = `${topic}-${hasOnGap ? 'with' : 'without'}-on-gap`
    connected.endpoints.onNetwork.add(() => this.reconnects++)
  }

  /** Whether it has handled the latest record that the oracle has appended. */
  get isIdle(): boolean {
    const appends = [...this.stage.oracle.records.appends]
    const [latest] = appends.findLast(([, { request }]) => request.topic === this.topic) ?? []
    return !this.isBusy && this.handled.has(latest)
  }

  async supervise(): Promise<void> {
    // Each accepted loss is a rewind of its own.
    let excused = 0
    const rewinds = new Set<string>()
    for (let skipsGap = false; ; await pause(this.connected.process, restartMs)) {
      const { code, message } = await this.run(this.hasOnGap || skipsGap).catch((error) => error)
      this.isBusy = false
      this.note(`fails: ${message}`)
      if (code === undefined) this.report('a consumer crashes', message)
      // Unread records that are gone stop every start, until the operator follows the message.
      skipsGap = message.includes('no longer has offsets')
      if (code !== 'offset-out-of-range' || skipsGap) continue
      const { site, oracle } = this.stage
      // A restore rewinds a whole cluster. Without a backup, old disks rewind each partition separately.
      const isSeparate = !site.has('backup') && oracle.records.hasOldDisks
      const rewind = `${this.reconnects} ${isSeparate ? /^partition \d+/.exec(message)?.[0] : 'all'}`
      if (rewinds.has(rewind) && ++excused > oracle.records.acceptedLosses)
        this.report('a consumer fails again', message)
      rewinds.add(rewind)
    }
  }

  /** Call once the oracle has seen the clusters. One that was given up later may have set the consumer back. */
  judgeRepeats(): void {
    const eras = this.stage.oracle.ledger.eras.filter(({ ancestors }) => ancestors)
    const isOneLine = eras.slice(1).every(({ ancestors }, at) => ancestors.includes(eras[at]))
    const repeated = this.repeated.splice(0)
    if (isOneLine && repeated.length > 0)
      this.report('a consumer repeats work that survived', `${repeated}`)
  }

  async finish(): Promise<void> {
    const { site, oracle } = this.stage
    const { served, appends } = oracle.records
    const due = served.filter((record) => appends.get(record).request.topic === this.topic)
    for (const endMs = site.nowMs + finishMs; ; await site.wait(500)) {
      const keys = await site.attempt(this.connected.client.list(this.key('work', '')), catchUpMs)
      const undone = due.filter(
        (record) =>
          !keys?.some(({ key }) => key === this.key('work', record)) &&
          !oracle.records.isBehindEpoch(record) &&
          // Work that was lost before its commit leaves no trace in the stored offset.
          !(this.handled.has(record) && this.interrupted.has(record)),
      )
      if (undone.length === 0) return
      if (site.nowMs > endMs) return this.report('a consumer leaves work undone', `${undone}`)
    }
  }

  private async run(hasOnGap: boolean): Promise<never> {
    const next = new Map<number, number>()
    const onGap = ({ partition, from, to }) => {
      this.note(`goes from ${from} to ${to} in partition ${partition}`)
      next.set(partition, to)
    }
    const options = { name: this.name, autoCommit: true, onGap: hasOnGap ? onGap : undefined }
    const consumer = this.connected.client.topics.consumer(this.topic, options)
    for await (const record of consumer) {
      const { partition, offset, value } = record
      if (offset !== (next.get(partition) ?? offset))
        this.report('a consumer jumps untold', `to ${value} at offset ${offset}`)
      next.set(partition, offset + 1)
      this.isBusy = true
      await this.handle(consumer, record)
      this.isBusy = false
    }
    throw new Error('the loop has ended')
  }

  private async handle(consumer: Consumer<string>, record: TopicRecord<string>): Promise<void> {
    const { value } = record
    const { client } = this.connected
    const { reconnects } = this
    const wasInterrupted = this.interrupted.has(value)
    this.interrupted.add(value)
    this.note(`handles ${value}`)
    const isDone = (await this.persist(() => client.get(this.key('done', value)))) !== undefined
    // An old disk rewinds a partition without an epoch that says how far.
    const isExcused = wasInterrupted || this.stage.oracle.records.mayBeReverted(value)
    if (isDone && !isExcused && reconnects === this.reconnects) this.repeated.push(value)
    await this.persist(() => client.put(this.key('work', value), ''))
    await consumer.commit(record)
    await this.persist(() => client.put(this.key('done', value), ''))
    const isDoubtful = this.hasJustReconnected || (isDone && wasInterrupted)
    this.hasJustReconnected = reconnects !== this.reconnects
    if (!isDoubtful && !this.hasJustReconnected) this.interrupted.delete(value)
    this.handled.add(value)
  }

  private async persist<T>(request: () => Promise<T>): Promise<T> {
    for (; ; await pause(this.connected.process, restartMs)) {
      const [result] = await Promise.allSettled([request()])
      if (result.status === 'fulfilled') return result.value
    }
  }

  private key(kind: 'work' | 'done', record: string): string {
    return `${kind}/${this.name}/${record}`
  }

  private note(text: string): void {
    this.stage.site.note(`  consumer ${this.name} ${text}`)
  }

  private report(kind: string, detail: string): void {
    this.stage.oracle.report(13, kind, `${this.name}: ${detail}`)
  }
}

export const consumerBugs: readonly ExplorerBug[] = [
  {
    name: 'a rewound consumer starts over',
    steps: '1 backup topics programs: wait, wait, blackout, recover a to',
    violation: 'rule 13, a consumer repeats work that survived',
    inject: startOver,
  },
  {
    name: 'a running consumer overwrites its restored offset',
    steps: '3 topics programs: kill a, wait, blackout, recover a local',
    violation: 'rule 13, a consumer leaves work undone',
    inject: overwriteOffsets,
  },
]

/** Finds no common record once a partition has been through a recovery. */
function startOver(): Disposable {
  return vi
    .spyOn(position, 'survivingOffset')
    .mockImplementation(({ offset, epochs }, current) =>
      epochs.length === 0 || epochs.at(-1).id === current.at(-1).id ? offset : 0,
    )
}

/** Ignores the notice that a stored offset has moved back. */
function overwriteOffsets(): Disposable {
  class DeafOffsets extends storedOffsets.StoredOffsets {
    constructor(context, topic: string, name: string) {
      super(context, topic, name, () => {})
    }
  }
  return vi.spyOn(storedOffsets, 'StoredOffsets', 'get').mockReturnValue(DeafOffsets)
}
