import { CancelSource } from '../../base/async/cancel-signal.js'
import { isStaleAuth } from '../../base/errors/error-kinds.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { statusCodes } from '../../net/rpc/call-context.js'
import { AppendManyResponse, type AppendResult } from '../../wire/index.js'
import { errorOf } from '../transport/open-call.js'
import type { PendingAppend } from './append-queue.js'
import type { TopicCalls } from './topic-calls.js'

/** Lets the server's 10 s search for a leader end before the request times out. */
const verdictWaitMs = 2000

/** Sends appends as one Append or AppendMany request, and settles each with its own outcome. */
export class AppendRequests {
  readonly #calls: TopicCalls
  readonly #resend: (append: PendingAppend) => void

  /** `resend` receives the appends that had no effect, and need a request of their own. */
  constructor(calls: TopicCalls, resend: (append: PendingAppend) => void) {
    this.#calls = calls
    this.#resend = resend
  }

  /** Resolves when the request has ended. Never rejects. */
  async send(appends: readonly PendingAppend[]): Promise<void> {
    const [first] = appends
    if (first === undefined) return
    if (appends.length > 1) return this.#sendMany(first, appends)
    const options = first.needsVerdict ? { repeatable: false, waitMs: verdictWaitMs } : {}
    await this.#calls
      .append(first.request, first.signal, options)
      .then(({ baseOffset }) => first.resolve(baseOffset), first.reject)
  }

  async #sendMany(first: PendingAppend, appends: readonly PendingAppend[]): Promise<void> {
    const open = new Map(appends.entries())
    // A batch whose sender has given up must not stay with the server, to be stored after later ones.
    const stop = new CancelSource()
    const abort = (): void => stop.abort(undefined)
    for (const { signal } of appends) signal.addEventListener('abort', abort)
    const settle = (result: AppendResult): void => {
      const append = open.get(result.batch)
      if (append === undefined) return
      open.delete(result.batch)
      append.signal.removeEventListener('abort', abort)
      if (result.errorCode === '') append.resolve(result.baseOffset)
      else this.#fail(append, errorOfResult(result))
    }
    const onMessage = (bytes: Buffer): void => {
      try {
        for (const result of AppendManyResponse.decode(bytes).results) settle(result)
      } catch {
        abort()
      }
    }
    const { topic, topicId } = first.request
    const request = { topic, topicId, batches: appends.map((append) => append.request) }
    let failure: unknown
    try {
      await this.#calls.appendMany(request, stop, { waitMs: verdictWaitMs, onMessage })
    } catch (error) {
      failure = error
    }
    for (const append of open.values()) {
      append.signal.removeEventListener('abort', abort)
      this.#fail(append, failure ?? new MetastoreError('connection-lost'))
    }
  }

  /** The connection does not see a batch's error, so it cannot log in again or change servers. */
  #fail(append: PendingAppend, error: unknown): void {
    if (hasCode(error, 'no-leader') || isStaleAuth(error, 'password')) {
      this.#resend({ ...append, group: undefined })
    } else if (hasCode(error, 'server-stopped')) {
      append.reject(new MetastoreError('connection-lost', undefined, { cause: error }))
    } else append.reject(error)
  }
}

/** An unknown code counts as a lost response, so the retry gets the error with its gRPC status. */
function errorOfResult({ errorCode, errorMessage: message }: AppendResult): MetastoreError {
  return errorOf({ code: statusCodes.unavailable, message, errorCode, refused: false })
}
