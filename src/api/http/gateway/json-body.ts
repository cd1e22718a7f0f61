import type { Readable } from 'node:stream'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import type { StatusName } from '../../../base/errors/error-catalogue.js'
import { systemClock } from '../../../base/time/clock.js'
import { monotonicMs } from '../../../base/time/timers.js'
import type { BodyAccount } from '../../../net/rpc/requests/request-body.js'
import {
  type RequestLimits,
  type Sender,
  smallRequestBytes,
} from '../../../net/rpc/requests/request-limits.js'
import { statusNumbers } from '../../grpc/error-mapping.js'

/** A request rejected because of its body. */
export class BodyError extends Error {
  /** The gRPC status code. */
  readonly code: number
  /** Tells a body over the size limit from a temporary shortage, which has the same status. */
  readonly errorCode: 'request-too-large' | undefined

  constructor(status: StatusName, message: string, errorCode?: 'request-too-large') {
    super(message)
    this.errorCode = errorCode
    this.code = statusNumbers[status]
  }
}

export interface JsonBodyOptions {
  /** Maximum size of one JSON object. */
  readonly maxBytes: number
  /** Timeout for reading one object. Unlimited by default. */
  readonly timeoutMs?: number
  readonly limits: RequestLimits
  readonly sender: Sender
  /** The declared size of the whole body, if any. */
  readonly contentLength?: number | undefined
  /** Called when there is memory for an object of up to `bytes`. */
  readonly onAdmitted?: (bytes: number) => void
}

/** Reads a sequence of JSON objects from a request body. Must be closed. */
export class JsonBody {
  readonly #body: Readable
  readonly #options: JsonBodyOptions
  readonly #object = new ObjectEnd()
  #bytes: Buffer = emptyBuffer
  #text: ObjectText | undefined

  constructor(body: Readable, options: JsonBodyOptions) {
    this.#body = body
    this.#options = options
  }

