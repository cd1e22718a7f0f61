import { type CancelSignal, CancelSource } from '../../../src/base/cancel-signal.js'
import type { Clock } from '../../../src/base/clock.js'
import { MetastoreError } from '../../../src/base/errors.js'
import type { Random } from '../../../src/base/random.js'
import type {
  PeerMessage,
  PeerReceiver,
  SnapshotRequest,
  Transport,
} from '../../../src/consensus/driver/index.js'
import type { SimulatedProcess } from './process.js'

/** The network's behaviour between connected members. Rates are per thousand. */
export interface NetworkConditions {
  readonly minDelayMs: number
  readonly maxDelayMs: number
  readonly lostPerThousand: number
  readonly duplicatedPerThousand: number
  /** The rate of messages delayed by up to {@link slowMs}. */
  readonly slowPerThousand: number
  readonly slowMs: number
  /** Whether messages between two members arrive in the order they were sent. */
  readonly ordered: boolean
  /** The rate at which a snapshot transfer fails, per chunk. */
  readonly brokenPerThousand: number
}

export const reliableNetwork: NetworkConditions = {
  minDelayMs: 0.2,
  maxDelayMs: 3,
  lostPerThousand: 0,
  duplicatedPerThousand: 0,
  slowPerThousand: 0,
  slowMs: 0,
  ordered: true,
  brokenPerThousand: 0,
}

/**
 * A peer network that drops, delays, reorders and duplicates messages, and can be partitioned in
 * either direction.
 */
export class SimulatedNetwork {
  conditions: NetworkConditions = reliableNetwork
  /** Called for every message sent, even if it is then dropped. */
  onSent: (message: PeerMessage) => void = () => {}
  /** Called for every message delivered. */
  onDelivered: (message: PeerMessage) => void = () => {}
  /** Called when a snapshot transfer starts. */
  onSnapshot: () => void = () => {}
  private readonly endpoints = new Map<bigint, Endpoint>()
  private readonly cut = new Set<string>()
  private readonly closed = new Set<string>()
  private readonly lastArrivalMs = new Map<string, number>()

  constructor(
    readonly clock: Clock,
    readonly random: Random,
  ) {}

  /** Creates the transport for a member's new incarnation. The previous one must have stopped. */
  transport(member: bigint, process: SimulatedProcess): Transport {
    this.endpoints.get(member)?.end()
    const endpoint = new Endpoint(this, member, process)
    this.endpoints.set(member, endpoint)
    return endpoint
  }

  /** Notifies the peers that have open exchanges with a stopped process. */
  processEnded(member: bigint): void {
    this.endpoints.get(member)?.end()
    this.endpoints.delete(member)
  }

  /** Drops all traffic in this direction, including messages in flight. */
  cutLink(from: bigint, to: bigint): void {
    this.cut.add(`${from}>${to}`)
  }

  /** Drops new traffic in this direction. Messages in flight still arrive, however late. */
  closeLink(from: bigint, to: bigint): void {
    this.closed.add(`${from}>${to}`)
  }

  restoreLinks(): void {
    if (this.cut.size + this.closed.size === 0) return
    this.cut.clear()
    this.closed.clear()
    for (const member of this.endpoints.keys()) this.opened(member)
  }

  /** Notifies a member and its reachable peers of each other. */
  opened(member: bigint): void {
    for (const other of this.endpoints.keys()) {
      if (other === member) continue
      for (const [from, to] of [
        [member, other],
        [other, member],
      ] as const) {
        const noticed = () => this.endpoints.get(to)?.take((receiver) => receiver.connected(from))
        this.afterDelay(from, to, noticed, () => {})
      }
    }
  }

  isCut(from: bigint, to: bigint): boolean {
    return this.cut.has(`${from}>${to}`)
  }

  endpointOf(member: bigint): Endpoint | undefined {
    return this.endpoints.get(member)
  }

  carry(message: PeerMessage): void {
    this.onSent(message)
    const { lostPerThousand, duplicatedPerThousand } = this.conditions
    const { from, to } = message
    if (this.isCut(from, to) || this.closed.has(`${from}>${to}`) || this.chance(lostPerThousand))
      return
    this.deliverLater(message)
    if (this.chance(duplicatedPerThousand)) this.deliverLater(message)
  }

  chance(perThousand: number): boolean {
    return perThousand > 0 && this.random.below(1000) < perThousand
  }

  /** Draws the latency of one message. */
  delayMs(): number {
    const { minDelayMs, maxDelayMs, slowPerThousand, slowMs } = this.conditions
    const spreadMs = this.chance(slowPerThousand) ? slowMs : maxDelayMs - minDelayMs
    return minDelayMs + (spreadMs * this.random.below(1000)) / 1000
  }

