import { setTimeout as pause } from 'node:timers/promises'
import { KvService } from '../../src/api/grpc/generated/services.js'
import { PutRequest } from '../../src/wire/index.js'
import { RawClient } from '../support/raw-client.js'

/** An acknowledged put. Each has a unique key. */
export interface AnsweredPut {
  readonly key: string
  readonly revision: number
  readonly startedMs: number
  readonly endedMs: number
}

/** How long a writer waits for a put before moving on. */
const putTimeoutMs = 10_000
/** The delay between attempts while no member responds. */
const pauseMs = 5

/**
 * Writers that put unique keys in sequence and continue after failures, so that each acknowledged
 * put can be verified individually.
 */
export class UniquePuts {
  readonly acknowledged: AnsweredPut[] = []
  readonly failures: string[] = []
  readonly #writers: Promise<void>[]
  #stopped = false

  /** `mark` separates the keys of different loads. */
  constructor(endpoints: readonly string[], mark: string, writersEach: number) {
    this.#writers = endpoints.flatMap((endpoint, place) =>
      Array.from({ length: writersEach }, (_, writer) =>
        this.#write(endpoint, `${mark}/${place}/${writer}`),
      ),
    )
  }

  /** Stops the writers after their in-flight requests. Idempotent. */
  async stop(): Promise<void> {
    this.#stopped = true
    await Promise.all(this.#writers)
  }

  async #write(endpoint: string, prefix: string): Promise<void> {
    const client = new RawClient(endpoint)
    for (let count = 0; !this.#stopped; count++) {
      const key = `${prefix}/${count}`
      const startedMs = performance.now()
      const request = PutRequest.create({ key: Buffer.from(key), value: Buffer.from(key) })
      const answer = await client.unary(KvService.put, request, putTimeoutMs)
      if ('failure' in answer) {
        this.failures.push(`${answer.failure.code}: ${answer.failure.message}`)
        await pause(pauseMs)
        continue
      }
      const revision = answer.response.header?.revision ?? 0
      this.acknowledged.push({ key, revision, startedMs, endedMs: performance.now() })
    }
    client.close()
  }
}
