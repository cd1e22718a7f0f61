import type { CancelSignal } from '../../base/cancel-signal.js'
import { isTemporary } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { systemRandom } from '../../base/random.js'
import { backoffMs } from '../../base/time/backoff.js'
import { type Clock, pause } from '../../base/time/clock.js'
import {
  AlterTopicConfigRequest,
  AlterTopicConfigResponse,
  AppendRequest,
  AppendResponse,
  CreatePartitionsRequest,
  CreatePartitionsResponse,
  CreateTopicRequest,
  CreateTopicResponse,
  DeleteTopicRequest,
  DeleteTopicResponse,
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  DescribeTopicRequest,
  DescribeTopicResponse,
  ListTopicsRequest,
  ListTopicsResponse,
  type MessageCodec,
  ReadRequest,
  ReadResponse,
  Topic,
  WaitRequest,
  WaitResponse,
} from '../../wire/index.js'
import type { ClientConnection } from '../context.js'
import type { Rpc, RpcOptions } from '../transport/rpc.js'

/** How long the server may wait for partitions to start or stop. */
const partitionWaitMs = 30_000
const backoff = { firstMs: 20, maxMs: 1000 }

type Signal = CancelSignal | undefined

/** The methods of metastore.v1.Topics that the client uses. */
export class TopicCalls {
  readonly create = this.#method('CreateTopic', CreateTopicRequest, CreateTopicResponse)
  readonly delete = this.#method('DeleteTopic', DeleteTopicRequest, DeleteTopicResponse)
  readonly grow = this.#method(
    'CreatePartitions',
    CreatePartitionsRequest,
    CreatePartitionsResponse,
  )
  readonly alter = this.#method(
    'AlterTopicConfig',
    AlterTopicConfigRequest,
    AlterTopicConfigResponse,
  )
  readonly list = this.#method('ListTopics', ListTopicsRequest, ListTopicsResponse)
  readonly append = this.#method('Append', AppendRequest, AppendResponse)
  readonly read = this.#method('Read', ReadRequest, ReadResponse)
  readonly wait = this.#method('Wait', WaitRequest, WaitResponse)
  readonly quorum = this.#method('DescribeQuorum', DescribeQuorumRequest, DescribeQuorumResponse)
  readonly #describe = this.#method('DescribeTopic', DescribeTopicRequest, DescribeTopicResponse)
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
    name: string,
    request: MessageCodec<Request>,
    response: MessageCodec<Response>,
  ): (init: Partial<Request>, signal?: Signal, options?: RpcOptions) => Promise<Response> {
    const method = { path: `/metastore.v1.Topics/${name}`, request, response }
    const serverWaitMs = /^(Create|Delete)/.test(name) ? partitionWaitMs : 0
    // A repeated delete could remove a topic that was created in between.
    const repeatable = name !== 'DeleteTopic'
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
