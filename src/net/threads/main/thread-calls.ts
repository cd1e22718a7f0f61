import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { type CallStatus, type Peer, statusCodes } from '../../rpc/call-context.js'
import type { CallTransport } from '../../rpc/call-transport.js'
import type { CallStarter } from '../../rpc/host.js'
import type { ServedMethod } from '../../rpc/method.js'
import { type RequestLimits, smallRequestBytes } from '../../rpc/requests/request-limits.js'
import type { ServerCall } from '../../rpc/server-call.js'
import { type Channel, records } from '../channel.js'
import { IdTable } from '../id-table.js'
import type { ThreadSender } from './thread-senders.js'

/**
 * Responses up to these totals count as sent until the I/O thread reports otherwise, like those in a
 * connection's write buffer. Most responses therefore never touch the memory budget.
 */
const maxPresumedBytes = { call: 16 * 1024, thread: 4 * 1024 * 1024 }
/** Both threads keep a stream's last response up to this size, so that it crosses once for all watchers. */
const maxKeptBytes = 2 * 1024 * 1024

/** The state that a thread's calls share. */
interface Outbox {
  readonly channel: Channel
  readonly onInternalError: (error: unknown) => void
  presumedBytes: number
  keptResponse: Buffer | undefined
}

/** Runs the calls that one I/O thread forwards. */
export class ThreadCalls {
  /** Whether the host is shutting down. Calls that were already on their way still arrive. */
  isDraining = false
  readonly #starter: CallStarter
  readonly #outbox: Outbox
  readonly #transports = new IdTable<ThreadTransport>()

  constructor(channel: Channel, starter: CallStarter, onInternalError: (error: unknown) => void) {
    this.#starter = starter
    this.#outbox = { channel, onInternalError, presumedBytes: 0, keptResponse: undefined }
  }

  open(id: number, { method }: ServedMethod, sender: ThreadSender, timeoutMs: number): void {
    const transport = new ThreadTransport(
      id,
      method,
      sender,
      timeoutMs,
      this.#outbox,
      this.#starter,
    )
    this.#transports.add(transport)
    transport.call.start()
    if (this.isDraining && transport.call.isOpenEnded) {
      transport.call.abort(new MetastoreError('server-stopped'))
    }
  }

  onRecord(kind: number, id: number, a: number, b: number, bytes: Buffer): void {
    const transport = this.#transports.get(id)
    if (transport === undefined) return
    const { call } = transport
    try {
      if (kind === records.request && a === 1) transport.onUncheckedRequest(bytes)
      else if (kind === records.request) transport.onRequest(bytes)
      else if (kind === records.release) {
        this.#transports.delete(transport)
        transport.onRelease()
      } else if (kind === records.progress) transport.onProgress(a, b)
      else if (kind === records.halfClose) transport.onHalfClose()
      else if (kind === records.deadline) call.onDeadline()
      else if (kind === records.cancel) call.onCancel()
      else call.onRejected(JSON.parse(bytes.toString()))
    } catch (thrown) {
      transport.fail(thrown)
    }
  }

  /** Treats every call as if its connection was lost. */
  cancelAll(): void {
    for (const transport of this.#transports.items()) {
      this.#transports.delete(transport)
      transport.call.onCancel()
    }
  }
}

/** Stands for the transport of one call on an I/O thread. */
class ThreadTransport implements CallTransport {
  readonly id: number
  readonly peer: Peer
  readonly timeoutMs: number | undefined
  readonly call: ServerCall
  readonly #sender: ThreadSender
  readonly #outbox: Outbox
  readonly #limits: RequestLimits | undefined
  /** Messages that were read ahead. Undefined for a unary call, whose message comes unasked. */
  readonly #requests: Buffer[] | undefined
  #isReading = false
  #isHalfClosed = false
  #hasEnded = false
  #hasSentChunk = false
  /** Bytes that the call counts as sent, and that the I/O thread has not reported on. */
  #presumedBytes = 0
  /** Bytes that the call counts as unsent. */
  #unsentBytes = 0

  constructor(
    id: number,
    { path, kind, limits }: ServedMethod['method'],
    sender: ThreadSender,
    timeoutMs: number,
    outbox: Outbox,
    starter: CallStarter,
  ) {
    this.id = id
    this.peer = sender.peer
    this.timeoutMs = timeoutMs < 0 ? undefined : timeoutMs
    this.#sender = sender
    this.#outbox = outbox
    this.#limits = limits
    this.#requests = kind === 'unary' ? undefined : []
    const call = starter.add(path, this)
    invariant(call !== undefined, 'a listed method has a route')
    this.call = call
  }

  get prefixBytes(): number {
    return this.#sender.prefixBytes
  }

