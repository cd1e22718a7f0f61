import { abortable } from '../base/async/cancel-signal.js'
import type { Claimant } from '../base/budgets/fair-budget.js'
import { programClient } from '../base/budgets/fair-queue.js'
import { packagePath } from '../base/disk/package-files.js'
import type { ByteString } from '../base/encoding/bytes.js'
import { MetastoreError } from '../base/errors/errors.js'
import { type Clock, systemClock, type Timer } from '../base/time/clock.js'
import { ruleLimits, schemaCheckMs } from '../domain/rules/rule-limits.js'
import type {
  SchemaCheck,
  SchemaChecker,
  SchemaMemory,
  SchemaRecheck,
  SchemaVerdict,
} from '../domain/rules/schema-checker.js'
import { checkFailure } from './check-failure.js'
import { CheckQueue, type QueuedCheck, slowCheckMs, type ThreadRole } from './check-queue.js'
import { type CheckOutcome, CheckThread, type WorkerRequest } from './check-thread.js'
import { leastHeapBytesOf } from './heap-estimate.js'
import { divideMemory, type ThreadMemory } from './thread-memory.js'

const idleMs = 60_000
/** A recheck waits this long for the thread that has its settings. The other must read them all. */
const homeWaitMs = 100

interface Job extends QueuedCheck, PromiseWithResolvers<SchemaVerdict | undefined> {
  readonly request: WorkerRequest
  readonly signal: Claimant['signal']
  needsMain: boolean
  home: ThreadRole | undefined
}

/** The place of one thread. */
interface Slot {
  readonly role: ThreadRole
  readonly memory: ThreadMemory
  thread?: CheckThread
  job?: Job | undefined
  idleTimer?: Timer
}

/**
 * Checks in two worker threads, so that a slow pattern cannot block the event loop. They start on demand.
 * @param script The path of the compiled `schema-worker.ts`.
 */
export function workerChecker(
  memory: SchemaMemory,
  clock: Clock = systemClock,
  script: string = packagePath('dist', 'schema-worker.js'),
): SchemaChecker {
  return new WorkerChecker(memory, clock, script)
}

class WorkerChecker implements SchemaChecker {
  readonly #script: string
  readonly #clock: Clock
  readonly #queue: CheckQueue<Job>
  readonly #main: Slot
  readonly #spare: Slot
  /** The thread that last got a prefix's settings to keep. Least recently used first. */
  readonly #keepers = new Map<ByteString, CheckThread>()
  #isClosed = false

  constructor(memory: SchemaMemory, clock: Clock, script: string) {
    const { main, spare } = divideMemory(memory)
    this.#script = script
    this.#clock = clock
    this.#queue = new CheckQueue(clock)
    this.#main = { role: 'main', memory: main }
    this.#spare = { role: 'spare', memory: spare }
  }

  check(request: SchemaCheck, claimant?: Claimant): Promise<SchemaVerdict> {
    return this.#submit(request, claimant) as Promise<SchemaVerdict>
  }

  recheck(request: SchemaRecheck, claimant?: Claimant): Promise<SchemaVerdict | undefined> {
    return this.#submit(request, claimant)
  }

