import type { CallEndListener, CallStatus } from './call-context.js'
import type { ServedMethod } from './method.js'
import type { RequestLimits, Sender } from './requests/request-limits.js'

/** Reads and writes the messages of one call. */
export interface CallTransport extends Sender {
  readonly timeoutMs: number | undefined
  /** What {@link sendMessage} adds to the size of each message. Default: 0. */
  readonly prefixBytes?: number
  /** How much of its unsent messages it holds as a copy. Default: all. */
  readonly maxCopiedBytes?: number
  /** Whether {@link startRead} would at once deliver a message that no limit applies to. */
  readonly hasSmallMessage?: boolean
  /**
   * Requests one message. The listener's `onMessage` or `onHalfClose` follows, possibly
   * synchronously.
   */
  startRead(): void
  /**
   * Returns the number of bytes that `onSent` will report for the message, possibly synchronously.
   */
  sendMessage(bytes: Buffer): number
  /** Like {@link sendMessage}, but avoids concatenating a large message. */
  sendMessageParts(parts: readonly Buffer[]): number
  /**
   * Sends the next chunk of a unary call's message of `messageBytes`. Without a prefix, the transport
   * converts the message, so each chunk must be like a part of `Codec.encodeParts`. It then gets the
   * whole series twice, because it may have to announce the converted size before it sends anything.
   */
  sendChunk?(chunk: Buffer, messageBytes: number): number
  /** Ends the call. Called once, after all messages. */
  sendStatus(status: CallStatus): void
  /** Resets the call and frees its unsent messages, even after the status. */
  reset(): void
}

/** Receives a call's events from its transport. */
export interface CallListener {
  onMessage(bytes: Buffer): void
  /** The client has sent its last message. */
  onHalfClose(): void
  onDeadline(): void
  /** The client has cancelled the call, or its connection is lost. */
  onCancel(): void
  /** The transport rejected a message, for example because it is too large. */
  onRejected(status: CallStatus): void
  /** Called when message bytes have been written to the connection. */
  onSent(bytes: number): void
}

/** A call as its transport sees it. The handler may run on another thread. */
export interface TransportCall extends CallListener {
  /** Starts reading requests and running the handler. Called once, when the transport is ready. */
  start(): void
  /**
   * Set on an I/O thread. Takes the message of a unary call before its limits are checked, because
   * later requests would overtake it while the transport asks the main thread.
   */
  onUncheckedMessage?(bytes: Buffer): void
  onEnd(listener: CallEndListener): void
  /** Returns an error status if the client is not allowed to send a large message. */
  senderRejection(limits: RequestLimits): CallStatus | undefined
}

/** Receives the calls of transports. */
export interface CallSink {
  /** Registers a call for its transport to start. Returns undefined for an unknown method. */
  add(path: string, transport: CallTransport): TransportCall | undefined
  methods(): Iterable<ServedMethod>
}
