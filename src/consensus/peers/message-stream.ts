import { MetastoreError } from '../../base/errors/errors.js'
import { type CallStatus, statusCodes } from '../../net/rpc/call-context.js'
import type { ClientCall, ClientCallListener } from '../../net/rpc/client-connection.js'
import {
  messageWriter,
  PeerAcknowledgement,
  PeerBatch,
  type PeerGroupMessages,
} from '../../wire/index.js'
import type { PeerMessage } from '../driver/index.js'
import { toWire } from './message-codec.js'

export interface MessageStreamOptions {
  /** Maximum queued bytes. Further messages are dropped. */
  readonly maxQueuedBytes: number
  readonly maxBatchBytes: number
  /** Maximum unacknowledged bytes. The batch that reaches the limit is still sent. */
  readonly windowBytes: number
  readonly defer: (callback: () => void) => void
  /** Called when the peer accepts the stream. Nothing is sent until {@link MessageStream.start}. */
  readonly onAccepted: (acknowledgement: PeerAcknowledgement) => void
  /** Called with the size of each batch sent. */
  readonly onSent: (bytes: number) => void
  readonly onEnd: (status: CallStatus) => void
}

interface QueuedMessage {
  readonly groupId: bigint
  readonly message: PeerMessage
  readonly bytes: number
}

/**
 * Sends messages to a peer in order, batched per event loop turn. On disconnect, the queue is
 * dropped and the stream can be reopened on a new connection.
 */
export class MessageStream implements ClientCallListener {
  readonly #options: MessageStreamOptions
  readonly #flush = () => this.#flushed()
  #queue: QueuedMessage[] = []
  #queueHead = 0
  #queuedBytes = 0
  #flushing = false
  #call: ClientCall | undefined
  #accepted = false
  #started = false
  #draining = false
  #sentBytes = 0
  #acknowledgedBytes = 0

  constructor(options: MessageStreamOptions) {
    this.#options = options
  }

  get accepted(): boolean {
    return this.#accepted
  }

  /** Queues a message of at most `bytes`. Drops it and returns false if the queue is full. */
  push(groupId: bigint, message: PeerMessage, bytes: number): boolean {
    if (this.#queuedBytes > 0 && this.#queuedBytes + bytes > this.#options.maxQueuedBytes) {
      return false
    }
    this.#queue.push({ groupId, message, bytes })
    this.#queuedBytes += bytes
    if (!this.#flushing && this.#mayWrite) {
      this.#flushing = true
      this.#options.defer(this.#flush)
    }
    return true
  }

  /** Attaches the stream to `call`. Sending begins after {@link start}. */
  open(call: ClientCall): void {
    this.#call = call
  }

  /** Starts sending. Called once the peer has accepted the stream and is known to be compatible. */
  start(): void {
    this.#started = true
    this.#write()
  }

  /** Cancels the RPC and drops the queue. */
  close(): void {
    this.#call?.cancel()
    this.#call = undefined
    this.#accepted = false
    this.#started = false
    this.#draining = false
    this.#sentBytes = 0
    this.#acknowledgedBytes = 0
    this.#queue = []
    this.#queueHead = 0
    this.#queuedBytes = 0
  }

  onMessage(bytes: Buffer): void {
    const acknowledgement = decodeAcknowledgement(bytes)
    if (acknowledgement === undefined) {
      this.#options.onEnd({ code: statusCodes.internal, message: 'malformed acknowledgement' })
      return
    }
    this.#acknowledgedBytes = acknowledgement.receivedBytes
    if (!this.#accepted) {
      this.#accepted = true
      this.#options.onAccepted(acknowledgement)
    }
    this.#write()
  }

  onDrain(): void {
    this.#draining = false
    this.#write()
  }

  onEnd(status: CallStatus): void {
    this.#options.onEnd(status)
  }

  get #mayWrite(): boolean {
    return (
      this.#started &&
      !this.#draining &&
      this.#sentBytes - this.#acknowledgedBytes < this.#options.windowBytes
    )
  }

  #flushed(): void {
    this.#flushing = false
    this.#write()
  }

  #write(): void {
    while (this.#queueHead < this.#queue.length && this.#mayWrite) {
      const { groups, mostBytes } = this.#takeBatch()
      const writer = messageWriter.begin(mostBytes)
      PeerBatch.write({ groups }, writer)
      const bytes = writer.finish()
      this.#sentBytes += bytes.length
      this.#options.onSent(bytes.length)
      if (this.#call?.send(bytes) === false) this.#draining = true
    }
  }

  /** Consecutive messages of the same group share one group id. */
  #takeBatch(): { readonly groups: PeerGroupMessages[]; readonly mostBytes: number } {
    const groups: PeerGroupMessages[] = []
    let messages: ReturnType<typeof toWire>[] = []
    let groupId: bigint | undefined
    let batchBytes = 0
    let at = this.#queueHead
    for (; at < this.#queue.length; at++) {
      const next = this.#queue[at] as QueuedMessage
      if (batchBytes > 0 && batchBytes + next.bytes > this.#options.maxBatchBytes) break
      batchBytes += next.bytes
      if (next.groupId !== groupId) {
        groupId = next.groupId
        messages = []
        groups.push({ groupId, messages })
      }
      messages.push(toWire(next.message))
    }
    this.#dropQueuedBefore(at, batchBytes)
    return { groups, mostBytes: batchBytes }
  }

  #dropQueuedBefore(head: number, bytes: number): void {
    this.#queuedBytes -= bytes
    this.#queueHead = head
    // Compact only once half of the queue is sent, to amortize the copy.
    if (head * 2 < this.#queue.length) return
    this.#queue = this.#queue.slice(head)
    this.#queueHead = 0
  }
}

function decodeAcknowledgement(bytes: Buffer): PeerAcknowledgement | undefined {
  try {
    return PeerAcknowledgement.decode(bytes)
  } catch (error) {
    if (error instanceof MetastoreError) return undefined
    throw error
  }
}

/** Maximum encoded size of a batch holding one message without entries or proposals. */
const messageBytes = 96
/** Maximum encoding overhead per entry or proposal. */
const itemBytes = 24

/** Returns an upper bound on the encoded size of a message. */
export function maxEncodedBytes(message: PeerMessage): number {
  switch (message.type) {
    case 'append-request': {
      let bytes = messageBytes
      for (const { data } of message.entries) bytes += itemBytes + data.length
      return bytes
    }
    case 'proposals': {
      let bytes = messageBytes
      for (const payload of message.payloads) bytes += itemBytes + payload.length
      return bytes
    }
    case 'proposals-refused':
      return messageBytes + itemBytes * message.counters.length
    default:
      return messageBytes
  }
}

/** Splits a proposals message that exceeds `maxBytes`. Other messages are returned unchanged. */
export function splitMessage(message: PeerMessage, maxBytes: number): PeerMessage[] {
  if (message.type !== 'proposals' || maxEncodedBytes(message) <= maxBytes) return [message]
  const parts: PeerMessage[] = []
  let payloads: Uint8Array[] = []
  let bytes = messageBytes
  for (const payload of message.payloads) {
    const payloadBytes = itemBytes + payload.length
    if (payloads.length > 0 && bytes + payloadBytes > maxBytes) {
      parts.push({ ...message, payloads })
      payloads = []
      bytes = messageBytes
    }
    payloads.push(payload)
    bytes += payloadBytes
  }
  return [...parts, { ...message, payloads }]
}
