import { Worker } from 'node:worker_threads'
import type { ErrorCode } from '../base/errors/error-catalogue.js'
import { MetastoreError } from '../base/errors/errors.js'
import type { Clock, Timer } from '../base/time/clock.js'
import { schemaCheckMs } from '../domain/rules/rule-limits.js'
import type { SchemaCheck, SchemaVerdict } from '../domain/rules/schema-checker.js'
import { checkFailure } from './check-failure.js'

/** For each `SchemaCheck` that it is sent, a worker sends `started` and then the outcome. */
export type WorkerMessage =
  | { readonly kind: 'started' }
  | { readonly kind: 'verdict'; readonly verdict: SchemaVerdict }
  | { readonly kind: 'error'; readonly code: ErrorCode; readonly message: string }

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
  async check(request: SchemaCheck): Promise<SchemaVerdict> {
    const { promise, resolve, reject } = Promise.withResolvers<SchemaVerdict>()
    let timer: Timer | undefined
    const tooSlow = `the check took more than ${schemaCheckMs / 1000} s; simplify the schema's patterns`
    this.#onFailure = (problem) => reject(checkFailure(request, problem))
    this.#onMessage = (message) => {
      if (message.kind === 'verdict') resolve(message.verdict)
      else if (message.kind === 'error') reject(new MetastoreError(message.code, message.message))
      else timer = this.#clock.schedule(schemaCheckMs, () => this.#fail(tooSlow))
    }
    try {
      this.#worker.ref()
      this.#worker.postMessage(request)
      return await promise
    } finally {
      timer?.cancel()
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

  #fail(problem: string): void {
    this.#onFailure(problem)
    void this.stop()
  }
}
