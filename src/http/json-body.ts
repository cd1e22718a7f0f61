import type { Readable } from 'node:stream'
import { statusNumbers } from '../api/index.js'
import { emptyBuffer } from '../base/bytes.js'
import type { StatusName } from '../base/error-catalogue.js'
import { clearTimeout, monotonicMs, setTimeout } from '../base/timers.js'

/** A request that is refused because of its body. */
export class BodyError extends Error {
  /** One of gRPC's codes. */
  readonly code: number

  constructor(status: StatusName, message: string) {
    super(message)
    this.code = statusNumbers[status]
  }
}

export interface JsonBodyOptions {
  /** Of one value. */
  readonly maxBytes: number
  /** A value that is not complete so long after it was asked for is not waited for any more. Default: for ever. */
  readonly timeoutMs?: number
}

/** Reads the JSON objects in the body of a request, one after the other. */
export class JsonBody {
  readonly #body: Readable
  readonly #options: JsonBodyOptions
  readonly #object = new ObjectEnd()
  #bytes: Buffer = emptyBuffer

  constructor(body: Readable, options: JsonBodyOptions) {
    this.#body = body
    this.#options = options
  }

  /** The next object; undefined: there is none. @throws BodyError; or what the body fails with */
  async next(): Promise<unknown> {
    const { maxBytes, timeoutMs } = this.#options
    const deadlineMs = monotonicMs() + (timeoutMs ?? Number.POSITIVE_INFINITY)
    const parts: Buffer[] = []
    let length = 0
    for (;;) {
      const end = this.#object.find(this.#bytes)
      const part = this.#bytes.subarray(0, end)
      length += part.length
      if (length > maxBytes) {
        throw new BodyError('ResourceExhausted', `the body has more than ${maxBytes} bytes`)
      }
      parts.push(part)
      this.#bytes = this.#bytes.subarray(part.length)
      if (end !== undefined) return parsed(Buffer.concat(parts).toString())
      const piece: Buffer | null = this.#body.read()
      if (piece !== null) this.#bytes = piece
      else if (this.#body.readableEnded) break
      else if (this.#body.destroyed) throw new BodyError('Canceled', 'the client is gone')
      else await arrival(this.#body, deadlineMs)
    }
    if (this.#object.hasBegun) throw new BodyError('InvalidArgument', 'unexpected EOF')
    return undefined
  }
}

/** Resolves when a part of the body has come, or its end. @throws BodyError at the deadline */
function arrival(body: Readable, deadlineMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const events = ['readable', 'end', 'close', 'error']
    const settle = (error?: Error) => {
      clearTimeout(timer)
      for (const event of events) body.off(event, settle)
      if (error === undefined) resolve()
      else reject(error)
    }
    const fail = () => settle(new BodyError('DeadlineExceeded', 'the body is not complete in time'))
    const restMs = deadlineMs - monotonicMs()
    const timer = Number.isFinite(restMs) ? setTimeout(fail, restMs).unref() : undefined
    for (const event of events) body.on(event, settle)
  })
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new BodyError('InvalidArgument', `malformed JSON: ${(error as Error).message}`)
  }
}

const quote = 0x22
const backslash = 0x5c
const opening = 0x7b
const closing = 0x7d

/** Finds where an object ends whose bytes come in pieces. */
class ObjectEnd {
  #depth = 0
  #isInString = false
  #isEscaped = false

  /** Whether a part of an object was there, and not its end. */
  get hasBegun(): boolean {
    return this.#depth > 0
  }

  /** How many of `bytes` belong to the object; undefined: all, and it goes on. @throws BodyError */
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

/** Between objects there is nothing else. */
function requireSpace(byte = 0): void {
  if ([0x20, 0x09, 0x0a, 0x0d].includes(byte)) return
  const found = String.fromCharCode(byte)
  throw new BodyError(
    'InvalidArgument',
    `invalid character '${found}' looking for beginning of value`,
  )
}
