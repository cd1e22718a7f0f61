import { setTimeout as pause } from 'node:timers/promises'
import { expect } from 'vitest'
import {
  AuthService,
  KvService,
  LeaseService,
  TopicsService,
  WatchService,
} from '../../../src/wire/generated/services.js'
import {
  AppendRequest,
  type KeyValue,
  PutRequest,
  RangeRequest,
  ReadRequest,
  WatchCreateRequest,
  WatchRequest,
} from '../../../src/wire/index.js'
import type { MemberSpec } from '../../support/cluster-processes.js'
import { type Failure, RawClient } from '../../support/raw-client.js'
import { bytes } from '../../support/requests.js'
import { waitFor } from '../../support/wait-for.js'

const requestTimeoutMs = 3000
/**
 * What a client may see while a member restarts or a leader is elected. As in etcd, simple tokens are kept in memory, so
 * clients log in again after a restart.
 */
const transientCodes = ['UNAVAILABLE', 'DEADLINE_EXCEEDED', 'CANCELLED', 'UNAUTHENTICATED']

/** Authenticates the client's later requests as `name`, which is also the password. */
export async function logIn(client: RawClient, name: string): Promise<Failure | undefined> {
  client.metadata.remove('token')
  const credentials = { name, password: name }
  const answer = await client.unary(AuthService.authenticate, credentials, requestTimeoutMs)
  if ('failure' in answer) return answer.failure
  client.metadata.set('token', answer.response.token)
  return undefined
}

/** @throws Error if the failure is not transient */
export function succeeded(failure: Failure | undefined): boolean {
  if (failure === undefined || transientCodes.includes(failure.code)) return failure === undefined
  throw new Error(`${failure.code}: ${failure.message}`)
}

/** All keys that {@link Writer}s write. */
export const writtenRange = { key: bytes('load/'), rangeEnd: bytes('load0') }

/** A client that repeats one step until it is stopped, and moves to the next member after each failure. */
export abstract class Workload implements AsyncDisposable {
  /** The number of steps that succeeded. */
  progress = 0
  readonly #user: string | undefined
  readonly #specs: readonly MemberSpec[]
  readonly #errors: string[] = []
  #stepIntervalMs = 0
  #stopped = false
  #finished: Promise<void> | undefined

  constructor(specs: readonly MemberSpec[], user?: string) {
    this.#specs = specs
    this.#user = user
  }

