// Adds what only the client knows to a server's error. The server's text stays at the start.

import { X509Certificate } from 'node:crypto'
import { prefixRange, toByteString } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import { errorCatalogue } from '../../base/errors/error-catalogue.js'
import { isUint8Array } from '../../base/runtime/realm.js'
import type { TxnRequest } from '../../wire/index.js'

/** The fields by which requests select keys. */
interface Selection extends Partial<Pick<TxnRequest, 'compare' | 'success' | 'failure'>> {
  readonly key?: unknown
  readonly rangeEnd?: unknown
}

const maxNamedKeys = 3

/** Appends the user and the request's keys to `permission denied`. Other messages are unchanged. */
export function withDenialContext(message: string, user: string | undefined, request = {}): string {
  if (!message.endsWith(errorCatalogue['permission-denied'].message)) return message
  const keys = [...new Set(keysOf(request))]
  const facts = [
    ...(user === undefined ? [] : [`user ${quote(user)}`]),
    ...keys.slice(0, maxNamedKeys),
    ...(keys.length > maxNamedKeys ? [`and ${keys.length - maxNamedKeys} more`] : []),
  ]
  return facts.length === 0 ? message : `${message} (${facts.join(', ')})`
}

function keysOf({ key, rangeEnd, compare = [], success = [], failure = [] }: Selection): string[] {
  if (isUint8Array(key)) {
    return [describeRange(Buffer.from(key), isUint8Array(rangeEnd) ? rangeEnd : undefined)]
  }
  const operations = [...success, ...failure].flatMap((each) => Object.values(each))
  return [...operations, ...compare].flatMap((each) => keysOf(each ?? {}))
}

function describeRange(key: Buffer, rangeEnd: Uint8Array | undefined): string {
  const start = quote(key.toString())
  if (!rangeEnd?.length) return `key ${start}`
  const end = Buffer.from(rangeEnd).toString()
  if (end === '\0') return key.toString() === '\0' ? 'all keys' : `keys from ${start}`
  const isPrefix = prefixRange(toByteString(key)).rangeEnd.equals(rangeEnd)
  return isPrefix ? `prefix ${start}` : `keys from ${start} to ${quote(end)}`
}

/** Whether the server rejected a request because it carried no credentials. */
export function lacksCredentials(message: string): boolean {
  return message.includes(errorCatalogue['user-name-empty'].message)
}

/** Returns the user that a client certificate names. */
export function commonNameOf(certificate: string | Buffer | undefined): string | undefined {
  if (!certificate) return undefined
  try {
    const { subject } = new X509Certificate(certificate).toLegacyObject()
    return [subject?.CN].flat().at(-1)
  } catch {
    // TLS accepts more forms of certificate, and the name only improves a message.
    return undefined
  }
}