  /**
   * Returns the unvalidated text of the next object, or undefined at the end.
   * @throws BodyError, or the body stream's error
   */
  async next(): Promise<string | undefined> {
    const { maxBytes, timeoutMs } = this.#options
    let deadlineMs = monotonicMs() + (timeoutMs ?? Number.POSITIVE_INFINITY)
    this.close()
    const text = new ObjectText(this.#options)
    this.#text = text
    try {
      for (;;) {
        // Discard the rest of a rejected body unparsed. Closing the connection while the client is
        // still sending would hide the status, and the client needs the 401 to know that it must
        // log in.
        const end = text.failure === undefined ? this.#object.find(this.#bytes) : undefined
        const part = this.#bytes.subarray(0, end)
        this.#bytes = part.length === this.#bytes.length ? emptyBuffer : this.#bytes.subarray(end)
        const identifying = text.identifySender(part)
        if (identifying !== undefined) await identifying
        text.add(part)
        if (text.length > maxBytes) {
          throw new BodyError(
            'ResourceExhausted',
            `request body exceeds ${maxBytes} bytes`,
            'request-too-large',
          )
        }
        while (!text.admit(end !== undefined)) {
          const sinceMs = monotonicMs()
          await text.turn(this.#body)
          deadlineMs += monotonicMs() - sinceMs
        }
        // Fail a streaming request immediately, because its body may never end.
        if (text.failure !== undefined && timeoutMs === undefined) throw text.failure
        if (end !== undefined && text.failure === undefined) return await text.finish()
        if (this.#bytes.length > 0) continue
        const piece: Buffer | null = this.#body.read()
        if (piece !== null) this.#bytes = piece
        else if (this.#body.readableEnded) break
        else if (this.#body.destroyed) throw new BodyError('Canceled', 'client disconnected')
        else await arrival(this.#body, deadlineMs)
      }
    } catch (error) {
      text.release()
      throw error
    }
    text.release()
    if (text.failure !== undefined) throw text.failure
    if (this.#object.hasBegun) throw new BodyError('InvalidArgument', 'unexpected EOF')
    return undefined
  }

  /** Frees the memory of the last object, which stays charged while it is handled. Idempotent. */
  close(): void {
    this.#text?.release()
  }

  /** Discards the rest of the body, which would otherwise stay buffered until the call ends. */
  discardRest(): void {
    this.#bytes = emptyBuffer
    this.#body.resume()
  }
}

/** Memory overhead of a Buffer, which dominates when a body arrives in tiny chunks. */
export const partOverheadBytes = 128

/** The bytes of one object, kept only while the sender's limits and the shared budget allow it. */
class ObjectText {
  /** Includes discarded bytes. */
  length = 0
  /** Once set, all bytes are discarded. */
  failure: BodyError | undefined
  readonly #options: JsonBodyOptions
  #parts: Buffer[] = []
  #body: BodyAccount | undefined
  #isAnonymous = false
  #isAdmitted = false
  #isReleased = false
  #wakeUp: PromiseWithResolvers<void> | undefined

  constructor(options: JsonBodyOptions) {
    this.#options = options
  }

  /** Returns a promise if the sender must be identified before `part` is added. */
  identifySender(part: Buffer): Promise<void> | undefined {
    if (this.#body !== undefined || this.failure !== undefined) return undefined
    if (this.#heldBytes + part.length + partOverheadBytes <= smallRequestBytes) return undefined
    return this.#options.limits.identify?.(this.#options.sender)
  }

  add(part: Buffer): void {
    const lengthBefore = this.length
    this.length += part.length
    if (this.failure !== undefined || part.length === 0 || this.#isReleased) return
    const { limits, sender } = this.#options
    if (lengthBefore <= limits.anonymousBytes && this.length > limits.anonymousBytes) {
      const rejection = limits.rejection(sender)
      if (rejection !== undefined) {
        this.#fail(new BodyError(rejection.status, rejection.message))
        return
      }
    }
    this.#parts.push(part)
    const heldBytes = this.#heldBytes
    if (heldBytes <= smallRequestBytes) return
    this.#body ??= this.#openBody()
    this.#body.setBuffered(heldBytes)
  }

  /** Whether reading may go on. Otherwise, wait for {@link turn} and ask again. */
  admit(isComplete: boolean): boolean {
    if (this.#body === undefined || this.failure !== undefined) return true
    if (this.#isReleased) throw new BodyError('Canceled', 'client disconnected')
    const { maxBytes, contentLength = maxBytes, limits, sender, onAdmitted } = this.#options
    const isLimited = this.#isAnonymous && limits.rejection(sender) !== undefined
    const allowedBytes = isLimited ? limits.anonymousBytes : maxBytes
    const bytes = isComplete ? this.length : Math.min(contentLength, allowedBytes)
    if (!this.#body.admit(bytes, isComplete)) return false
    if (!this.#isAdmitted && !isComplete) onAdmitted?.(bytes)
    this.#isAdmitted = true
    return true
  }

  /** @throws BodyError if the client disconnects */
  async turn(source: Readable): Promise<void> {
    const wake = () => this.#wakeUp?.resolve()
    source.once('close', wake)
    // A body that was read to its end is destroyed too.
    const isLost = () => source.destroyed && !source.readableEnded
    if (!isLost()) {
      this.#wakeUp = Promise.withResolvers()
      await this.#wakeUp.promise
    }
    source.off('close', wake)
    if (isLost()) throw new BodyError('Canceled', 'client disconnected')
  }

  /** @throws BodyError if the sender turns out not to be authenticated */
  async finish(): Promise<string> {
    const { limits, sender } = this.#options
    if (this.length > limits.anonymousBytes && this.#isAnonymous) {
      const rejection = await limits.finalRejection(sender)
      if (rejection !== undefined) throw new BodyError(rejection.status, rejection.message)
      if (this.failure !== undefined) throw this.failure
    }
    const text = Buffer.concat(this.#parts).toString()
    this.#parts = []
    this.#body?.setBuffered(0)
    this.#body?.run(this.length)
    return text
  }

  release(): void {
    this.#parts = []
    this.#isReleased = true
    this.#body?.close()
    this.#wakeUp?.resolve()
  }

  get #heldBytes(): number {
    return this.length + this.#parts.length * partOverheadBytes
  }

  #openBody(): BodyAccount {
    const { limits, sender } = this.#options
    this.#isAnonymous = limits.clientOf(sender) === undefined
    return limits.openBody(sender, {
      onAdmitted: () => this.#wakeUp?.resolve(),
      onDropped: ({ code, message }) => {
        const isStopped = code === statusNumbers.Unavailable
        this.#fail(new BodyError(isStopped ? 'Unavailable' : 'ResourceExhausted', message))
      },
    })
  }

  #fail(failure: BodyError): void {
    this.failure = failure
    this.release()
  }
}

/**
 * Resolves when body data arrives or the body ends.
 * @throws BodyError at the deadline
 */
function arrival(body: Readable, deadlineMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const events = ['readable', 'end', 'close', 'error']
    const settle = (error?: Error) => {
      timer?.cancel()
      for (const event of events) body.off(event, settle)
      if (error === undefined) resolve()
      else reject(error)
    }
    const fail = () =>
      settle(new BodyError('DeadlineExceeded', 'timed out reading the request body'))
    const restMs = deadlineMs - monotonicMs()
    const timer = Number.isFinite(restMs) ? systemClock.schedule(restMs, fail) : undefined
    for (const event of events) body.on(event, settle)
  })
}

const quote = 0x22
const backslash = 0x5c
const opening = 0x7b
const closing = 0x7d

/** Finds the end of a JSON object that arrives in chunks. */
class ObjectEnd {
  #depth = 0
  #isInString = false
  #isEscaped = false

  /** Whether an object has started but not ended. */
  get hasBegun(): boolean {
    return this.#depth > 0
  }

  /**
   * Returns the offset just past the object's end, or undefined if the object continues.
   * @throws BodyError
   */
  find(bytes: Buffer): number | undefined {
    for (let at = 0; at < bytes.length; at++) {
      const byte = bytes[at]
      if (this.#isEscaped) this.#isEscaped = false
      else if (this.#isInString) {
        if (byte === quote) this.#isInString = false
        else if (byte === backslash) this.#isEscaped = true
      } else if (byte === opening) this.#depth++
      else if (this.#depth === 0) requireSpace(byte)
      else if (byte === quote) this.#isInString = true
      else if (byte === closing && --this.#depth === 0) return at + 1
    }
    return undefined
  }
}

/** Only whitespace is allowed between objects. */
function requireSpace(byte = 0): void {
  if ([0x20, 0x09, 0x0a, 0x0d].includes(byte)) return
  const found = String.fromCharCode(byte)
  throw new BodyError(
    'InvalidArgument',
    `invalid character '${found}' looking for beginning of value`,
  )
}