  /** The interval keeps the load from using all CPU time. */
  start(stepIntervalMs = 40): this {
    this.#stepIntervalMs = stepIntervalMs
    this.#finished = this.#run().catch(
      (error: unknown) => void this.#errors.push(`${this.constructor.name}: ${error}`),
    )
    return this
  }

  /** Waits for `steps` more successful steps. @throws Error if any step had a non-transient error */
  async advance(steps: number): Promise<void> {
    const goal = this.progress + steps
    const isDone = () => this.progress >= goal || this.#errors.length > 0
    await waitFor(`${this.constructor.name} makes progress`, isDone, 30_000)
    expect(this.#errors).toEqual([])
  }

  async stop(): Promise<void> {
    await this[Symbol.asyncDispose]()
    expect(this.#errors).toEqual([])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped = true
    await this.#finished
  }

  protected abstract step(client: RawClient): Promise<Failure | undefined>

  async #run(): Promise<void> {
    for (let turn = 0; !this.#stopped; turn++) {
      const client = new RawClient((this.#specs[turn % this.#specs.length] as MemberSpec).endpoint)
      await this.#stepUntilFailure(client).finally(() => client.close())
    }
  }

  async #stepUntilFailure(client: RawClient): Promise<void> {
    await pause(this.#stepIntervalMs)
    if (this.#user !== undefined && !succeeded(await logIn(client, this.#user))) return
    while (!this.#stopped && succeeded(await this.step(client))) {
      this.progress++
      await pause(this.#stepIntervalMs)
    }
  }
}

/** Puts a new key in each step and never repeats a put, so any second version of a key is a duplicate. */
export class Writer extends Workload {
  static #nextKey = 0
  readonly #acknowledged = new Map<string, number>()

  /** Each acknowledged put is in `stored` at its revision, and the revisions follow the order of the puts. */
  verify(stored: readonly KeyValue[]): void {
    const found = stored.filter(({ key }) => this.#acknowledged.has(String(key)))
    expect(found.map((kv) => [String(kv.key), kv.modRevision])).toEqual([...this.#acknowledged])
    expect(stored.filter((kv) => kv.version !== 1 || !kv.value.equals(kv.key))).toEqual([])
  }

  protected async step(client: RawClient): Promise<Failure | undefined> {
    const key = bytes(`load/${Writer.#nextKey++}`)
    const request = PutRequest.create({ key, value: key })
    const answer = await client.unary(KvService.put, request, requestTimeoutMs)
    if ('failure' in answer) return answer.failure
    this.#acknowledged.set(String(key), answer.response.header?.revision ?? 0)
    return undefined
  }
}

/** What the writers have stored, in revision order. The read is linearizable. */
export async function writtenKeys(client: RawClient): Promise<readonly KeyValue[]> {
  const { kvs } = await client.call(KvService.range, RangeRequest.create(writtenRange))
  return kvs.toSorted((left, right) => left.modRevision - right.modRevision)
}

/** Watches the written keys from the first revision, and resumes after the last event when its stream breaks. */
export class Watcher extends Workload {
  readonly #seen: KeyValue[] = []
  #watch: { client: RawClient; stream: ReturnType<typeof openWatch> } | undefined

  async verify(stored: readonly KeyValue[]): Promise<void> {
    const last = stored.at(-1)?.modRevision ?? 0
    await waitFor('the watcher has caught up', () => this.#lastRevision >= last)
    expect(this.#seen.map(fieldsOf)).toEqual(stored.map(fieldsOf))
  }

  get #lastRevision(): number {
    return this.#seen.at(-1)?.modRevision ?? 0
  }

  protected async step(client: RawClient): Promise<Failure | undefined> {
    if (this.#watch?.client !== client) {
      this.#watch?.stream.cancel()
      this.#watch = { client, stream: openWatch(client, this.#lastRevision + 1) }
    }
    const { stream } = this.#watch
    for (const { canceled, cancelReason, events } of stream.received.splice(0)) {
      if (cancelReason.includes('invalid auth token'))
        return { code: 'UNAUTHENTICATED', message: cancelReason }
      if (canceled) return { code: 'watch canceled', message: cancelReason }
      for (const { kv } of events) if (kv !== undefined) this.#seen.push(kv)
    }
    return stream.ended
  }
}

function fieldsOf({ key, value, modRevision, version, lease }: KeyValue): string {
  return `${key}=${value}, revision ${modRevision}, version ${version}, lease ${lease}`
}

function openWatch(client: RawClient, startRevision: number) {
  const stream = client.open(WatchService.watch, client.metadata)
  const createRequest = WatchCreateRequest.create({ ...writtenRange, startRevision })
  stream.send(WatchRequest.create({ createRequest }))
  return stream
}

/** Keeps a lease alive, and fails if the lease has expired. */
export class LeaseKeeper extends Workload {
  readonly #leaseId: bigint

  constructor(specs: readonly MemberSpec[], user: string, leaseId: bigint) {
    super(specs, user)
    this.#leaseId = leaseId
  }

  protected async step(client: RawClient): Promise<Failure | undefined> {
    const stream = client.open(LeaseService.leaseKeepAlive, client.metadata)
    stream.send({ id: this.#leaseId })
    await stream.until(() => stream.received.length > 0, requestTimeoutMs)
    const { received, ended } = stream
    stream.cancel()
    if (received[0] === undefined) return ended ?? { code: 'DEADLINE_EXCEEDED', message: '' }
    return received[0].ttl > 0 ? undefined : { code: 'lease expired', message: `${this.#leaseId}` }
  }
}

/** Appends numbered records as an idempotent producer: a failed append is sent again. */
export class Producer extends Workload {
  readonly #topic: string
  readonly #partition: number

  constructor(specs: readonly MemberSpec[], user: string, topic: string, partition: number) {
    super(specs, user)
    this.#topic = topic
    this.#partition = partition
  }

  async verify(client: RawClient): Promise<void> {
    const request = ReadRequest.create({ topic: this.#topic, partition: this.#partition })
    const { records } = await client.call(TopicsService.read, request)
    // The last append may have been stored without being acknowledged.
    expect([this.progress, this.progress + 1]).toContain(records.length)
    expect(records.map(String)).toEqual(records.map((_, offset) => `record ${offset}`))
  }

  protected async step(client: RawClient): Promise<Failure | undefined> {
    const request = AppendRequest.create({
      topic: this.#topic,
      partition: this.#partition,
      records: [bytes(`record ${this.progress}`)],
      producerId: 1n,
      sequence: this.progress,
    })
    const answer = await client.unary(TopicsService.append, request, requestTimeoutMs)
    if ('failure' in answer) return answer.failure
    expect(answer.response.baseOffset).toBe(this.progress)
    return undefined
  }
}