  metadata(key: string): string | undefined {
    return this.#sender.metadata(key)
  }

  startRead(): void {
    this.#isReading = true
    if (this.#requests === undefined) return
    const request = this.#requests.shift()
    if (request === undefined) this.#outbox.channel.write(records.read, this.id)
    else {
      this.onRequest(request)
      if (this.#isHalfClosed) this.onHalfClose()
    }
  }

  sendMessage(bytes: Buffer): number {
    const outbox = this.#outbox
    const size = this.#sender.prefixBytes + bytes.length
    const isAwaited = Number(this.#count(size))
    if (bytes === outbox.keptResponse) outbox.channel.write(records.repeat, this.id, isAwaited)
    else {
      const isKept = this.#requests !== undefined && size <= maxKeptBytes
      if (isKept) outbox.keptResponse = bytes
      outbox.channel.write(records.response, this.id, isAwaited, Number(isKept), bytes)
    }
    return this.#reportPresumed(size, isAwaited)
  }

  sendMessageParts(parts: readonly Buffer[]): number {
    let length = 0
    for (const part of parts) length += part.length
    const size = this.#sender.prefixBytes + length
    const isAwaited = Number(this.#count(size))
    this.#outbox.channel.writeParts(records.response, this.id, isAwaited, parts, length)
    return this.#reportPresumed(size, isAwaited)
  }

  sendChunk(chunk: Buffer, messageBytes: number): number {
    const size = (this.#hasSentChunk ? 0 : this.prefixBytes) + chunk.length
    this.#hasSentChunk = true
    const isAwaited = Number(this.#count(size))
    this.#outbox.channel.write(records.chunk, this.id, isAwaited, messageBytes, chunk)
    return this.#reportPresumed(size, isAwaited)
  }

  sendStatus(status: CallStatus): void {
    this.#hasEnded = true
    const { channel } = this.#outbox
    if (status.code === statusCodes.ok) channel.write(records.status, this.id)
    else channel.writeJson(records.status, this.id, status)
  }

  reset(): void {
    this.#outbox.channel.write(records.reset, this.id)
  }

  onRequest(bytes: Buffer): void {
    if (this.#isReading) {
      this.#isReading = false
      this.call.onMessage(bytes)
    } else this.#requests?.push(bytes)
  }

  /** Waits for memory. The call itself checks whether the sender may send this much. */
  onUncheckedRequest(bytes: Buffer): void {
    const size = this.#sender.prefixBytes + bytes.length
    if (this.#limits === undefined || size <= smallRequestBytes || this.#hasEnded) {
      this.onRequest(bytes)
      return
    }
    let message = bytes
    const run = () => {
      try {
        body.setBuffered(0)
        body.run(message.length)
        this.onRequest(message)
      } catch (thrown) {
        this.fail(thrown)
      }
    }
    const onDropped = (status: CallStatus) => this.call.onRejected(status)
    const body = this.#limits.openBody(this, { onAdmitted: run, onDropped })
    this.call.onEnd(() => body.close())
    if (body.admit(size, true)) run()
    else {
      // The budget counts only the message, so it must not keep its whole batch in memory.
      message = Buffer.from(bytes)
      body.setBuffered(size)
    }
  }

  /** Resets the call after an unexpected error. */
  fail(thrown: unknown): void {
    this.#outbox.onInternalError(thrown)
    this.call.discard()
  }

  onHalfClose(): void {
    this.#isHalfClosed = true
    if (!this.#requests?.length) this.call.onHalfClose()
  }

  onProgress(givenBytes: number, sentBytes: number): void {
    const confirmedBytes = Math.min(givenBytes, this.#presumedBytes)
    this.#presume(-confirmedBytes)
    const change = confirmedBytes - sentBytes
    this.#unsentBytes += change
    if (change > 0) this.call.addUnsent(change)
    else if (change < 0) this.call.onSent(-change)
  }

  onRelease(): void {
    this.onProgress(this.#presumedBytes, this.#presumedBytes + this.#unsentBytes)
  }

  /** Counts a response as presumably sent, or else as unsent, in which case it returns true. */
  #count(size: number): boolean {
    const isUnsent =
      this.#unsentBytes > 0 ||
      this.#presumedBytes + size > maxPresumedBytes.call ||
      this.#outbox.presumedBytes + size > maxPresumedBytes.thread
    if (isUnsent) this.#unsentBytes += size
    else this.#presume(size)
    return isUnsent
  }

  #reportPresumed(size: number, isAwaited: number): number {
    if (isAwaited === 0) this.call.onSent(size)
    return size
  }

  #presume(bytes: number): void {
    this.#presumedBytes += bytes
    this.#outbox.presumedBytes += bytes
  }
}
