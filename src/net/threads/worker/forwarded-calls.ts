import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { setTimeout } from '../../../base/time/timers.js'
import { type CallEndListener, type CallStatus, okStatus } from '../../rpc/call-context.js'
import type { CallSink, CallTransport, TransportCall } from '../../rpc/call-transport.js'
import type { ServedMethod } from '../../rpc/method.js'
import { smallRequestBytes } from '../../rpc/requests/request-limits.js'
import { type Channel, maxBatchBytes, records } from '../channel.js'
import { IdSource, IdTable } from '../id-table.js'
import type { MethodData } from '../protocol.js'
import type { ForwardedLimits } from './forwarded-limits.js'
import type { Senders } from './senders.js'

interface IndexedMethod extends ServedMethod {
  readonly index: number
}

/** How long a report that nothing depends on waits for a batch, which saves a wake-up. */
const maxReportDelayMs = 50
/** Reading a stream's messages one by one would cost a round trip each. */
const maxReadAhead = { messages: 64, bytes: smallRequestBytes }

/** Forwards the calls of an I/O thread's transports to the handlers on the main thread. */
export class ForwardedCalls implements CallSink {
  readonly #methods = new Map<string, IndexedMethod>()
  readonly #ids = new IdSource()
  readonly #calls = new IdTable<ForwardedCall>()
  #unreported: ForwardedCall[] = []
  #hasTimer = false
  #keptResponse: Buffer = emptyBuffer

  constructor(
    readonly channel: Channel,
    readonly senders: Senders,
    readonly limits: ForwardedLimits,
    methods: readonly MethodData[],
  ) {
    for (const [index, { path, kind, limits: data }] of methods.entries()) {
      const method = { path, kind, ...(data && { limits: limits.of(index, data) }) }
      this.#methods.set(path, { index, method })
    }
  }

  methods(): Iterable<ServedMethod> {
    return this.#methods.values()
  }

