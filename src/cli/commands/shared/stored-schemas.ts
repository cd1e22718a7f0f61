// Checks a write against the server's schemas before it is sent: for a dry run, and so that an
// import can name the lines at fault.

import { fromByteString, toByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { getSchema, listRules, type RemoteStore } from '../../../client/index.js'
import { quotePrefix } from '../../../domain/rules/quote-prefix.js'
import type { ByteString } from '../../../transfer/index.js'
import type { PlannedWrite } from './prefix-check.js'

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
  // `put` and `del` start faster without it.
  const { checkPrefixes } = await import('./prefix-check.js')
  const schemaOf = (prefix: ByteString) => getSchema(store, fromByteString(prefix))
  const found = await checkPrefixes(store, prefixes, schemaOf, write)
  return found && { name: `the schema of ${quotePrefix(found.prefix)}`, problems: found.problems }
}

function touches({ changes, deletedPrefix }: PlannedWrite, prefix: ByteString): boolean {
  if (changes.some(({ key }) => key.startsWith(prefix))) return true
  if (deletedPrefix === undefined) return false
  return deletedPrefix.startsWith(prefix) || prefix.startsWith(deletedPrefix)
}
