import { rangeOf, toByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { type RemoteStore, readPages } from '../../../client/index.js'
import { belongsToClient } from '../../../domain/keys/client-keys.js'
import { ruleLimits } from '../../../domain/rules/rule-limits.js'
import type { SchemaBundle, StoredSetting } from '../../../domain/rules/schema-checker.js'
import { inlineChecker } from '../../../schema/index.js'
import { formatSize } from '../../output/printing.js'

/**
 * Checks the settings under a prefix as the server would before it stores the schema.
 * @throws MetastoreError `schema-violation`, `schema-check-failed`
 */
export async function checkStoredSettings(
  store: RemoteStore,
  prefix: string,
  schema: SchemaBundle,
): Promise<void> {
  const { violations, count } = await inlineChecker().check({
    prefix: toByteString(Buffer.from(prefix)),
    schema,
    // The checker is used once, so it has no other schema to tell this one from.
    schemaDigest: '',
    settings: await readSettings(store, prefix),
  })
  if (count === 0) return
  const lines = [
    `the stored settings do not match the schema of ${quote(prefix)}:`,
    ...violations.map(({ message }) => message),
    ...(count > violations.length ? [`and ${count - violations.length} more`] : []),
  ]
  throw new MetastoreError('schema-violation', lines.join('\n  '))
}

async function readSettings(store: RemoteStore, prefix: string): Promise<StoredSetting[]> {
  const settings: StoredSetting[] = []
  let bytes = 0
  for await (const { kvs } of readPages((request) => store.range(request), rangeOf(prefix), {})) {
    for (const { key, value, lease } of kvs) {
      const setting = { key: toByteString(key), value: toByteString(value) }
      if (belongsToClient({ ...setting, isLeased: lease !== 0n })) continue
      settings.push(setting)
      bytes += key.length + value.length
    }
    if (settings.length > ruleLimits.settings || bytes > ruleLimits.settingsBytes) {
      const limits = `${ruleLimits.settings} settings or ${formatSize(ruleLimits.settingsBytes)}`
      throw new MetastoreError(
        'schema-check-failed',
        `cannot check ${quote(prefix)} against its schema: it has more than ${limits}; use schemas for smaller prefixes`,
      )
    }
  }
  return settings
}