  add(path: string, transport: CallTransport): TransportCall | undefined {
    const method = this.#methods.get(path)
    if (method === undefined) return undefined
    const call = new ForwardedCall(this.#ids.take(), method, transport, this)
    this.#calls.add(call)
    return call
  }

  /** @throws an unexpected error of the transport, after resetting its call */
  onRecord(kind: number, id: number, a: number, b: number, bytes: Buffer): void {
    let response = this.#keptResponse
    if (kind === records.response || kind === records.chunk) {
      // A response that waits for a slow reader must not keep a shared batch in memory.
      response = bytes.length < maxBatchBytes / 2 ? Buffer.from(bytes) : bytes
      if (kind === records.response && b === 1) this.#keptResponse = response
    }
    const call = this.#calls.get(id)
    if (call === undefined) return
    try {
      if (kind === records.read) call.read()
      else if (kind === records.reset) call.reset()
      else if (kind === records.chunk) call.send(response, a === 1, b)
      else if (kind !== records.status) call.send(response, a === 1)
      else call.end(bytes.length === 0 ? okStatus : JSON.parse(bytes.toString()))
    } catch (thrown) {
      call.reset()
      throw thrown
    }
  }

  reportLater(call: ForwardedCall): void {
    this.#unreported.push(call)
    if (this.#hasTimer) return
    this.#hasTimer = true
    setTimeout(() => {
      this.#hasTimer = false
      this.channel.schedule()
    }, maxReportDelayMs)
  }

  /** Adds the progress of all calls to the batch. */
  report(): void {
    const calls = this.#unreported
    this.#unreported = []
    for (const call of calls) {
      if (!call.report()) continue
      this.#calls.delete(call)
      this.#ids.release(call.id)
    }
  }
}

/** Stands for a `ServerCall`. */
class ForwardedCall implements TransportCall {
  readonly id: number
  readonly #method: IndexedMethod
  readonly #transport: CallTransport
  readonly #calls: ForwardedCalls
  /** Undefined once the call is released, because another call gets its ID. */
  #channel: Channel | undefined
  #endListeners: CallEndListener[] | undefined
  #receivedMessages = 0
  #receivedBytes = 0
  #unsentBytes = 0
  /** These two count since the last report. */
  #givenBytes = 0
  #sentBytes = 0
  /** Stays set after the last report. */
  #isReportDue = false
  /** Whether the main thread counts unsent bytes against its budget, and so waits for progress. */
  #isAwaited = false
  #hasEnded = false
  #isLost = false

  constructor(id: number, method: IndexedMethod, transport: CallTransport, calls: ForwardedCalls) {
    this.id = id
    this.#method = method
    this.#transport = transport
    this.#calls = calls
    this.#channel = calls.channel
  }

  start(): void {
    const transport = this.#transport
    const { channel, senders } = this.#calls
    senders.announce(transport, transport.prefixBytes)
    channel.write(records.open, this.id, this.#method.index, transport.timeoutMs ?? -1)
    if (this.#isUnary) transport.startRead()
  }

  onEnd(listener: CallEndListener): void {
    this.#endListeners ??= []
    this.#endListeners.push(listener)
  }

  senderRejection(): CallStatus | undefined {
    return this.#calls.limits.rejectionOf(this.#transport)?.status
  }

  onUncheckedMessage(bytes: Buffer): void {
    this.onMessage(bytes, true)
  }

  onMessage(bytes: Buffer, isUnchecked = false): void {
    this.#receivedMessages++
    this.#receivedBytes += bytes.length
    this.#channel?.write(records.request, this.id, Number(isUnchecked), 0, bytes)
  }

  onHalfClose(): void {
    if (this.#isUnary && this.#receivedMessages > 0) return
    this.#channel?.write(records.halfClose, this.id)
  }

  onDeadline(): void {
    this.#channel?.write(records.deadline, this.id)
  }

  onCancel(): void {
    this.#isLost = true
    this.#channel?.write(records.cancel, this.id)
    this.#onProgress()
  }

  onRejected(status: CallStatus): void {
    this.#channel?.writeJson(records.rejected, this.id, status)
  }

  onSent(bytes: number): void {
    this.#sentBytes += bytes
    this.#unsentBytes -= bytes
    this.#onProgress()
  }

  /** Forwards the next message, and the small ones that have arrived behind it. */
  read(): void {
    const maxMessages = this.#receivedMessages + maxReadAhead.messages
    const maxBytes = this.#receivedBytes + maxReadAhead.bytes
    do this.#transport.startRead()
    while (
      this.#transport.hasSmallMessage &&
      this.#receivedMessages < maxMessages &&
      this.#receivedBytes < maxBytes
    )
  }

  /** With `messageBytes`, the response is a chunk. */
  send(response: Buffer, isAwaited: boolean, messageBytes?: number): void {
    if (this.#isLost) return
    const bytes =
      messageBytes === undefined
        ? this.#transport.sendMessage(response)
        : (this.#transport.sendChunk?.(response, messageBytes) ?? 0)
    this.#givenBytes += bytes
    this.#unsentBytes += bytes
    if (isAwaited || this.#unsentBytes > 0) this.#isAwaited = true
    this.#onProgress()
  }

  end(status: CallStatus): void {
    this.#hasEnded = true
    this.#onProgress()
    this.#transport.sendStatus(status)
    if (this.#endListeners !== undefined)
      for (const listener of this.#endListeners) listener(status)
  }

  reset(): void {
    this.onCancel()
    this.#transport.reset()
  }

  /** Returns true if this was the last report. */
  report(): boolean {
    const { channel } = this.#calls
    if (this.#hasEnded && (this.#isLost || this.#unsentBytes === 0)) {
      channel.write(records.release, this.id)
      this.#channel = undefined
      return true
    }
    channel.write(records.progress, this.id, this.#givenBytes, this.#sentBytes)
    this.#givenBytes = 0
    this.#sentBytes = 0
    this.#isReportDue = false
    this.#isAwaited = this.#unsentBytes > 0
    return false
  }

  get #isUnary(): boolean {
    return this.#method.method.kind === 'unary'
  }

  #onProgress(): void {
    if (!this.#isReportDue) this.#calls.reportLater(this)
    this.#isReportDue = true
    if (this.#isAwaited) this.#channel?.schedule()
  }
}