  afterDelay(from: bigint, to: bigint, arrive: () => void, fail: () => void): void {
    this.clock.schedule(this.delayMs(), () => {
      if (this.isCut(from, to)) fail()
      else arrive()
    })
  }

  private deliverLater(message: PeerMessage): void {
    const { from, to } = message
    const link = `${from}>${to}`
    let atMs = this.clock.nowMs() + this.delayMs()
    if (this.conditions.ordered) {
      atMs = Math.max(atMs, this.lastArrivalMs.get(link) ?? 0)
      this.lastArrivalMs.set(link, atMs)
    }
    this.clock.schedule(atMs - this.clock.nowMs(), () => {
      if (this.isCut(from, to)) return
      const endpoint = this.endpoints.get(to)
      if (endpoint === undefined) return
      this.onDelivered(message)
      endpoint.take((receiver: PeerReceiver) => receiver.receive(message))
    })
  }
}

/** The maximum time to notice that the other end of an exchange has stopped. */
const noticeMs = 20

/** The network endpoint of one incarnation of a member. */
export class Endpoint implements Transport {
  private receiver: PeerReceiver | undefined
  private closed = false
  /** Callbacks to run when this incarnation stops or the transport closes. */
  private readonly conversations = new Set<() => void>()

  constructor(
    private readonly network: SimulatedNetwork,
    readonly member: bigint,
    readonly process: SimulatedProcess,
  ) {}

  start(receiver: PeerReceiver): void {
    this.receiver = receiver
    this.network.opened(this.member)
  }

  send(messages: readonly PeerMessage[]): void {
    if (this.closed) return
    for (const message of messages) this.network.carry(asSent(message))
  }

  sendSnapshot(
    request: SnapshotRequest,
    pieces: AsyncIterable<Buffer>,
    signal: CancelSignal,
    onProgress: () => void = () => {},
  ): Promise<void> {
    const other = this.network.endpointOf(request.to)
    if (this.closed || other === undefined || this.network.isCut(request.from, request.to)) {
      return this.afterNotice(() => Promise.reject(unreachable()))
    }
    this.network.onSnapshot()
    return new SnapshotTransfer(
      this.network,
      this,
      other,
      request,
      pieces,
      signal,
      onProgress,
    ).carry()
  }

  async sendRequest(to: bigint, request: Buffer, signal: CancelSignal): Promise<Buffer> {
    if (signal.aborted) throw signal.reason
    return await new Promise((resolve, reject) =>
      this.converse(to, request, signal, resolve, reject),
    )
  }

  async close(): Promise<void> {
    this.end()
  }

  take(deliver: (receiver: PeerReceiver) => void, absent?: () => void): void {
    this.process.run(() => {
      if (this.closed) return
      if (this.receiver === undefined) absent?.()
      else deliver(this.receiver)
    })
  }

  onEnd(broken: () => void): () => void {
    if (this.closed) broken()
    else this.conversations.add(broken)
    return () => void this.conversations.delete(broken)
  }

  end(): void {
    if (this.closed) return
    this.closed = true
    const conversations = [...this.conversations]
    this.conversations.clear()
    for (const broken of conversations) broken()
  }

  private converse(
    to: bigint,
    request: Buffer,
    signal: CancelSignal,
    resolve: (answer: Buffer) => void,
    reject: (error: unknown) => void,
  ): void {
    const { network, member } = this
    const canceled = new CancelSource()
    let settled = false
    const settle = (finish: () => void) => {
      if (settled) return
      settled = true
      forgetOwn()
      signal.removeEventListener('abort', abort)
      this.process.run(finish)
    }
    const fail = () => settle(() => reject(unreachable()))
    const failSoon = () => void network.clock.schedule(network.random.below(noticeMs), fail)
    const abort = () => {
      canceled.abort(signal.reason)
      settle(() => reject(signal.reason ?? new MetastoreError('context-canceled')))
    }
    const forgetOwn = this.onEnd(fail)
    signal.addEventListener('abort', abort)
    // A lost request gets no response, so it stays pending until its signal aborts.
    if (network.chance(network.conditions.lostPerThousand)) return
    const arrive = () => {
      const other = network.endpointOf(to)
      if (other === undefined) return fail()
      const forgetOther = other.onEnd(failSoon)
      const back = (finish: () => void) => {
        forgetOther()
        network.afterDelay(to, member, () => settle(finish), failSoon)
      }
      const refuse = (error: unknown) => back(() => reject(error))
      other.take(
        (receiver) => {
          const answered = receiver.handleRequest(member, request, canceled)
          answered.then((answer) => back(() => resolve(answer)), refuse)
        },
        () => refuse(unreachable()),
      )
    }
    if (network.isCut(member, to)) failSoon()
    else network.afterDelay(member, to, arrive, failSoon)
  }