  async #submit(
    request: WorkerRequest,
    { client = programClient, signal }: Claimant = {},
  ): Promise<SchemaVerdict | undefined> {
    if (this.#isClosed) throw new MetastoreError('server-stopped')
    if (signal?.aborted) throw signal.reason
    const bytes = receivedBytesOf(request)
    if (bytes > this.#main.memory.roomBytes) {
      // The edits may include changes that a whole read would not have.
      if ('baseId' in request) return undefined
      throw this.#outOfMemory(request)
    }
    const job: Job = {
      ...Promise.withResolvers<SchemaVerdict | undefined>(),
      request,
      prefix: request.prefix,
      client,
      signal,
      needsMain: bytes > this.#spare.memory.roomBytes,
      home: 'baseId' in request ? this.#homeOf(request.prefix) : undefined,
    }
    this.#queue.waiting.add(job)
    this.#dispatch()
    const homeTimer = this.#limitHomeWait(job)
    try {
      return await abortable(job.promise, signal)
    } finally {
      homeTimer?.cancel()
      this.#queue.waiting.delete(job)
    }
  }

  async freeMemory(): Promise<void> {
    const idle = [this.#main, this.#spare].filter(({ job }) => job === undefined)
    for (const { idleTimer } of idle) idleTimer?.cancel()
    await Promise.all(idle.map(({ thread }) => thread?.stop()))
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const error = new MetastoreError('server-stopped')
    for (const job of this.#queue.waiting) job.reject(error)
    this.#queue.waiting.clear()
    for (const slot of [this.#main, this.#spare]) {
      slot.job?.reject(error)
      slot.job = undefined
    }
    await this.freeMemory()
  }

  #homeOf(prefix: ByteString): ThreadRole | undefined {
    const keeper = this.#keepers.get(prefix)
    if (keeper === undefined || keeper.isStopped) return undefined
    return keeper === this.#main.thread ? 'main' : 'spare'
  }

  #limitHomeWait(job: Job): Timer | undefined {
    if (job.home === undefined || !this.#queue.waiting.has(job)) return undefined
    return this.#clock.schedule(homeWaitMs, () => {
      job.home = undefined
      this.#dispatch()
    })
  }

  #rememberKeeper(prefix: ByteString, thread: CheckThread): void {
    this.#keepers.delete(prefix)
    this.#keepers.set(prefix, thread)
    const [oldest = ''] = this.#keepers.keys()
    if (this.#keepers.size > ruleLimits.prefixes) this.#keepers.delete(oldest)
  }

  #dispatch(): void {
    for (const slot of [this.#main, this.#spare]) {
      const job = slot.job === undefined ? this.#queue.next(slot.role) : undefined
      if (job !== undefined) void this.#run(slot, job)
    }
  }

  async #run(slot: Slot, job: Job): Promise<void> {
    this.#queue.start(job)
    slot.idleTimer?.cancel()
    slot.job = job
    const outcome = await this.#checkIn(slot, job).catch(
      ({ code, name }: NodeJS.ErrnoException): CheckOutcome => {
        const problem = `the validator's thread cannot start (${code ?? name})`
        return { kind: 'failed', problem, cpuMs: 0 }
      },
    )
    if (this.#isClosed) return
    const { thread } = slot
    slot.job = undefined
    if (thread?.isStopped === false) {
      slot.idleTimer = this.#clock.schedule(idleMs, () => void thread.stop())
      if (job.request.id !== undefined) this.#rememberKeeper(job.prefix, thread)
    }
    this.#queue.finish(job, outcome.cpuMs)
    this.#settle(job, outcome, slot.role)
    this.#dispatch()
  }

  /** A check runs out of memory only in a new thread, so that earlier ones cannot make it fail. */
  async #checkIn(slot: Slot, job: Job): Promise<CheckOutcome> {
    if (slot.thread?.isStopped) await slot.thread.stop()
    if (this.#isClosed) return { kind: 'displaced', cpuMs: 0 }
    if (slot.thread?.isStopped !== false) {
      slot.thread = new CheckThread(this.#script, this.#clock, slot.memory)
    }
    const { isUsed } = slot.thread
    const outcome = await slot.thread.check(
      job.request,
      (cpuMs) =>
        slot.role === 'spare' && cpuMs >= slowCheckMs && this.#queue.next('spare') !== undefined,
    )
    if (outcome.kind !== 'heap-full' || !isUsed) return outcome
    const repeated = await this.#checkIn(slot, job)
    return { ...repeated, cpuMs: outcome.cpuMs + repeated.cpuMs }
  }

  #settle(job: Job, outcome: CheckOutcome, role: ThreadRole): void {
    const { request } = job
    if (outcome.kind === 'verdict') job.resolve(outcome.verdict)
    else if (outcome.kind === 'error') job.reject(new MetastoreError(outcome.code, outcome.message))
    else if (outcome.kind === 'failed') job.reject(checkFailure(request, outcome.problem))
    else if (outcome.kind === 'too-slow') job.reject(checkFailure(request, tooSlow))
    else if (role === 'main') job.reject(this.#outOfMemory(request))
    else if (!job.signal?.aborted) {
      job.needsMain = true
      this.#queue.waiting.add(job)
    }
  }

  #outOfMemory(request: WorkerRequest): MetastoreError {
    const { heapMebibytes, remedy } = this.#main.memory
    // A deletion is checked too, so it fails like any other write.
    const remedies =
      'write smaller values, or remove the schema (metastore schema remove PREFIX) until the prefix holds less'
    return checkFailure(
      request,
      `the check needs more than ${heapMebibytes} MiB of memory; ${remedy ? `${remedy}, ` : ''}${remedies}`,
    )
  }
}

const tooSlow = `the check took more than ${schemaCheckMs / 1000} s, including compiling the schema; split a large schema across smaller prefixes, or simplify slow patterns`

/** A thread has no say in what it receives, so that must fit before it is sent. */
function receivedBytesOf(request: WorkerRequest): number {
  const settings =
    'baseId' in request
      ? Array.from(request.edits, ([key, value = '']) => ({ key, value }))
      : request.settings
  return settings.reduce((sum, setting) => sum + leastHeapBytesOf(setting), 0)
}
