import { createHash, getCiphers } from 'node:crypto'
import { lazy } from '../../../base/async/lazy.js'
import { type FileSystem, readingFile } from '../../../base/disk/file-system.js'
import { decodeText } from '../../../base/encoding/text-decoding.js'
import { MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { type Clock, pause, systemClock } from '../../../base/time/clock.js'

export const algorithm = 'chacha20-poly1305'
const maxKeyFileBytes = 64 * 1024
const maxKeys = 32
/** How long `cp` or `scp` may take to fill a file that it has truncated. */
const overwriteMs = 1000
const secretPattern = /AGE-SECRET-KEY-/i

/** The package is an ES module, which Jest cannot load by default. */
export const loadAge = lazy(() =>
  import('age-encryption').catch((error: unknown) => {
    throw keyError(`cannot load age-encryption, which encrypted backups need: ${messageOf(error)}`)
  }),
)

/** The keys of an age identity file. The first encrypts, and any decrypts. */
export interface BackupKeys {
  /** Names the file in messages. */
  readonly origin: string
  /** The public keys. Anyone who knows one can forge a backup, so print {@link ids} instead. */
  readonly recipients: readonly string[]
  /** The first 16 hexadecimal digits of each recipient's SHA-256. */
  readonly ids: readonly string[]
  /** Returns the file key, or undefined if the header is not for that key. Rejects if it is invalid. */
  unwrap(index: number, header: Uint8Array): Promise<Uint8Array | undefined>
}

export function keyError(message: string): MetastoreError {
  return new MetastoreError('backup-key', message)
}

/** Returns the text of a new identity file. */
export async function generateBackupKey(): Promise<string> {
  const age = await loadAge()
  const identity = await age.generateX25519Identity()
  const id = idOf(await age.identityToRecipient(identity))
  return `# metastore backup key ${id}. Backups cannot be read without it.\n${identity}\n`
}

/** @throws MetastoreError `backup-key`, which quotes nothing from the file */
export async function parseBackupKeys(
  contents: string | Uint8Array,
  origin: string,
): Promise<BackupKeys> {
  const invalid = (problem: string) => keyError(`invalid backup key file ${origin}: ${problem}`)
  const lines = decodeKeyFile(Buffer.from(contents), invalid).split('\n')
  if (!getCiphers().includes(algorithm)) {
    throw keyError(`encrypted backups need the cipher ${algorithm}, which this runtime lacks`)
  }
  const age = await loadAge()
  const found = new Map<string, string>()
  for (const [index, written] of lines.entries()) {
    const line = written.replace(/#.*/, '').trim()
    if (line === '') continue
    // The package's errors quote their input.
    const recipient = /^AGE-SECRET-KEY-(?:PQ-)?1[\dA-Z]{58}$/.test(line)
      ? await age.identityToRecipient(line).catch(() => undefined)
      : undefined
    if (recipient === undefined) throw invalid(`line ${index + 1} ${describeLine(line)}`)
    found.set(recipient, line)
    if (found.size > maxKeys) throw invalid(`it exceeds the limit of ${maxKeys} keys`)
  }
  if (found.size === 0) throw invalid('it has no line that starts with AGE-SECRET-KEY-1')
  const recipients = [...found.keys()]
  const unmatched = new Error()
  const decrypters = [...found.values()].map((identity) => {
    const decrypter = new age.Decrypter()
    decrypter.addIdentity(identity)
    // The package's errors have no codes, but it tries identities in order.
    decrypter.addIdentity({ unwrapFileKey: () => Promise.reject(unmatched) })
    return decrypter
  })
  const unwrap: BackupKeys['unwrap'] = async (index, header) =>
    decrypters[index]?.decryptHeader(header).catch((error: unknown) => {
      if (error !== unmatched) throw error
      return undefined
    })
  return { origin, recipients, ids: recipients.map(idOf), unwrap }
}

/** Returns the same keys, with the one that has `id` first. */
export function withFirstKey(keys: BackupKeys, id: string): BackupKeys {
  const first = keys.ids.indexOf(id)
  if (first <= 0) return keys
  const order = [first, ...[...keys.ids.keys()].filter((index) => index !== first)]
  return {
    origin: keys.origin,
    recipients: order.flatMap((index) => keys.recipients[index] ?? []),
    ids: order.flatMap((index) => keys.ids[index] ?? []),
    unwrap: (index, header) => keys.unwrap(order[index] ?? -1, header),
  }
}

/** Returns a function that reads the file, and returns the same object until the file changes. */
export function keyFileReader(
  files: Pick<FileSystem, 'open'>,
  path: string,
  clock: Clock = systemClock,
): () => Promise<BackupKeys> {
  const read = (): Promise<Buffer> =>
    readingFile(files, path, (file) => file.read(maxKeyFileBytes + 1, 0)).catch(
      (error: unknown) => {
        throw keyError(`cannot read the backup key file ${path}: ${messageOf(error)}`)
      },
    )
  let last: { bytes: Buffer; keys: Promise<BackupKeys> } | undefined
  return async () => {
    if (secretPattern.test(path)) {
      throw keyError('--backup-key-file takes the path of a file, not the key itself')
    }
    let bytes = await read()
    if (bytes.length === 0 && last !== undefined) {
      await pause(clock, overwriteMs, undefined)
      bytes = await read()
    }
    if (!last?.bytes.equals(bytes)) last = { bytes, keys: parseBackupKeys(bytes, path) }
    return last.keys.catch((error: unknown) => {
      last = undefined
      throw error
    })
  }
}

/** @throws MetastoreError `backup-key` */
export function readBackupKeys(files: Pick<FileSystem, 'open'>, path: string): Promise<BackupKeys> {
  return keyFileReader(files, path)()
}

const isProtected = 'is encrypted, as with a passphrase; decrypt the file with `age -d` first'

function decodeKeyFile(bytes: Buffer, invalid: (problem: string) => Error): string {
  if (bytes.length > maxKeyFileBytes) {
    throw invalid(`it exceeds the limit of ${maxKeyFileBytes} bytes`)
  }
  if (bytes.indexOf('age-encryption.org/') === 0) throw invalid(`it ${isProtected}`)
  try {
    return decodeText(bytes)
  } catch (error) {
    throw invalid(messageOf(error))
  }
}

function describeLine(line: string): string {
  if (line.includes('BEGIN AGE ENCRYPTED FILE')) return isProtected
  if (/^(?:public key: *)?age1/i.test(line)) {
    return 'is a recipient (a public key); use the identity, which starts with AGE-SECRET-KEY-1'
  }
  if (/^(?:-----BEGIN |ssh-|ecdsa-)/.test(line)) {
    return 'starts an SSH or PEM key, which is not supported; create a key with age-keygen'
  }
  if (line.startsWith('AGE-PLUGIN-')) return 'needs an age plugin, which is not supported'
  return secretPattern.test(line)
    ? 'has a mistyped or incomplete key; put each key alone on its line, in upper case'
    : 'is neither a comment nor a key that starts with AGE-SECRET-KEY-1'
}

function idOf(recipient: string): string {
  return createHash('sha256').update(recipient).digest('hex').slice(0, 16)
}
