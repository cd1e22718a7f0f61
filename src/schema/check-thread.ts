import { Worker } from 'node:worker_threads'
import { type CancelSignal, CancelSource } from '../base/async/cancel-signal.js'
import type { ErrorCode } from '../base/errors/error-catalogue.js'
import { type Clock, pause } from '../base/time/clock.js'
import { schemaCheckMs } from '../domain/rules/rule-limits.js'
import type { SchemaCheck, SchemaRecheck, SchemaVerdict } from '../domain/rules/schema-checker.js'
import type { ThreadMemory } from './thread-memory.js'

export type WorkerRequest = SchemaCheck | SchemaRecheck

/** Either the request cannot fit, or the heap has filled up, perhaps with the rest of earlier ones. */
export type Shortage = 'too-large' | 'heap-full'

type WorkerOutcome =
  | { readonly kind: 'verdict'; readonly verdict: SchemaVerdict | undefined }
  | { readonly kind: 'error'; readonly code: ErrorCode; readonly message: string }
  | { readonly kind: Shortage }

/** For each request, a worker sends `started` with its CPU time, then the outcome with the increase. */
export type WorkerMessage = ({ readonly kind: 'started' } | WorkerOutcome) & {
  readonly cpu: NodeJS.CpuUsage
}

type Outcome =
  | WorkerOutcome
  | { readonly kind: 'too-slow' | 'displaced' }
  | { readonly kind: 'failed'; readonly problem: string }

export type CheckOutcome = Outcome & { readonly cpuMs: number }

const pollMs = 20
/**
 * V8's own limit is kept out of reach, and the heap is polled instead. A large allocation at that
 * limit aborts the whole process, and flags such as `--max-old-space-size` override it.
 */
const headroomMebibytes = 1024

/** One worker thread, which runs one check at a time. It keeps the process alive only then. */
export class CheckThread {
  readonly #worker: Worker
  readonly #clock: Clock
  readonly #limitBytes: number
  #onMessage: (message: WorkerMessage) => void = () => {}
  #onFailure: (outcome: Outcome) => void = () => {}
  #cpuMs = 0
  #isUsed = false
  #isStopped = false

  constructor(script: string, clock: Clock, memory: ThreadMemory) {
    const { heapMebibytes, youngMebibytes, limitBytes } = memory
    const resourceLimits = {
      maxOldGenerationSizeMb: heapMebibytes + headroomMebibytes,
      maxYoungGenerationSizeMb: youngMebibytes,
      codeRangeSizeMb: 64,
    }
    this.#clock = clock
    this.#limitBytes = limitBytes
    this.#worker = new Worker(script, { execArgv: [], resourceLimits, workerData: memory })
    this.#worker.on('message', (message) => this.#onMessage(message))
    this.#worker.on('error', ({ code, name }: NodeJS.ErrnoException) =>
      this.#fail(
        code === 'ERR_WORKER_OUT_OF_MEMORY'
          ? { kind: 'heap-full' }
          : { kind: 'failed', problem: `the validator's thread failed (${code ?? name})` },
      ),
    )
    this.#worker.on('exit', () =>
      this.#fail({ kind: 'failed', problem: "the validator's thread exited" }),
    )
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Whether its heap may hold something of an earlier check. */
  get isUsed(): boolean {
    return this.#isUsed
  }

  /**
   * Stops the thread if the check exceeds its heap, or its CPU time, which does not include loading
   * the script, or once `mustYield` returns true for its CPU time.
   */
  async check(
    request: WorkerRequest,
    mustYield: (cpuMs: number) => boolean,
  ): Promise<CheckOutcome> {
    const { promise, resolve } = Promise.withResolvers<CheckOutcome>()
    const settled = new CancelSource()
    this.#cpuMs = 0
    this.#isUsed = true
    this.#onFailure = (outcome) => resolve({ ...outcome, cpuMs: this.#cpuMs })
    this.#onMessage = (message) => {
      if (message.kind === 'started') return void this.#watch(message.cpu, mustYield, settled)
      resolve({ ...message, cpuMs: millisecondsOf(message.cpu) })
      if (message.kind === 'heap-full') void this.stop()
    }
    try {
      this.#worker.ref()
      this.#worker.postMessage(request)
      return await promise
    } finally {
      settled.abort(undefined)
      // Releases the request.
      this.#onMessage = this.#onFailure = () => {}
      if (!this.#isStopped) this.#worker.unref()
    }
  }

  /** Resolves once its memory is free. Idempotent. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#worker.terminate()
  }

  async #watch(
    start: NodeJS.CpuUsage,
    mustYield: (cpuMs: number) => boolean,
    settled: CancelSignal,
  ): Promise<void> {
    for (;;) {
      await pause(this.#clock, pollMs, settled)
      if (settled.aborted) return
      // These fail if the thread has exited, which ends the check, and in runtimes that lack them.
      const [cpu, heap] = await Promise.all([
        Promise.try(() => this.#worker.cpuUsage(start)).catch(() => undefined),
        Promise.try(() => this.#worker.getHeapStatistics()).catch(() => undefined),
      ])
      if (settled.aborted) return
      this.#cpuMs = cpu === undefined ? this.#cpuMs + pollMs : millisecondsOf(cpu)
      if ((heap?.used_heap_size ?? 0) > this.#limitBytes) return this.#fail({ kind: 'heap-full' })
      // Elapsed time would blame the schema for a busy or paused machine. A check never blocks.
      if (this.#cpuMs >= schemaCheckMs) return this.#fail({ kind: 'too-slow' })
      if (mustYield(this.#cpuMs)) return this.#fail({ kind: 'displaced' })
    }
  }

  #fail(outcome: Outcome): void {
    this.#onFailure(outcome)
    void this.stop()
  }
}

function millisecondsOf({ user, system }: NodeJS.CpuUsage): number {
  return (user + system) / 1000
}
