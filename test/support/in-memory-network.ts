import {
  abortable,
  type CancelSignal,
  type CancelSource,
  withLinkedSource,
} from '../../src/base/async/cancel-signal.js'
import { invariant, MetastoreError } from '../../src/base/errors/errors.js'
import type {
  PeerMessage,
  PeerReceiver,
  SnapshotRequest,
  Transport,
} from '../../src/consensus/driver/index.js'
import type { MemberId } from '../../src/consensus/raft/index.js'

/** The queue limit per member. Further messages are dropped. */
const maxWaitingMessages = 4096

interface Waiting {
  readonly from: MemberId
  readonly message: PeerMessage
}

/** An in-flight request or snapshot. */
interface Call {
  readonly from: MemberId
  readonly to: MemberId
  readonly source: CancelSource
}

/**
 * Connects Raft nodes in one process, passing messages without copying. A test can cut the
 * connection from one member to another, which drops messages in flight.
 */
export class InMemoryNetwork {
  readonly #transports = new Map<MemberId, InMemoryTransport>()
  readonly #cut = new Set<string>()
  readonly #calls = new Set<Call>()

  /** `defer` runs a callback after those that are already ready in the event loop. */
  constructor(
    readonly defer: (callback: () => void) => void = (callback) => void setImmediate(callback),
  ) {}

  /** Creates a transport for a starting member, and closes its previous one. */
  transport(memberId: MemberId): Transport {
    void this.#transports.get(memberId)?.close()
    const transport = new InMemoryTransport(this, memberId)
    this.#transports.set(memberId, transport)
    return transport
  }

  /** Drops everything in this direction, until {@link mend}. */
  cut(from: MemberId, to: MemberId): void {
    this.#cut.add(connectionOf(from, to))
    this.#cancel((call) => !this.passes(call.from, call.to) || !this.passes(call.to, call.from))
  }

  mend(from: MemberId, to: MemberId): void {
    if (!this.#cut.delete(connectionOf(from, to))) return
    if (this.passes(to, from)) this.#connect(from, to)
  }

  /** Cuts a member off from all others, in both directions. */
  isolate(member: MemberId): void {
    for (const other of this.#transports.keys()) {
      if (other === member) continue
      this.cut(member, other)
      this.cut(other, member)
    }
  }

  /** Restores all connections. */
  heal(): void {
    for (const from of this.#transports.keys()) {
      for (const to of this.#transports.keys()) this.mend(from, to)
    }
    this.#cut.clear()
  }

  passes(from: MemberId, to: MemberId): boolean {
    return !this.#cut.has(connectionOf(from, to))
  }

  transportOf(member: MemberId): InMemoryTransport | undefined {
    return this.#transports.get(member)
  }

  opened(member: MemberId): void {
    for (const other of this.#transports.keys()) {
      if (other !== member && this.passes(member, other)) this.#connect(member, other)
    }
  }

  closed(transport: InMemoryTransport): void {
    const { memberId } = transport
    if (this.#transports.get(memberId) === transport) this.#transports.delete(memberId)
    this.#cancel(({ from, to }) => from === memberId || to === memberId)
  }

  /** Resolves with the response. Rejects if the caller cancels or the connection is cut. */
  async call<T>(
    from: MemberId,
    to: MemberId,
    signal: CancelSignal,
    send: (receiver: PeerReceiver, signal: CancelSignal) => Promise<T>,
  ): Promise<T> {
    if (signal.aborted) throw signal.reason
    if (this.#transports.get(from)?.receiver === undefined)
      throw new MetastoreError('server-stopped')
    const receiver = this.#transports.get(to)?.receiver
    const passes = this.passes(from, to) && this.passes(to, from)
    if (receiver === undefined || !passes) throw new MetastoreError('no-leader')
    return withLinkedSource(signal, async (source) => {
      const call = { from, to, source }
      this.#calls.add(call)
      try {
        return await abortable(send(receiver, source), source)
      } finally {
        this.#calls.delete(call)
      }
    })
  }

  /** Closes all transports. Idempotent. */
  async close(): Promise<void> {
    await Promise.all([...this.#transports.values()].map((transport) => transport.close()))
  }

  #connect(one: MemberId, other: MemberId): void {
    const receivers = [this.#transports.get(one)?.receiver, this.#transports.get(other)?.receiver]
    const [first, second] = receivers
    if (first === undefined || second === undefined) return
    this.defer(() => {
      first.connected(other)
      second.connected(one)
    })
  }

  #cancel(which: (call: Call) => boolean): void {
    for (const call of this.#calls) {
      if (which(call)) call.source.abort(new MetastoreError('no-leader'))
    }
  }
}

class InMemoryTransport implements Transport {
  receiver: PeerReceiver | undefined
  #waiting: Waiting[] = []
  #closed = false

  constructor(
    private readonly network: InMemoryNetwork,
    readonly memberId: MemberId,
  ) {}

  start(receiver: PeerReceiver): void {
    invariant(this.receiver === undefined, 'the transport is already started')
    if (this.#closed) return
    this.receiver = receiver
    this.network.opened(this.memberId)
  }

  send(messages: readonly PeerMessage[]): void {
    if (this.#closed) return
    for (const message of messages) {
      this.network.transportOf(message.to)?.take({ from: this.memberId, message })
    }
  }

  take(waiting: Waiting): void {
    if (this.#closed || this.#waiting.length >= maxWaitingMessages) return
    this.#waiting.push(waiting)
    if (this.#waiting.length === 1) this.network.defer(() => this.#deliver())
  }

  sendSnapshot(
    request: SnapshotRequest,
    chunks: AsyncIterable<Buffer>,
    signal: CancelSignal,
    onProgress: () => void = () => {},
  ): Promise<void> {
    return this.network.call(this.memberId, request.to, signal, (receiver, canceled) =>
      receiver.receiveSnapshot(request, untilAborted(chunks, canceled), () => {
        if (!canceled.aborted) onProgress()
      }),
    )
  }

  sendRequest(to: MemberId, request: Buffer, signal: CancelSignal): Promise<Buffer> {
    return this.network.call(this.memberId, to, signal, (receiver, canceled) =>
      receiver.handleRequest(this.memberId, request, canceled),
    )
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#waiting = []
    this.receiver = undefined
    this.network.closed(this)
  }

  #deliver(): void {
    const arrived = this.#waiting
    this.#waiting = []
    for (const { from, message } of arrived) {
      if (this.network.passes(from, this.memberId)) this.receiver?.receive(message)
    }
  }
}

function connectionOf(from: MemberId, to: MemberId): string {
  return `${from}>${to}`
}

async function* untilAborted(
  chunks: AsyncIterable<Buffer>,
  signal: CancelSignal,
): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    if (signal.aborted) throw signal.reason
    yield chunk
  }
}
