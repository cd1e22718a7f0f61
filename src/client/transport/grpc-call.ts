import type { Channel, Metadata, StatusObject } from '@grpc/grpc-js'
import { setImmediate } from '../../base/time/timers.js'
import { readErrorTrailers, statusCodes } from '../../net/rpc/call-context.js'
import type { CallEnd } from '../../net/rpc/client-connection.js'
import type { CallReceiver, OpenCall } from './open-call.js'

export const connectionLost: CallEnd = {
  code: statusCodes.unavailable,
  message: 'the connection was lost',
  refused: false,
}

const canceledStatus = 1

export type CallStream = ReturnType<Channel['createCall']>

/** The connection that carries a call. */
export interface CallOwner {
  onSend(): void
  /** The server reset the stream or the connection with ENHANCE_YOUR_CALM. */
  onThrottled(): void
  /** The server sent headers or a status. */
  onResponse(): void
  /** The call ended without either. If `isFinal`, so will all later calls. */
  onNoResponse(isFinal: boolean): void
  onDone(call: GrpcCall): void
}

/** A grpc-js call that exchanges encoded messages. */
export class GrpcCall implements OpenCall {
  readonly #call: CallStream
  readonly #owner: CallOwner
  /** The first is being written. grpc-js takes one message at a time. */
  readonly #unsent: Buffer[] = []
  #receiver: CallReceiver | undefined
  #isPaused = false
  #isReading = false
  #unansweredBytes = 0

  constructor(call: CallStream, metadata: Metadata, receiver: CallReceiver, owner: CallOwner) {
    this.#call = call
    this.#receiver = receiver
    this.#owner = owner
    let hasHeaders = false
    call.start(metadata, {
      onReceiveMetadata: () => {
        hasHeaders = true
        owner.onResponse()
      },
      onReceiveMessage: (bytes: Buffer) => {
        this.#isReading = false
        this.#unansweredBytes = 0
        this.#receiver?.onMessage(bytes)
        this.#read()
      },
      onReceiveStatus: (status) => {
        if (status.details.startsWith(enhanceYourCalm)) owner.onThrottled()
        if (!hasHeaders && this.#receiver !== undefined) {
          if (isEmpty(status.metadata)) owner.onNoResponse(status.details.includes(outOfStreamIds))
          else owner.onResponse()
        }
        this.end(endOf(status, hasHeaders))
      },
    })
    this.#read()
  }

  /** Bytes sent since the last response. */
  get unansweredBytes(): number {
    return this.#unansweredBytes
  }

  /** Does nothing once the call has ended. */
  send(message: Buffer): void {
    if (this.#receiver === undefined) return
    this.#unansweredBytes += message.length
    this.#owner.onSend()
    if (this.#unsent.push(message) === 1) this.#write()
  }

  /** Ends the request stream. Call it only once the server has answered every request. */
  halfClose(): void {
    // Deferred for the same reason as in `cancel`.
    setImmediate(() => {
      if (this.#receiver !== undefined) this.#call.halfClose()
    })
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#read()
  }

  cancel(): void {
    if (this.#receiver === undefined) return
    this.#receiver = undefined
    // Node emits events while parsing frames, and closing a stream then can crash the process.
    setImmediate(() => {
      this.#call.cancelWithStatus(canceledStatus, 'canceled')
      this.#owner.onDone(this)
    })
  }

  /** Cancels the call, and reports it as lost. */
  abandon(): void {
    const receiver = this.#receiver
    this.cancel()
    receiver?.onEnd({ ...connectionLost, message: 'the server stopped responding' })
  }

  /** Reports the outcome, unless the call has ended or been canceled. */
  end(end: CallEnd): void {
    const receiver = this.#receiver
    if (receiver === undefined) return
    this.#receiver = undefined
    this.#owner.onDone(this)
    receiver.onEnd(end)
  }

  #write(): void {
    const [message] = this.#unsent
    if (message === undefined || this.#receiver === undefined) return
    const callback = (): void => {
      this.#unsent.shift()
      this.#write()
    }
    this.#call.sendMessageWithContext({ callback }, message)
  }

  #read(): void {
    if (this.#isPaused || this.#isReading || this.#receiver === undefined) return
    this.#isReading = true
    this.#call.startRead()
  }
}

/**
 * grpc-js tells only by its text that no handler saw a request. A text that is missing here makes
 * the outcome unknown, which is the safe mistake.
 */
const notProcessed =
  /^(Stream refused by server$|Channel closed before call started$|Failed to start HTTP\/2 stream|No connection established|Write error: .*NGHTTP2_REFUSED_STREAM)/

const enhanceYourCalm = 'Bandwidth exhausted'
/** Node's text after 2^30 calls. grpc-js would keep using the connection. */
const outOfStreamIds = 'No stream ID is available'

function isEmpty(metadata: Metadata): boolean {
  return Object.keys(metadata.getMap()).length === 0
}

/** Statuses that grpc-js makes up, with various codes, when a response breaks off. */
const noStatus =
  /^(Connection dropped$|Call cancelled$|Received RST_STREAM|Received HTTP status code|Write error|Write failed|Bandwidth exhausted|Protocol not secure enough$|No status information)/

/**
 * A status from the server follows response headers, or comes with at least a content type. Any
 * other is grpc-js's own, and leaves the outcome unknown unless it is known to mean the opposite.
 */
export function endOf({ code, details, metadata }: StatusObject, hasHeaders: boolean): CallEnd {
  if (code === statusCodes.ok) return { code, message: details, refused: false }
  const isBare = isEmpty(metadata)
  if (isBare && !hasHeaders && (notProcessed.test(details) || details.includes(outOfStreamIds))) {
    return { code, message: details, refused: true }
  }
  if ((isBare && !hasHeaders) || noStatus.test(details)) {
    return { ...connectionLost, message: `${connectionLost.message}: ${details}` }
  }
  const trailers = readErrorTrailers((name) => metadata.get(name)[0]?.toString())
  return { code, message: details, ...trailers, refused: false }
}
