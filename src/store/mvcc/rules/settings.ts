import {
  type ByteString,
  fromByteString,
  prefixRange,
  toByteString,
} from '../../../base/encoding/bytes.js'
import { FieldHash } from '../../../base/encoding/field-hash.js'
import { maxNamedSettings } from '../../../domain/problems/leased-settings.js'
import { quotePrefix } from '../../../domain/rules/quote-prefix.js'
import { ruleLimits } from '../../../domain/rules/rule-limits.js'
import type { StoredSetting } from '../../../domain/rules/schema-checker.js'
import type { KeyValue, PrefixSchema } from '../../../wire/index.js'
import { Comparison, isLeasedSetting, isOfClient } from '../reads/differences.js'
import {
  bytesPerTurn,
  type KeyReader,
  otherWork,
  readKey,
  readKeys,
  spanOf,
} from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import { Scratch } from '../reads/scratch.js'
import { Rejection } from '../rejection.js'
import type { Steps } from '../steps.js'

/**
 * Reads the settings under a prefix at `readable.revision`, in key order.
 * @throws Rejection `schema-check-failed` if they exceed `ruleLimits`
 */
export function* readSettings(
  reader: KeyReader,
  { revision }: Readable,
  prefix: ByteString,
): Steps<StoredSetting[]> {
  const scratch = new Scratch(reader)
  const take = { revision, limit: reader.keysPerTurn, maxBytes: bytesPerTurn, share: scratch }
  const { key, rangeEnd } = prefixRange(prefix)
  const settings: StoredSetting[] = []
  let bytes = 0
  for (let unread = spanOf(key, rangeEnd); ;) {
    const { keyValues, rest } = yield* readKeys(reader, unread, take)
    scratch.shrinkTo(0)
    const bytesBefore = bytes
    for (const keyValue of keyValues.keyValues) {
      if (isOfClient(keyValue)) continue
      const setting = { key: toByteString(keyValue.key), value: toByteString(keyValue.value) }
      settings.push(setting)
      bytes += setting.key.length + setting.value.length
      requireCheckable(prefix, settings.length, bytes)
    }
    reader.share?.take(bytes - bytesBefore)
    if (rest === undefined) return settings
    unread = rest
    yield* otherWork(reader)
  }
}

export type LeasedSetting = Pick<KeyValue, 'key' | 'modRevision'>

/** Finds the first leased keys under a prefix that are no coordination keys: one more than are named. */
export function* findLeasedSettings(
  reader: KeyReader,
  { revision }: Readable,
  prefix: ByteString,
): Steps<LeasedSetting[]> {
  const { index } = reader
  const found: LeasedSetting[] = []
  const comparison = new Comparison(reader, prefixRange(prefix))
  yield* comparison.walk((record) => {
    const version = index.versionAt(record, revision)
    if (version < 0 || (version === 0 && index.records.lease(record) === 0n)) return true
    const stored = comparison.read(record, version)
    if (stored !== undefined && isLeasedSetting(stored)) {
      found.push({ key: index.records.key(record), modRevision: stored.modRevision })
    }
    return found.length <= maxNamedSettings
  })
  return found
}

/** Beyond this, reading all settings costs little more. */
const maxChanges = 1000

interface ChangesSince {
  readonly prefix: ByteString
  readonly revision: number
  /** These are read even if they have not changed. */
  readonly keys: readonly ByteString[]
}

/**
 * Reads the keys under a prefix that differ between an earlier revision and `readable.revision`. A
 * key that is no setting has no value. Returns undefined if that revision is compacted, or if the
 * changes are large.
 */
export function* readSettingChanges(
  reader: KeyReader,
  { revision: now, compactedRevision }: Readable,
  { prefix, revision, keys }: ChangesSince,
): Steps<Map<ByteString, ByteString | undefined> | undefined> {
  if (revision < compactedRevision || revision > now) return undefined
  const changes = new Map<ByteString, ByteString | undefined>()
  let bytes = 0
  const isLarge = (): boolean => changes.size > maxChanges || bytes > bytesPerTurn
  const add = (key: ByteString, stored: KeyValue | undefined): void => {
    changes.set(key, stored && !isOfClient(stored) ? toByteString(stored.value) : undefined)
    bytes += key.length + (stored?.value.length ?? 0)
  }
  for (const key of keys) {
    add(key, readKey(reader, fromByteString(key), now))
    if (isLarge()) return undefined
  }
  const comparison = new Comparison(reader, prefixRange(prefix))
  yield* comparison.walk((record) => {
    const { before, after } = comparison.difference(record, revision, now) ?? {}
    const changed = after ?? before
    if (changed !== undefined) add(toByteString(changed.key), after)
    return !isLarge()
  })
  if (isLarge()) return undefined
  reader.share?.take(bytes)
  return changes
}

/**
 * Checks the number of settings under a prefix, and the size of their keys and values.
 * @throws Rejection `schema-check-failed` if they exceed `ruleLimits`
 */
export function requireCheckable(prefix: ByteString, count: number, bytes: number): void {
  const { settings, settingsBytes } = ruleLimits
  if (count <= settings && bytes <= settingsBytes) return
  const limit = count > settings ? settings : `${settingsBytes / 1024 / 1024} MiB of`
  throw new Rejection(
    'schema-check-failed',
    `cannot check ${quotePrefix(prefix)} against its schema: it would have more than ${limit} settings; use schemas for smaller prefixes`,
  )
}

/** For `ChangeRule.settings_digest`. */
export function digestOfSettings(settings: readonly StoredSetting[]): Buffer {
  const hash = new FieldHash()
  for (const { key, value } of settings) hash.add(key).add(value)
  return hash.digest()
}

/** A hexadecimal SHA-256 of the files' names and contents. */
export function digestOfSchema({ files, expands, exactFormats }: PrefixSchema): string {
  const hash = new FieldHash()
  for (const { name, json } of files) {
    hash.add(toByteString(Buffer.from(name))).add(toByteString(Buffer.from(json)))
  }
  return (
    hash.digest().toString('hex') + (expands ? '+expands' : '') + (exactFormats ? '+exact' : '')
  )
}
