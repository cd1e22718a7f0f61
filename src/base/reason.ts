import { MetastoreError } from './errors/errors.js'

/** Request metadata with the reason for a write, as percent-encoded UTF-8. */
export const reasonHeader = 'metastore-reason'
/** The reason as UTF-8 in binary metadata. Takes precedence over {@link reasonHeader}. */
const binaryReasonHeader = 'metastore-reason-bin'

export const maxReasonBytes = 1024

/** @throws MetastoreError `invalid-reason` unless the reason is a string of at most 1 KiB */
export function requireReason(reason: unknown): string {
  if (typeof reason !== 'string') throw invalidReason('it must be a string')
  const bytes = Buffer.byteLength(reason)
  if (bytes <= maxReasonBytes) return reason
  throw invalidReason(`it has ${bytes} bytes, and the limit is ${maxReasonBytes}`)
}

/**
 * Returns the reason in a request's metadata. As in `grpc-message`, a `%` that starts no escape is
 * kept.
 * @throws MetastoreError `invalid-reason`
 */
export function reasonOf(request: {
  metadata(key: string): string | undefined
}): string | undefined {
  const binary = request.metadata(binaryReasonHeader)
  if (binary !== undefined) return decode(Buffer.from(binary, 'base64'))
  const text = request.metadata(reasonHeader)
  if (text === undefined) return undefined
  const byteOf = (_: string, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))
  return decode(Buffer.from(text.replace(/%([\da-f]{2})/gi, byteOf), 'latin1'))
}

function decode(bytes: Buffer): string {
  const reason = bytes.toString()
  if (!Buffer.from(reason).equals(bytes)) throw invalidReason('it is not valid UTF-8')
  return requireReason(reason)
}

function invalidReason(problem: string): MetastoreError {
  return new MetastoreError('invalid-reason', `invalid reason: ${problem}`)
}
