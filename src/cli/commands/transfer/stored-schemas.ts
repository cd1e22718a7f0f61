// Checks an import against the server's schemas before it writes, to name the lines at fault.

import { toByteString } from '../../../base/encoding/bytes.js'
import { getSchema, listRules, type RemoteStore } from '../../../client/index.js'
import { readPrefix } from '../../../client/stored-entries.js'
import { belongsToClient } from '../../../domain/keys/client-keys.js'
import { type CheckedEntry, problemLines } from '../../../schema/schema-check.js'
import { workerChecker } from '../../../schema/worker-checker.js'
import type { ByteString, Change, ImportFile, ImportPlan } from '../../../transfer/index.js'

interface Mismatch {
  readonly prefix: ByteString
  readonly problems: readonly string[]
}

/** A caller sees only the schemas of prefixes that it may read. The server checks the others. */
export async function findMismatch(
  store: RemoteStore,
  file: ImportFile,
  plan: ImportPlan,
): Promise<Mismatch | undefined> {
  if (plan.changes.length === 0) return undefined
  const checker = workerChecker()
  try {
    for (const rule of await listRules(store)) {
      if (rule.schemaBytes === 0) continue
      const prefix = toByteString(rule.prefix)
      const changes = plan.changes.filter(({ key }) => key.startsWith(prefix))
      if (changes.length === 0) continue
      const schema = await getSchema(store, rule.prefix)
      const settings = await settingsAfter(store, prefix, changes, file)
      // Each schema is used once, so its prefix identifies it.
      const verdict = await checker.check({ prefix, schema, schemaDigest: prefix, settings })
      if (verdict.count > 0) return { prefix, problems: problemLines(verdict, settings) }
    }
    return undefined
  } finally {
    await checker.close()
  }
}

async function settingsAfter(
  store: RemoteStore,
  prefix: ByteString,
  changes: readonly Change[],
  file: ImportFile,
): Promise<CheckedEntry[]> {
  const entries = new Map<ByteString, CheckedEntry & { readonly isLeased: boolean }>()
  for await (const page of readPrefix(store, prefix)) {
    for (const entry of page.entries) entries.set(entry.key, entry)
  }
  for (const { key, before, after } of changes) {
    if (after === undefined) entries.delete(key)
    else entries.set(key, { key, value: after, isLeased: before?.isLeased ?? false })
  }
  const lines = new Map(file.entries.map(({ key, line }) => [key, line]))
  return [...entries.values()]
    .filter((entry) => !belongsToClient(entry))
    .map(({ key, value }) => ({ key, value, line: lines.get(key) }))
}