  private afterNotice<T>(then: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.process.schedule(this.network.random.below(noticeMs), () => {
        then().then(resolve, reject)
      })
    })
  }
}

/** Returns the message as the receiver sees it, without the proposer's local attachments. */
function asSent(message: PeerMessage): PeerMessage {
  if (message.type !== 'append-request') return message
  const entries = message.entries.map(({ index, term, kind, data }) => ({
    index,
    term,
    kind,
    data,
  }))
  return { ...message, entries }
}

/** A snapshot in flight. The receiver pulls it chunk by chunk, and it fails if either end stops. */
export class SnapshotTransfer {
  private over = false
  private readonly iterator: AsyncIterator<Buffer>
  private resolve: () => void = () => {}
  private reject: (error: unknown) => void = () => {}
  private failNext: ((error: Error) => void) | undefined
  private readonly forget: (() => void)[] = []

  constructor(
    private readonly network: SimulatedNetwork,
    private readonly sender: Endpoint,
    private readonly receiver: Endpoint,
    private readonly request: SnapshotRequest,
    pieces: AsyncIterable<Buffer>,
    private readonly signal: CancelSignal,
    private readonly onProgress: () => void,
  ) {
    this.iterator = pieces[Symbol.asyncIterator]()
  }

  carry(): Promise<void> {
    const breakOff = () => this.breakOff()
    this.forget.push(this.sender.onEnd(breakOff), this.receiver.onEnd(breakOff))
    this.signal.addEventListener('abort', breakOff)
    const arrived = new Promise<void>((resolve, reject) => {
      this.resolve = resolve
      this.reject = reject
    })
    this.there(() => {
      const refuse = (error: unknown) => this.back(() => this.end(() => this.reject(error)))
      this.receiver.take(
        (receiver) => {
          const progress = () => this.back(() => this.sender.process.run(this.onProgress))
          const taken = receiver.receiveSnapshot(this.request, this.pieces(), progress)
          taken.then(() => this.back(() => this.end(this.resolve)), refuse)
        },
        () => refuse(unreachable()),
      )
    })
    return arrived
  }

  private pieces(): AsyncIterable<Buffer> {
    return {
      [Symbol.asyncIterator]: () => ({ next: () => this.next(), return: () => this.stop() }),
    }
  }

  private next(): Promise<IteratorResult<Buffer>> {
    return new Promise((resolve, reject) => {
      if (this.over) return reject(new BrokenConnection())
      this.failNext = reject
      const give = (result: IteratorResult<Buffer>) => {
        if (this.network.chance(this.network.conditions.brokenPerThousand)) return this.breakOff()
        this.there(() => {
          this.failNext = undefined
          this.receiver.process.run(() => resolve(result))
        })
      }
      this.back(() => {
        this.sender.process.run(() => void this.iterator.next().then(give, () => this.breakOff()))
      })
    })
  }

  /** Called when the receiver stops reading. Its response follows separately. */
  private async stop(): Promise<IteratorResult<Buffer>> {
    this.sender.process.run(() => void this.iterator.return?.())
    return { done: true, value: undefined }
  }

  private there(arrive: () => void): void {
    this.travel(this.request.from, this.request.to, arrive)
  }

  private back(arrive: () => void): void {
    this.travel(this.request.to, this.request.from, arrive)
  }

  private travel(from: bigint, to: bigint, arrive: () => void): void {
    const resume = () => {
      if (!this.over) arrive()
    }
    this.network.afterDelay(from, to, resume, () => this.breakOff())
  }

  private breakOff(): void {
    const { failNext } = this
    this.failNext = undefined
    this.receiver.process.run(() => failNext?.(new BrokenConnection()))
    this.end(() => {
      void this.iterator.return?.()
      this.reject(new BrokenConnection())
    })
  }

  private end(finish: () => void): void {
    if (this.over) return
    this.over = true
    for (const forget of this.forget) forget()
    this.sender.process.run(finish)
  }
}

/** The error of an exchange whose peer has stopped or whose link was cut. */
export class BrokenConnection extends Error {
  constructor() {
    super('the connection broke')
  }
}

/**
 * The error that a real transport returns for a member that is unreachable or not listening yet.
 */
export function unreachable(): MetastoreError {
  return new MetastoreError('no-leader')
}
