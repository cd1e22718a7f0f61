// Checks the settings under prefixes against their schemas, within the server's limits of size and time.

import type { ByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { type RangeStore, readPrefix } from '../../../client/stored-entries.js'
import { belongsToClient } from '../../../domain/keys/client-keys.js'
import { quotePrefix } from '../../../domain/rules/quote-prefix.js'
import { maxSchemaBytes, ruleLimits } from '../../../domain/rules/rule-limits.js'
import type { SchemaBundle } from '../../../domain/rules/schema-bundle.js'
import { problemLines } from '../../../schema/schema-check.js'
import type { CheckedEntry } from '../../../schema/settings-tree.js'
import { workerChecker } from '../../../schema/worker-checker.js'
import { heapBytes } from '../../../system/heap.js'
import type { Change, ImportFile, StoredEntry } from '../../../transfer/index.js'
import { formatSize } from '../../output/printing.js'

export interface PlannedWrite {
  readonly changes: readonly Change[]
  readonly deletedPrefix?: ByteString
  /** The source of the changes, whose lines the problems name. */
  readonly file?: ImportFile
}

/**
 * Returns the first prefix that does not match its schema, with one line per violation.
 * @param write Without it, the settings are checked as they are stored.
 * @throws MetastoreError `schema-check-failed`
 */
export async function checkPrefixes(
  store: RangeStore,
  prefixes: readonly ByteString[],
  schemaOf: (prefix: ByteString) => SchemaBundle | Promise<SchemaBundle>,
  write?: PlannedWrite,
): Promise<{ prefix: ByteString; problems: string[] } | undefined> {
  const checker = workerChecker({ totalBytes: maxSchemaBytes, maxHeapBytes: heapBytes() })
  try {
    for (const prefix of prefixes) {
      const schema = await schemaOf(prefix)
      const settings = await settingsAfter(store, prefix, write ?? { changes: [] })
      const written = write?.changes.map(({ key }) => key)
      // Each schema is used once, so its prefix identifies it.
      const verdict = await checker.check({
        prefix,
        schema,
        schemaDigest: prefix,
        settings,
        written,
      })
      if (verdict.count === 0) continue
      // Only a write needs to tell its own keys from stored ones. Without a line, they get no label.
      const own = new Set(written)
      const labeled = settings.filter(({ key, line }) => line !== undefined || !own.has(key))
      return { prefix, problems: problemLines(verdict, write ? labeled : []) }
    }
    return undefined
  } finally {
    await checker.close()
  }
}

async function settingsAfter(
  store: RangeStore,
  prefix: ByteString,
  { changes, deletedPrefix, file }: PlannedWrite,
): Promise<CheckedEntry[]> {
  const lines = new Map(file?.entries.map(({ key, line }) => [key, line]))
  const settings: CheckedEntry[] = []
  let bytes = 0
  const add = (entry: Pick<StoredEntry, 'key' | 'value' | 'isLeased'>): void => {
    if (belongsToClient(entry)) return
    const { key, value } = entry
    settings.push({ key, value, line: lines.get(key) })
    bytes += key.length + value.length
    if (settings.length > ruleLimits.settings || bytes > ruleLimits.settingsBytes)
      throw tooLarge(prefix, changes.length > 0 ? 'would have' : 'has')
  }
  const pending = new Map(
    changes.filter(({ key }) => key.startsWith(prefix)).map((change) => [change.key, change]),
  )
  const apply = ({ key, after }: Change): void => {
    pending.delete(key)
    if (after !== undefined) add({ key, value: after, isLeased: false })
  }
  for await (const { entries } of readPrefix(store, prefix)) {
    for (const entry of entries) {
      const change = pending.get(entry.key)
      if (change !== undefined) apply(change)
      else if (deletedPrefix === undefined || !entry.key.startsWith(deletedPrefix)) add(entry)
    }
  }
  for (const change of pending.values()) apply(change)
  return settings
}

function tooLarge(prefix: ByteString, verb: string): MetastoreError {
  const limits = `${ruleLimits.settings} settings or ${formatSize(ruleLimits.settingsBytes)}`
  return new MetastoreError(
    'schema-check-failed',
    `cannot check ${quotePrefix(prefix)} against its schema: it ${verb} more than ${limits}; use schemas for smaller prefixes`,
  )
}
