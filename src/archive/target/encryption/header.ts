// The start of an age file (https://c2sp.org/age): the header, and the nonce of the payload.

import { hkdfSync, randomBytes } from 'node:crypto'
import type { MetastoreError } from '../../../base/errors/errors.js'
import { damaged } from '../target-errors.js'
import { type BackupKeys, keyError, loadAge } from './keys.js'

export const magic = Buffer.from('age-encryption.org/v1\n')
/** Includes the nonce. Enough for 160 X25519 recipients. */
export const maxHeaderBytes = 16 * 1024
const nonceBytes = 16
/** `\n--- `, the MAC in Base64, and `\n`. */
const macLineBytes = 49
/** Names the key, because a damaged X25519 stanza looks like another key's. age ignores it. */
const idStanza = 'metastore-key'
const idPattern = new RegExp(`\\n-> ${idStanza} ([\\da-f]{16})\\n`)

export interface Header {
  /** Everything before the first chunk. */
  readonly bytes: Buffer
  readonly payloadKey: Buffer
  /** The position in the key file of the key that opens it. */
  readonly keyIndex: number
}

/** Saves a key agreement for each range of one object. */
const lastOpened = new WeakMap<BackupKeys, Header>()

export function isCiphertext(start: Uint8Array): boolean {
  return magic.equals(start.subarray(0, magic.length))
}

export function missingKey(label: string): MetastoreError {
  return keyError(
    `${label} is encrypted; give its key with --backup-key-file (init puts it in admin/backup.key)`,
  )
}

export function wrongKey(label: string, keys: BackupKeys, id: string | undefined): MetastoreError {
  const needed = id === undefined ? 'a key' : `a key (ID ${id})`
  return keyError(
    `${label} is encrypted with ${needed} that is not in ${keys.origin}; add that key`,
  )
}

/** The ID of the key that a header names. Needs no key, and so proves nothing. */
export function keyIdOf(start: Buffer): string | undefined {
  const end = Math.min(start.length, nonceOffset(start))
  return isCiphertext(start) ? idPattern.exec(start.toString('latin1', 0, end))?.[1] : undefined
}

export async function createHeader(keys: BackupKeys): Promise<Header> {
  const age = await loadAge()
  const nonce = randomBytes(nonceBytes)
  let payloadKey: Buffer = Buffer.alloc(0)
  const encrypter = new age.Encrypter()
  encrypter.addRecipient(keys.recipients[0] as string)
  // age-encryption 0.4 takes this for a post-quantum recipient, and rejects it beside an X25519 key.
  encrypter.addRecipient({
    wrapFileKey(fileKey) {
      payloadKey = derivePayloadKey(fileKey, nonce)
      return [new age.Stanza([idStanza, keys.ids[0] as string], new Uint8Array())]
    },
  })
  const empty = Buffer.from(await encrypter.encrypt(new Uint8Array()))
  const bytes = Buffer.concat([empty.subarray(0, nonceOffset(empty)), nonce])
  return { bytes, payloadKey, keyIndex: 0 }
}

/**
 * `start` is the whole file, or at least {@link maxHeaderBytes} of it.
 * @throws MetastoreError `backup-key` or `data-corrupt`
 */
export async function openHeader(start: Buffer, keys: BackupKeys, label: string): Promise<Header> {
  if (!isCiphertext(start)) throw damaged(label, 'it is not encrypted, unlike its archive')
  const end = nonceOffset(start)
  if (end + nonceBytes > Math.min(start.length, maxHeaderBytes)) {
    throw damaged(label, `its age header is truncated, or exceeds ${maxHeaderBytes} bytes`)
  }
  const bytes = Buffer.from(start.subarray(0, end + nonceBytes))
  const last = lastOpened.get(keys)
  if (last?.bytes.equals(bytes)) return last
  const id = keyIdOf(bytes)
  const named = keys.ids.indexOf(id ?? '')
  for (const keyIndex of named < 0 ? keys.ids.keys() : [named]) {
    const fileKey = await keys.unwrap(keyIndex, bytes.subarray(0, end)).catch(() => {
      throw damaged(label, 'invalid age header')
    })
    if (fileKey === undefined) continue
    const header = { bytes, payloadKey: derivePayloadKey(fileKey, bytes.subarray(end)), keyIndex }
    lastOpened.set(keys, header)
    return header
  }
  throw named < 0 ? wrongKey(label, keys, id) : damaged(label, 'invalid age header')
}

function nonceOffset(start: Buffer): number {
  const at = start.indexOf('\n--- ')
  return at < 0 ? Number.POSITIVE_INFINITY : at + macLineBytes
}

function derivePayloadKey(fileKey: Uint8Array, nonce: Uint8Array): Buffer {
  return Buffer.from(hkdfSync('sha256', fileKey, nonce, 'payload', 32))
}
