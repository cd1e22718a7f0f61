import type { SchemaCheck } from '../../domain/rules/schema-checker.js'
import { planWrite, readSettings, requireCheckable, type WritePlan } from '../mvcc/index.js'
import type { Steps } from '../mvcc/steps.js'
import { writesOnlyClientKeys } from './written-keys.js'

/** What a write does to settings. With `client-keys`, it could change only leased or bookkeeping keys. */
export type Effect = 'edits' | 'no-edits-yet' | 'client-keys'

/** @throws MetastoreError the errors of {@link planWrite} */
export function* effectOf(
  ...[reader, readable, write]: Parameters<typeof planWrite>
): Steps<Effect> {
  if (yield* writesOnlyClientKeys(reader, readable, write.command)) return 'client-keys'
  const plan = yield* planWrite(reader, readable, write)
  return plan.schemas.length > 0 ? 'edits' : 'no-edits-yet'
}

export interface PlannedChecks {
  readonly plan: WritePlan
  /** The settings of each edited prefix, as the write would leave them. */
  readonly checks: readonly SchemaCheck[]
}

/**
 * Plans a write and reads the settings that it edits, both at one revision.
 * @throws MetastoreError `schema-check-failed`, and the errors of {@link planWrite}
 */
export function* planChecks(
  ...[reader, readable, write]: Parameters<typeof planWrite>
): Steps<PlannedChecks> {
  const plan = yield* planWrite(reader, readable, write)
  const checks: SchemaCheck[] = []
  for (const { rule, edits } of plan.schemas) {
    const { prefix, schema, schemaDigest } = rule
    if (schema === undefined) continue
    const stored = yield* readSettings(reader, readable, prefix)
    const settings = stored.filter(({ key }) => !edits.has(key))
    for (const [key, value] of edits) if (value !== undefined) settings.push({ key, value })
    const bytes = settings.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
    requireCheckable(prefix, settings.length, bytes)
    checks.push({ prefix, schema, schemaDigest, settings })
  }
  return { plan, checks }
}
