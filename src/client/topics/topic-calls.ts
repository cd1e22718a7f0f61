import type { CancelSignal } from '../../base/cancel-signal.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { systemRandom } from '../../base/random.js'
import { backoffMs } from '../../base/time/backoff.js'
import { type Clock, pause } from '../../base/time/clock.js'
import {
  alterTopicConfigMethod,
  appendMethod,
  createPartitionsMethod,
  createTopicMethod,
  deleteTopicMethod,
  describeQuorumMethod,
  describeTopicMethod,
  listTopicsMethod,
  readMethod,
  waitMethod,
} from '../../wire/generated/topics-service.js'
import { type ReadRequest, Topic } from '../../wire/index.js'
import type { ClientConnection } from '../context.js'
import type { Method, Rpc, RpcOptions } from '../transport/rpc.js'

/** How long the server may wait for partitions to start or stop. */
const waitsForPartitions = { serverWaitMs: 30_000 }
const backoff = { firstMs: 20, maxMs: 1000 }

type Signal = CancelSignal | undefined

/** The methods of metastore.v1.Topics that the client uses. */
export class TopicCalls {
  readonly create = this.#method(createTopicMethod, waitsForPartitions)
  // A repeated delete could remove a topic that was created in between.
  readonly delete = this.#method(deleteTopicMethod, {
    ...waitsForPartitions,
    repeatable: false,
  })
  readonly grow = this.#method(createPartitionsMethod, waitsForPartitions)
  readonly alter = this.#method(alterTopicConfigMethod)
  readonly list = this.#method(listTopicsMethod)
  readonly append = this.#method(appendMethod)
  readonly read = this.#method(readMethod)
  readonly wait = this.#method(waitMethod)
  readonly quorum = this.#method(describeQuorumMethod)
  readonly #describe = this.#method(describeTopicMethod)
  readonly #rpc: Pick<Rpc, 'call'>

  constructor(rpc: Pick<Rpc, 'call'>) {
    this.#rpc = rpc
  }

  /** @throws MetastoreError `topic-not-found`, also if `topicId` is given and differs */
  async describe(name: string, signal?: Signal, topicId = 0): Promise<Topic> {
    const { topic } = await this.#describe({ name, topicId, linearizable: true }, signal)
    return topic ?? Topic.create({})
  }

  #method<Request extends object, Response>(
    method: Method<Request, Response>,
    { serverWaitMs = 0, repeatable = true } = {},
  ): (init: Partial<Request>, signal?: Signal, options?: RpcOptions) => Promise<Response> {
    return async (init, signal, options) => {
      const { waitMs = serverWaitMs } = init as Partial<ReadRequest>
      try {
        return await this.#rpc.call(method, init, { signal, repeatable, waitMs, ...options })
      } catch (error) {
        if (!hasCode(error, 'unimplemented')) throw error
        const message = 'the server does not support topics: they require metastore, not etcd'
        throw new MetastoreError('unimplemented', message, { cause: error })
      }
    }
  }
}

/** Whether an idempotent request is worth repeating after the connection has given up on it. */
export function isWorthRetrying(error: unknown): boolean {
  // Only an embedded server's error gets this far, and that server does not come back.
  if (hasCode(error, 'server-stopped')) return false
  return isTemporary(error)
}

/**
 * Like {@link isWorthRetrying}, for the first request of a consumer or producer. If the client has
 * never reached a server, the address is probably wrong.
 */
export function isWorthRetryingAtStart(connection: ClientConnection): (error: unknown) => boolean {
  return (error) => isWorthRetrying(error) && connection.wasReached?.() !== false
}

/** Repeats an idempotent request with backoff. Once `signal` aborts, throws the last error. */
export async function withRetries<T>(
  clock: Clock,
  signal: CancelSignal,
  request: (retries: number) => Promise<T>,
  mayRetry = isWorthRetrying,
): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await request(retries)
    } catch (error) {
      if (signal.aborted || !mayRetry(error)) throw error
      await pause(clock, backoffMs(backoff, retries, systemRandom), signal)
      if (signal.aborted) throw error
    }
  }
}
