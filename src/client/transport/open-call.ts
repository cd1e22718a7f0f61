import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { type ErrorCode, errorCatalogue } from '../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { fieldsInOldText } from '../../base/errors/old-texts.js'
import type { CallEnd } from '../../net/rpc/client-connection.js'

/** Receives the events of a call, never before the function that starts it has returned. */
export interface CallReceiver {
  onMessage(bytes: Buffer): void
  /** Called once, as the final event. */
  onEnd(end: CallEnd): void
}

/** A call whose one request has been sent. */
export interface OpenCall {
  /** Stops reading until {@link resume}. Messages already received are still delivered. */
  pause(): void
  resume(): void
  /** The receiver gets no further events. Idempotent. */
  cancel(): void
}

export type StartCall = (receiver: CallReceiver) => OpenCall

/**
 * Returns the first response of a call once it has succeeded.
 * @throws MetastoreError the server's error, `unreachable` if nothing was sent, `connection-lost`,
 * or the signal's reason
 */
export function responseOf(
  start: (receiver: CallReceiver) => Pick<OpenCall, 'cancel'>,
  signal: CancelSignal | undefined,
  onMessage?: (bytes: Buffer) => void,
): Promise<Buffer> {
  if (signal?.aborted) return Promise.reject(signal.reason)
  return new Promise((resolve, reject) => {
    let response: Buffer | undefined
    const abort = (): void => {
      call.cancel()
      reject(signal?.reason)
    }
    const call = start({
      onMessage: (bytes) => {
        response ??= bytes
        onMessage?.(bytes)
      },
      onEnd: (end) => {
        signal?.removeEventListener('abort', abort)
        if (end.code === 0 && response !== undefined) resolve(response)
        else reject(errorOf(end))
      },
    })
    signal?.addEventListener('abort', abort)
  })
}

/**
 * Yields the responses of a call, which is paused while one is waiting.
 * @throws MetastoreError as {@link responseOf}
 */
export async function* responsesOf(
  start: StartCall,
  signal: CancelSignal | undefined,
): AsyncGenerator<Buffer, void> {
  if (signal?.aborted) throw signal.reason
  let waiting: Buffer[] = []
  let end: CallEnd | undefined
  let wake = (): void => {}
  const call = start({
    onMessage: (bytes) => {
      waiting.push(bytes)
      call.pause()
      wake()
    },
    onEnd: (status) => {
      end = status
      wake()
    },
  })
  const abort = (): void => {
    call.cancel()
    wake()
  }
  signal?.addEventListener('abort', abort)
  try {
    while (!signal?.aborted) {
      if (waiting.length > 0) {
        const batch = waiting
        waiting = []
        for (const bytes of batch) if (!signal?.aborted) yield bytes
      } else if (end === undefined) {
        await new Promise<void>((resolve) => {
          wake = resolve
          call.resume()
        })
      } else if (end.code === 0) return
      else throw errorOf(end)
    }
    throw signal.reason
  } finally {
    signal?.removeEventListener('abort', abort)
    call.cancel()
  }
}

/** etcd clients identify errors by message. */
const codesByText: ReadonlyMap<string, ErrorCode> = new Map(
  Object.entries(errorCatalogue).map(([code, { message }]) => [
    message as string,
    code as ErrorCode,
  ]),
)

/** Fallback by gRPC status code for unknown messages. */
const codesByStatus: ReadonlyMap<number, ErrorCode> = new Map([
  [1, 'request-canceled'],
  [4, 'deadline-exceeded'],
  [7, 'permission-denied'],
  [12, 'unimplemented'],
  [13, 'internal-error'],
  [14, 'connection-lost'],
])

/** Size limits of gRPC servers, proxies and grpc-js, whose messages contain the sizes. */
const codesByPattern: readonly (readonly [RegExp, ErrorCode])[] = [
  [/^grpc: received message (after decompression )?larger than max/, 'request-too-large'],
  [/Received HTTP status code 413$/, 'request-too-large'],
  [/^(grpc: )?trying to send message larger than max/, 'response-too-large'],
  [/^grpc: message too large|Received message larger than max/, 'response-too-large'],
]

function codeOfText(message: string): ErrorCode | undefined {
  return codesByText.get(message) ?? codesByPattern.find(([pattern]) => pattern.test(message))?.[1]
}

export function errorOf(end: CallEnd): MetastoreError {
  const { code: status, message, errorCode, errorFields, refused } = end
  if (refused) return new MetastoreError('unreachable', message)
  if (status === 0)
    return new MetastoreError('connection-lost', 'the server closed the stream without a response')
  const code = codeOfTrailer(errorCode) ?? codeOfText(message) ?? codesByStatus.get(status)
  const fields = errorFields ?? fieldsInOldText(message)
  return new MetastoreError(code ?? 'server-failed', message, { fields })
}

function codeOfTrailer(text: string | undefined): ErrorCode | undefined {
  // A newer server may send a code that this client does not know.
  if (text === undefined || !Object.hasOwn(errorCatalogue, text)) return undefined
  // These make the client resend a write, but with details they describe a failure between members.
  return text === 'unreachable' || text === 'no-leader' ? undefined : (text as ErrorCode)
}

/** Parses a watch cancel reason such as `rpc error: code = … desc = …`. */
export function errorOfRejection(reason: string): MetastoreError {
  const message = reason.replace(/^rpc error: code = \w+ desc = /, '')
  // `etcd grpc-proxy` rejects a watch with its own transport error while it has no server.
  const isOutage = /^rpc error: code = (Unavailable|DeadlineExceeded) /.test(reason)
  const code = codeOfText(message) ?? (isOutage ? 'connection-lost' : 'watch-canceled')
  return new MetastoreError(code, message)
}
