// Checks a write against the server's schemas before it is sent: for a dry run, and so that an
// import can name the lines at fault.

import { fromByteString, toByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { getSchema, listRules, type RemoteStore } from '../../../client/index.js'
import { readPrefix } from '../../../client/stored-entries.js'
import { belongsToClient } from '../../../domain/keys/client-keys.js'
import type { CheckedEntry } from '../../../schema/settings-tree.js'
import type { ByteString, Change, ImportFile } from '../../../transfer/index.js'

interface PlannedWrite {
  /** A key keeps the lease of its `before`. */
  readonly changes: readonly Change[]
  readonly deletedPrefix?: ByteString
  /** The source of the changes, whose lines the problems name. */
  readonly file?: ImportFile
}

interface Mismatch {
  /** Such as `the schema of "shop/"`. */
  readonly name: string
  readonly problems: readonly string[]
}

/** A caller sees only the schemas of prefixes that it may read. The server checks the others. */
export async function schemaPrefixes(store: RemoteStore): Promise<ByteString[]> {
  const rules = await listRules(store)
  return rules.filter((rule) => rule.schemaBytes > 0).map((rule) => toByteString(rule.prefix))
}

/** @throws MetastoreError `schema-violation` if the server would reject the write */
export async function rejectMismatch(store: RemoteStore, write: PlannedWrite): Promise<void> {
  const mismatch = await findMismatch(store, write)
  if (mismatch === undefined) return
  const lines = [`the settings would not match ${mismatch.name}:`, ...mismatch.problems]
  throw new MetastoreError('schema-violation', lines.join('\n  '))
}

export async function findMismatch(
  store: RemoteStore,
  write: PlannedWrite,
): Promise<Mismatch | undefined> {
  if (write.changes.length === 0 && write.deletedPrefix === undefined) return undefined
  const prefixes = (await schemaPrefixes(store)).filter((prefix) => touches(write, prefix))
  if (prefixes.length === 0) return undefined
  // `put` and `del` start faster without these.
  const { problemLines } = await import('../../../schema/schema-check.js')
  const checker = (await import('../../../schema/worker-checker.js')).workerChecker()
  try {
    for (const prefix of prefixes) {
      const schema = await getSchema(store, fromByteString(prefix))
      const settings = await settingsAfter(store, prefix, write)
      // Each schema is used once, so its prefix identifies it.
      const verdict = await checker.check({ prefix, schema, schemaDigest: prefix, settings })
      if (verdict.count === 0) continue
      const name = `the schema of ${quote(fromByteString(prefix).toString())}`
      return { name, problems: problemLines(verdict, settings) }
    }
    return undefined
  } finally {
    await checker.close()
  }
}

function touches({ changes, deletedPrefix }: PlannedWrite, prefix: ByteString): boolean {
  if (changes.some(({ key }) => key.startsWith(prefix))) return true
  if (deletedPrefix === undefined) return false
  return deletedPrefix.startsWith(prefix) || prefix.startsWith(deletedPrefix)
}

async function settingsAfter(
  store: RemoteStore,
  prefix: ByteString,
  { changes, deletedPrefix, file }: PlannedWrite,
): Promise<CheckedEntry[]> {
  const entries = new Map<ByteString, CheckedEntry & { readonly isLeased: boolean }>()
  for await (const page of readPrefix(store, prefix)) {
    for (const entry of page.entries) {
      const isDeleted = deletedPrefix !== undefined && entry.key.startsWith(deletedPrefix)
      if (!isDeleted) entries.set(entry.key, entry)
    }
  }
  for (const { key, before, after } of changes.filter(({ key }) => key.startsWith(prefix))) {
    if (after === undefined) entries.delete(key)
    else entries.set(key, { key, value: after, isLeased: before?.isLeased ?? false })
  }
  const lines = new Map(file?.entries.map(({ key, line }) => [key, line]))
  return [...entries.values()]
    .filter((entry) => !belongsToClient(entry))
    .map(({ key, value }) => ({ key, value, line: lines.get(key) }))
}
