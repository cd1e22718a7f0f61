import { abortable, type CancelSignal } from '../base/async/cancel-signal.js'
import { packagePath } from '../base/disk/package-files.js'
import { MetastoreError } from '../base/errors/errors.js'
import { type Clock, systemClock, type Timer } from '../base/time/clock.js'
import type {
  SchemaCheck,
  SchemaChecker,
  SchemaRecheck,
  SchemaVerdict,
} from '../domain/rules/schema-checker.js'
import { CheckThread, type WorkerRequest } from './check-thread.js'

const maxThreads = 2
const idleMs = 60_000

interface Job extends PromiseWithResolvers<SchemaVerdict | undefined> {
  readonly request: WorkerRequest
}

/**
 * Checks in worker threads, so that a slow pattern cannot block the event loop. They start on demand.
 * @param script The path of the compiled `schema-worker.ts`.
 */
export function workerChecker(
  clock: Clock = systemClock,
  script: string = packagePath('dist', 'schema-worker.js'),
): SchemaChecker {
  return new WorkerChecker(script, clock)
}

class WorkerChecker implements SchemaChecker {
  readonly #script: string
  readonly #clock: Clock
  /** In order of arrival. */
  readonly #waiting = new Set<Job>()
  readonly #running = new Map<Job, CheckThread>()
  /** Each with the timer that stops it. The last one is used next, so that a spare one expires. */
  readonly #idle = new Map<CheckThread, Timer>()
  #isClosed = false

  constructor(script: string, clock: Clock) {
    this.#script = script
    this.#clock = clock
  }

  check(request: SchemaCheck, signal?: CancelSignal): Promise<SchemaVerdict> {
    return this.#submit(request, signal) as Promise<SchemaVerdict>
  }

  recheck(request: SchemaRecheck, signal?: CancelSignal): Promise<SchemaVerdict | undefined> {
    return this.#submit(request, signal)
  }

  async #submit(request: WorkerRequest, signal?: CancelSignal): Promise<SchemaVerdict | undefined> {
    if (this.#isClosed) throw new MetastoreError('server-stopped')
    if (signal?.aborted) throw signal.reason
    const job = { request, ...Promise.withResolvers<SchemaVerdict | undefined>() }
    this.#waiting.add(job)
    this.#dispatch()
    try {
      return await abortable(job.promise, signal)
    } finally {
      this.#waiting.delete(job)
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    const error = new MetastoreError('server-stopped')
    for (const job of [...this.#waiting, ...this.#running.keys()]) job.reject(error)
    for (const timer of this.#idle.values()) timer.cancel()
    const threads = [...this.#running.values(), ...this.#idle.keys()]
    this.#waiting.clear()
    this.#idle.clear()
    await Promise.all(threads.map((thread) => thread.stop()))
  }

  /** A check runs on after its caller has left, so a prefix is limited to one thread. */
  #dispatch(): void {
    for (const job of this.#waiting) {
      if (this.#running.size === maxThreads) return
      if (this.#running.keys().some(({ request }) => request.prefix === job.request.prefix))
        continue
      this.#waiting.delete(job)
      this.#run(job).catch(job.reject)
    }
  }

  async #run(job: Job): Promise<void> {
    const thread = this.#takeIdle() ?? new CheckThread(this.#script, this.#clock)
    this.#running.set(job, thread)
    await thread.check(job.request).then(job.resolve, job.reject)
    this.#running.delete(job)
    if (!thread.isStopped) {
      const expire = (): void => {
        this.#idle.delete(thread)
        void thread.stop()
      }
      this.#idle.set(thread, this.#clock.schedule(idleMs, expire))
    }
    this.#dispatch()
  }

  #takeIdle(): CheckThread | undefined {
    for (const [thread, timer] of [...this.#idle].reverse()) {
      timer.cancel()
      this.#idle.delete(thread)
      if (!thread.isStopped) return thread
    }
    return undefined
  }
}
