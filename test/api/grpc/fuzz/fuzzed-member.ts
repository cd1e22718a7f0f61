import { ActivityLog, errorMapping, memberServices } from '../../../../src/api/grpc/index.js'
import { activityRoute } from '../../../../src/api/grpc/services/cluster-activity.js'
import { silentLogger } from '../../../../src/base/logging/logger.js'
import type { CallStatus } from '../../../../src/net/rpc/call-context.js'
import type { CallTransport } from '../../../../src/net/rpc/call-transport.js'
import type { WebHandler } from '../../../../src/net/rpc/connections.js'
import type { CallStarter, Host } from '../../../../src/net/rpc/host.js'
import type { ServerCall } from '../../../../src/net/rpc/server-call.js'
import type { Passwords } from '../../../../src/store/auth/passwords.js'
import type { ReplicatedStore } from '../../../../src/store/index.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { openSimulatedMember } from '../../../sim/simulated-member.js'
import { type Bound, unbound } from '../../../support/bound-store.js'
import { FakeClock } from '../../../support/fake-clock.js'
import { newHost, runningCalls } from '../../../support/hosts.js'
import { backgroundErrorLogger } from '../../../support/listening-logger.js'

/** The outcome of a request. */
export interface Answer {
  readonly responses: readonly Buffer[]
  readonly status: CallStatus
}

const deadlineMs = 2000
/** How long a stream stays open after its only message. */
const openMs = 50

/**
 * A member that runs in simulated time and accepts raw message bytes. Responses are deterministic.
 */
export class FuzzedMember implements AsyncDisposable {
  static async open(): Promise<FuzzedMember> {
    const member = new FuzzedMember()
    await member.#start()
    return member
  }

  /** Errors that no request should ever cause. */
  readonly faults: unknown[] = []
  /** Auth token sent with each request, if any. */
  token: string | undefined
  /** The last result of {@link hash}. */
  lastHash = ''
  readonly #clock = new SimulatedClock()
  #store: Bound<ReplicatedStore> | undefined
  #host: Host | undefined
  #calls: CallStarter | undefined

  /** Sends a single-message request and waits for it to finish. */
  async call(path: string, message: Buffer): Promise<Answer> {
    const recorded = new RecordedCall(this.#clock, message, this.token)
    const call = this.#calls?.add(path, recorded)
    if (call === undefined) throw new Error(`there is no method ${path}`)
    recorded.start(call)
    const deadline = this.#clock.schedule(deadlineMs, () => call.onDeadline())
    await this.#clock
      .until(() => recorded.status !== undefined)
      .catch((error: unknown) => {
        const what = `${path} of ${message.toString('hex')} has no answer`
        throw new Error(what, { cause: error })
      })
    deadline.cancel()
    const { responses, status = { code: -1, message: '' } } = recorded
    return { responses, status }
  }

  /** Hashes the current keys, revisions and leases. */
  async hash(): Promise<string> {
    const { hash, header } = await this.#clock.complete(this.#opened.hash())
    this.lastHash = `revision ${header?.revision}: ${hash}`
    return this.lastHash
  }

  /** Resources leaked by finished requests. */
  get leftovers(): object {
    return { ...this.#opened.watchStatus(), calls: this.#host && runningCalls(this.#host) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#host?.destroy()
    if (this.#store !== undefined) await this.#clock.complete(this.#store.close())
  }

  get #opened(): Bound<ReplicatedStore> {
    if (this.#store === undefined) throw new Error('the member is not open')
    return this.#store
  }

  async #start(): Promise<void> {
    const clock = this.#clock
    const noteFault = (error: unknown) => this.faults.push(error)
    const store = await openSimulatedMember(
      clock,
      {
        passwords: new PlainPasswords(),
        // Never advances, so leases do not expire and only requests change the state.
        leaseClock: new FakeClock(),
        logger: backgroundErrorLogger((_what, error) => noteFault(error)),
      },
      { onFatal: noteFault },
    )
    this.#store = store
    await clock.complete(store.publish({ id: 7n, name: 'one', peerUrls: [], clientUrls: [] }))
    const logger = {
      ...silentLogger,
      error: (_text: string, fields?: { readonly error?: unknown }) => noteFault(fields?.error),
      with: () => logger,
    }
    const versions = { api: '3.7.1', storage: '3.7.0' }
    const { routes, interceptors } = memberServices({
      store: unbound(store),
      versions,
      clock,
      electionTimeoutMs: 1000,
    })
    // Nothing is counted, because a message and its canonical form differ in size.
    const activities = {
      activity: new ActivityLog(clock),
      askActivity: () => Promise.reject(new Error('no peers')),
    }
    const options = {
      routes: [...routes, activityRoute(unbound(store), clock, activities)],
      interceptors,
      errorToStatus: errorMapping(logger),
      maxReceiveBytes: 2 * 1024 * 1024,
      maxConcurrentStreams: 1000,
      web: (calls: CallStarter) => {
        this.#calls = calls
        return noWeb
      },
    }
    this.#host = newHost('own', options, noteFault)
  }
}

const noWeb: WebHandler = { accept() {}, serve() {}, drain() {} }

/** Delivers one message to a member and records the responses. */
class RecordedCall implements CallTransport {
  readonly timeoutMs = deadlineMs
  readonly peer = { address: '127.0.0.1:1', certificate: undefined }
  readonly responses: Buffer[] = []
  status: CallStatus | undefined
  readonly #clock: SimulatedClock
  readonly #token: string | undefined
  #message: Buffer | undefined
  #call: ServerCall | undefined

  constructor(clock: SimulatedClock, message: Buffer, token: string | undefined) {
    this.#clock = clock
    this.#message = message
    this.#token = token
  }

  start(call: ServerCall): void {
    this.#call = call
    call.start()
  }

  metadata(key: string): string | undefined {
    return key === 'token' ? this.#token : undefined
  }

  startRead(): void {
    const message = this.#message
    this.#message = undefined
    if (message === undefined) this.#clock.schedule(openMs, () => this.#call?.onHalfClose())
    else this.#call?.onMessage(message)
  }

  reset(): void {}

  sendMessageParts(parts: readonly Buffer[]): number {
    return this.sendMessage(Buffer.concat(parts))
  }

  sendMessage(bytes: Buffer): number {
    this.responses.push(Buffer.from(bytes))
    this.#clock.defer(() => this.#call?.onSent(bytes.length))
    return bytes.length
  }

  sendStatus(status: CallStatus): void {
    this.status = status
  }
}

/** Skips hashing, because bcrypt needs a thread and real time. */
export class PlainPasswords implements Passwords {
  hash(password: string): Promise<string> {
    return Promise.resolve(`hash of ${password}`)
  }

  matches(password: string, hash: string): Promise<boolean> {
    return Promise.resolve(hash === `hash of ${password}`)
  }

  inTurn<Result>(_options: unknown, work: () => Promise<Result>): Promise<Result> {
    return work()
  }

  close(): Promise<void> {
    return Promise.resolve()
  }
}
