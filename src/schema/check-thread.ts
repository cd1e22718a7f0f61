import { Worker } from 'node:worker_threads'
import { type CancelSignal, CancelSource } from '../base/async/cancel-signal.js'
import type { ErrorCode } from '../base/errors/error-catalogue.js'
import { MetastoreError } from '../base/errors/errors.js'
import { type Clock, pause } from '../base/time/clock.js'
import { schemaCheckMs } from '../domain/rules/rule-limits.js'
import type { SchemaCheck, SchemaRecheck, SchemaVerdict } from '../domain/rules/schema-checker.js'
import { checkFailure } from './check-failure.js'

export type WorkerRequest = SchemaCheck | SchemaRecheck

/** For each request that it is sent, a worker sends `started` and then the outcome. */
export type WorkerMessage =
  | { readonly kind: 'started'; readonly cpu: NodeJS.CpuUsage }
  | { readonly kind: 'verdict'; readonly verdict: SchemaVerdict | undefined }
  | { readonly kind: 'error'; readonly code: ErrorCode; readonly message: string }

/** `schemaCheckMs` is CPU time, so that a busy machine does not reject valid writes. This is not. */
const maxElapsedMs = 3 * schemaCheckMs
const minPollMs = 50
const heapMebibytes = 256
const resourceLimits = {
  maxOldGenerationSizeMb: heapMebibytes,
  maxYoungGenerationSizeMb: 24,
  codeRangeSizeMb: 64,
}

/** One worker thread, which runs one check at a time. It keeps the process alive only then. */
export class CheckThread {
  readonly #worker: Worker
  readonly #clock: Clock
  #onMessage: (message: WorkerMessage) => void = () => {}
  #onFailure: (problem: string) => void = () => {}
  #isStopped = false

  constructor(script: string, clock: Clock) {
    this.#clock = clock
    this.#worker = new Worker(script, { execArgv: [], resourceLimits })
    this.#worker.on('message', (message) => this.#onMessage(message))
    this.#worker.on('error', ({ code, name }: NodeJS.ErrnoException) =>
      this.#fail(
        code === 'ERR_WORKER_OUT_OF_MEMORY'
          ? `the check needed more than ${heapMebibytes} MiB of memory; simplify the schema`
          : `the validator's thread failed (${code ?? name})`,
      ),
    )
    this.#worker.on('exit', () => this.#fail("the validator's thread exited"))
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Stops the thread if the check exceeds its time, which does not include loading the script. */
  async check(request: WorkerRequest): Promise<SchemaVerdict | undefined> {
    const { promise, resolve, reject } = Promise.withResolvers<SchemaVerdict | undefined>()
    const settled = new CancelSource()
    this.#onFailure = (problem) => reject(checkFailure(request, problem))
    this.#onMessage = (message) => {
      if (message.kind === 'verdict') resolve(message.verdict)
      else if (message.kind === 'error') reject(new MetastoreError(message.code, message.message))
      else void this.#limitTime(message.cpu, settled)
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

  /** Idempotent. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#worker.terminate()
  }

  async #limitTime(start: NodeJS.CpuUsage, settled: CancelSignal): Promise<void> {
    const deadlineMs = this.#clock.nowMs() + maxElapsedMs
    for (let leftMs = schemaCheckMs; leftMs > 0;) {
      await pause(this.#clock, Math.max(leftMs, minPollMs), settled)
      if (settled.aborted) return
      // It fails only if the thread has exited, which rejects the check.
      const { user, system } = await this.#worker.cpuUsage(start).catch(() => start)
      if (settled.aborted) return
      leftMs = Math.min(schemaCheckMs - (user + system) / 1000, deadlineMs - this.#clock.nowMs())
    }
    this.#fail(`the check took more than ${schemaCheckMs / 1000} s; simplify the schema's patterns`)
  }

  #fail(problem: string): void {
    this.#onFailure(problem)
    void this.stop()
  }
}
