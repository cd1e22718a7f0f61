import { KeyValue } from '../../wire/index.js'

const keyTag = 10
const createRevisionTag = 16
const modRevisionTag = 24
const versionTag = 32
const valueTag = 42
const leaseTag = 48
/** A varint of this length is a positive safe integer. */
const maxNumberBytes = 7
/** Only a negative lease ID is longer. */
const maxLeaseBytes = 9

/**
 * Returns the same as {@link KeyValue.decode}, but copies a canonical encoding, which etcd and
 * metastore both write, instead of parsing it and encoding it again.
 * @throws MetastoreError `malformed-message`
 */
export function decodeSavedKeyValue(bytes: Buffer): KeyValue {
  // A view would keep the buffer that the file was read into alive.
  return isCanonical(bytes) ? KeyValue.fromEncoded(Buffer.from(bytes)) : KeyValue.decode(bytes)
}

/** Requires known fields in ascending order, none of them zero or empty, and minimal varints. */
function isCanonical(bytes: Buffer): boolean {
  let at = 0
  for (let previous = 0; at < bytes.length;) {
    const tag = bytes[at++] as number
    const isBytes = tag === keyTag || tag === valueTag
    const isNumber = tag === createRevisionTag || tag === modRevisionTag || tag === versionTag
    if (tag <= previous || !(isBytes || isNumber || tag === leaseTag)) return false
    previous = tag
    const end = Math.min(bytes.length, at + (tag === leaseTag ? maxLeaseBytes : maxNumberBytes))
    let length = 0
    let byte = 128
    for (let factor = 1; byte >= 128 && at < end; factor *= 128) {
      byte = bytes[at++] as number
      if (isBytes) length += (byte & 127) * factor
    }
    if (byte === 0 || byte >= 128) return false
    at += length
  }
  return at === bytes.length
}
