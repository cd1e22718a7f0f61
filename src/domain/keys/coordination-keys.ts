// Tells the leased keys by which programs coordinate from leased settings. Schemas, imports and the
// readers of settings all ask here, so a key that escapes a schema reaches no program. This decides
// the outcome of a log entry, so changing it needs a new required version.

/** A version of a key. Only ASCII matters, so the strings can hold text or bytes. */
export interface LeasedVersion {
  readonly key: string
  /** Its first {@link decisiveValueBytes} are enough. */
  readonly value: string
  /** 0 without a lease. */
  readonly lease: bigint
}

export const decisiveValueBytes = 32

/** How every release of the client begins an instance report. */
export const reportStart = /^\{"format":\d{1,4},"host":"/
/** How the `endpoints` package of clientv3 begins a registration. */
const endpointStart = /^\{"Op":0,"Addr":"/
/** A lease ID in hex or decimal. Any one counts, because a mirror attaches its copies to other leases. */
const generatedId = /^([\da-f]{12,16}|\d{15,19})$/
const uuidEnd = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i

/** Whether a key is leased, and is a lock, an election, a registration or a report. */
export function isCoordinationKey({ key, value, lease }: LeasedVersion): boolean {
  if (lease === 0n) return false
  // The locks of etcd3 have any name, and no value.
  if (value === '' || reportStart.test(value) || endpointStart.test(value)) return true
  const name = key.slice(key.lastIndexOf('/') + 1)
  // The elections of etcd3 use decimal.
  const ids = [lease.toString(16), lease.toString()]
  if (ids.includes(name) || generatedId.test(name) || uuidEnd.test(name.slice(-36))) return true
  // A claim holds its lease's ID. A short value, such as 7, equals a chosen one only by accident.
  return value.length >= 10 && ids.includes(value)
}

/** Like {@link isCoordinationKey}, for a key as a request or a response has it. */
export function isCoordinationEntry(entry: {
  readonly key: EncodedText
  readonly value: EncodedText
  readonly lease: bigint
}): boolean {
  const { lease } = entry
  if (lease === 0n) return false
  const value = entry.value.toString('latin1', 0, decisiveValueBytes)
  return isCoordinationKey({ key: entry.key.toString('latin1'), value, lease })
}

/** The part of `Buffer` that is needed, because browsers load this file too. */
interface EncodedText {
  toString(encoding: 'latin1', start?: number, end?: number): string
}
