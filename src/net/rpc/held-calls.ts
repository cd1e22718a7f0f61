import { type Codec, emptyBuffer } from '../../base/encoding/bytes.js'
import { MetastoreError } from '../../base/errors/errors.js'
import {
  type CallContext,
  type CallStatus,
  type ErrorToStatus,
  statusCodes,
} from './call-context.js'
import type { CallSink } from './call-transport.js'
import { type Route, type ServedMethod, unary } from './method.js'

const maxCalls = 1024
const maxBytes = 16 * 2 ** 20

/** Copies, because a transport may reuse its buffer. */
const unparsed: Codec<Buffer> = {
  name: 'unparsed',
  encode: (bytes) => bytes,
  decode: (bytes) => Buffer.from(bytes),
}

class RelayedFailure extends Error {
  constructor(readonly status: CallStatus) {
    super(status.message)
  }
}

/** Holds unary calls unparsed until another host exists, which then authorizes and runs them. */
export class HeldCalls {
  readonly #held = new Set<(successor: CallSink) => void>()
  #heldBytes = 0
  #successor: CallSink | undefined

  /** `check` throws to reject a call instead of holding it. */
  route({ path }: ServedMethod['method'], check: (context: CallContext) => void): Route {
    const method = { path, kind: 'unary', request: unparsed, response: unparsed } as const
    return unary(method, async (request, context) => {
      if (this.#successor === undefined) check(context)
      const successor = this.#successor ?? (await this.#hold(request.length, context))
      return relay(successor, path, request, context)
    })
  }

  release(successor: CallSink): void {
    this.#successor = successor
    for (const resume of [...this.#held]) resume(successor)
  }

  /** Extends a host's error mapping, so that the successor's statuses reach the client unchanged. */
  static errorMapping(others: ErrorToStatus): ErrorToStatus {
    return (thrown, call) =>
      thrown instanceof RelayedFailure ? thrown.status : others(thrown, call)
  }

  #hold(bytes: number, { signal }: CallContext): Promise<CallSink> {
    if (this.#held.size >= maxCalls || this.#heldBytes + bytes > maxBytes) {
      throw new MetastoreError('too-many-requests')
    }
    return new Promise((resolve, reject) => {
      const free = () => {
        if (this.#held.delete(resume)) this.#heldBytes -= bytes
      }
      const resume = (successor: CallSink) => {
        free()
        resolve(successor)
      }
      this.#held.add(resume)
      this.#heldBytes += bytes
      signal.addEventListener('abort', () => {
        free()
        reject(signal.reason)
      })
    })
  }
}

function relay(
  successor: CallSink,
  path: string,
  request: Buffer,
  context: CallContext,
): Promise<Buffer> {
  const { signal } = context
  if (signal.aborted) throw signal.reason
  return new Promise((resolve, reject) => {
    let response: Buffer = emptyBuffer
    const sendMessageParts = (parts: readonly Buffer[]) => {
      response = Buffer.concat(parts)
      return 0
    }
    const call = successor.add(path, {
      timeoutMs: context.timeoutMs,
      peer: context.peer,
      metadata: (key) => context.metadata(key),
      startRead: () => {},
      sendMessage: (bytes) => sendMessageParts([bytes]),
      sendMessageParts,
      sendStatus: (status) =>
        status.code === statusCodes.ok ? resolve(response) : reject(new RelayedFailure(status)),
      reset: () => reject(new MetastoreError('context-canceled')),
    })
    if (call === undefined) throw new MetastoreError('unimplemented')
    signal.addEventListener('abort', () => {
      reject(signal.reason)
      call.onCancel()
    })
    call.start()
    call.onMessage(request)
  })
}
