import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import {
  alterReplicasMethod,
  alterTopicConfigMethod,
  appendManyMethod,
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
import type { RetryPolicy } from '../concurrency/index.js'
import type { Method, Rpc, RpcOptions } from '../transport/rpc.js'

/** How long the server may wait for partitions to start or stop. */
const waitsForPartitions = { serverWaitMs: 30_000 }

/** For the requests of producers and consumers. One that runs out of time reports why it failed. */
export const topicRetryPolicy: RetryPolicy = {
  backoff: { firstMs: 20, maxMs: 1000 },
  abortError: (_, lastError) => lastError,
}

const topicsUnsupported = 'the server does not support topics: they require metastore, not etcd'

type Signal = CancelSignal | undefined

/** The methods that the client uses for topics. */
export class TopicCalls {
  readonly create = this.#method(createTopicMethod, waitsForPartitions)
  // A repeated delete could remove a topic that was created in between.
  readonly delete = this.#method(deleteTopicMethod, {
    ...waitsForPartitions,
    repeatable: false,
  })
  readonly grow = this.#method(createPartitionsMethod, waitsForPartitions)
  readonly alter = this.#method(alterTopicConfigMethod)
  readonly alterReplicas = this.#method(alterReplicasMethod)
  readonly list = this.#method(listTopicsMethod)
  readonly append = this.#method(appendMethod)
  // A repeat would also resend the batches that have their results.
  readonly appendMany = this.#method(appendManyMethod, { repeatable: false })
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
        throw new MetastoreError('unimplemented', topicsUnsupported, { cause: error })
      }
    }
  }
}
