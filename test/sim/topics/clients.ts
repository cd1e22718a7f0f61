import { type CancelSignal, CancelSource } from '../../../src/base/async/cancel-signal.js'
import type { ErrorCode } from '../../../src/base/errors/error-catalogue.js'
import { hasCode, MetastoreError, messageOf } from '../../../src/base/errors/errors.js'
import type { Topics } from '../../../src/topics/controller/index.js'
import { AppendRequest, ReadRequest } from '../../../src/wire/index.js'
import type { SimulatedBroker } from './broker.js'
import { type Ledger, recordOf } from './ledger.js'
import { type TopicWorld, topicName } from './topic-world.js'

const requestLimitMs = 2000
const canceled = new MetastoreError('request-canceled')

/** Errors that a fault on a minority may cause. Any other fails the run. */
const transientErrors: readonly ErrorCode[] = [
  'leader-changed',
  'leader-failed',
  'no-leader',
  'no-space',
  'partition-leaderless',
  'request-timed-out',
  'server-stopped',
]

/** The producers and the reader of one partition. Each request goes to a random member. */
export class PartitionClients {
  readonly #world: TopicWorld
  readonly #brokers: readonly SimulatedBroker[]
  readonly #partition: number
  readonly #ledger: Ledger
  #isStopping = false
  #producing = 0
  #lastError = 'none'

  constructor(
    world: TopicWorld,
    brokers: readonly SimulatedBroker[],
    partition: number,
    ledger: Ledger,
  ) {
    this.#world = world
    this.#brokers = brokers
    this.#partition = partition
    this.#ledger = ledger
  }

  /** Each producer pauses for up to `pauseMs` between bursts. */
  start(pauseMs: number): void {
    for (const producerId of [1n, 2n]) void this.#world.spawn(this.#produce(producerId, pauseMs))
    void this.#world.spawn(this.#read(2 * pauseMs))
  }

  /** Stops new requests. Returns what is still pending, if anything. */
  stop(): string | undefined {
    this.#isStopping = true
    if (this.#producing === 0) return undefined
    return `appends to partition ${this.#partition} are pending (last error: ${this.#lastError})`
  }

  async #produce(producerId: bigint, pauseMs: number): Promise<void> {
    const { random } = this.#world
    let sequence = 0
    let number = 0
    this.#producing++
    while (!this.#isStopping) {
      const burst = Array.from({ length: this.#world.pick([1, 1, 1, 3]) }, () => {
        const length = 1 + random.below(3)
        const records = Array.from({ length }, () => recordOf(producerId, number++))
        const request = { topic: topicName, partition: this.#partition, records, producerId }
        return AppendRequest.create({ ...request, sequence: sequence++ })
      })
      const via = this.#anyMember()
      await Promise.all(burst.map((request, at) => this.#append(request, via, at > 0)))
      await this.#world.pause(random.below(pauseMs))
    }
    this.#producing--
  }

  /** Resends until acknowledged. A pipelined append may overtake a predecessor that failed. */
  async #append(request: AppendRequest, first: Topics | undefined, isPipelined: boolean) {
    const errors = isPipelined ? (['sequence-out-of-order'] as const) : []
    for (let via = first; ; via = this.#anyMember()) {
      const response = await this.#attempt((signal) => via?.append(request, { signal }), errors)
      if (response !== undefined) {
        const { producerId, sequence, records } = request
        const append = `${this.#partition}/${producerId}/${sequence}`
        this.#world.count('appends', `${append} at ${response.baseOffset}`)
        this.#ledger.saw('an acknowledgement', response.baseOffset, records)
        // Sometimes the acknowledgement does not reach the producer.
        if (!this.#world.oneIn(20)) return
      }
      this.#world.count('retries')
      await this.#world.pause(50 + this.#world.random.below(400))
    }
  }

  async #read(pauseMs: number): Promise<void> {
    const world = this.#world
    while (!this.#isStopping) {
      const { endOffset } = this.#ledger
      const offset = world.oneIn(2) ? endOffset : world.random.below(endOffset + 1)
      const range = { offset, earliest: true, maxRecords: 20 }
      const request = ReadRequest.create({ topic: topicName, partition: this.#partition, ...range })
      const via = this.#anyMember()
      const read = (signal: CancelSignal) =>
        via?.read(request, { signal }).catch((error: unknown) => {
          if (hasCode(error, 'offset-out-of-range')) this.#ledger.missed('a read', offset)
          throw error
        })
      const response = await this.#attempt(read, [])
      if (response !== undefined) {
        const { records, nextOffset } = response
        world.count('reads')
        this.#ledger.checkEnd('a read', response.endOffset, endOffset)
        this.#ledger.saw('a read', nextOffset - records.length, records)
      }
      await world.pause(world.random.below(pauseMs))
    }
  }

  async #attempt<T>(
    send: (signal: CancelSignal) => Promise<T> | undefined,
    alsoExpected: readonly ErrorCode[],
  ) {
    const deadline = new CancelSource()
    try {
      return await this.#world.within(requestLimitMs, send(deadline))
    } catch (error) {
      this.#lastError = messageOf(error)
      if (hasCode(error, ...transientErrors, ...alsoExpected)) return undefined
      throw new Error(`partition ${this.#partition}: unexpected error: ${messageOf(error)}`)
    } finally {
      deadline.abort(canceled)
    }
  }

  #anyMember(): Topics | undefined {
    return this.#world.pick(this.#brokers).topics
  }
}
