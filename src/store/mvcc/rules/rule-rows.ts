import {
  type ByteString,
  fromByteString,
  orderedNumber,
  readOrderedNumber,
  toByteString,
} from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { quotePrefix } from '../../../domain/rules/quote-prefix.js'
import { PrefixRule } from '../../../wire/index.js'
import { type CorruptionSink, corruptionIn, type EngineView } from '../../engine/engine.js'
import { readTable } from '../rows/row-reader.js'
import { metaRow, rowFormats, rulePrefix, settingsRevisionPrefix } from '../rows/rows.js'
import type { TableSizes } from '../rows/table-census.js'
import type { Stage } from '../writes/stage.js'
import type { Rule } from './rule.js'
import { digestOfSchema } from './settings.js'

type Rows = CorruptionSink & Pick<EngineView, 'get'>

export interface StoredRules {
  readonly rules: readonly Rule[]
  /** Whether the rows have the format with rules. It stays after the last rule is removed. */
  readonly hasHadRules: boolean
}

/** @throws MetastoreError `data-corrupt` */
export async function readStoredRules(view: EngineView): Promise<StoredRules> {
  const rules = await readTable(view, rulePrefix, ({ value }) => decodeRule(value))
  for (const { prefix, schema } of rules) if (schema !== undefined) changedRevisionOf(view, prefix)
  return { rules, hasHadRules: hasHadRules(view) }
}

function hasHadRules(rows: Rows): boolean {
  return (rows.get(metaRow)?.[0] ?? 0) >= rowFormats.withRules
}

/**
 * Stages the rules of a prefix, or their removal if it has neither a schema nor a quota. Returns
 * what a restart would read.
 */
export function stageRule(stage: Stage, rule: PrefixRule): Rule | undefined {
  const prefix = toByteString(rule.prefix)
  if (rule.schema === undefined) stage.delete(settingsRevisionPrefix + prefix)
  else stageChangedRevision(stage, prefix, rule.changedRevision)
  if (rule.schema === undefined && rule.quota === undefined) {
    stage.delete(rulePrefix + prefix)
    return undefined
  }
  const row = PrefixRule.encode({ ...rule, changedRevision: 0 })
  stage.set(rulePrefix + prefix, row)
  return decodeRule(row)
}

/** It has a row of its own, so that a write does not store the schema again. */
export function stageChangedRevision(stage: Stage, prefix: ByteString, revision: number): void {
  stage.set(settingsRevisionPrefix + prefix, fromByteString(orderedNumber(revision)))
}

/**
 * See `PrefixRule.changed_revision`. The prefix must have a schema.
 * @throws MetastoreError `data-corrupt`
 */
export function changedRevisionOf(rows: Rows, prefix: ByteString): number {
  const row = rows.get(settingsRevisionPrefix + prefix)
  if (row !== undefined) return readOrderedNumber(toByteString(row), 0)
  const message = `the schema of ${quotePrefix(prefix)} has lost the row with its revision`
  throw corruptionIn(rows, new MetastoreError('data-corrupt', message))
}

/** The inverse of {@link stageRule}. @throws MetastoreError `data-corrupt` */
export function savedRule(rows: Rows, { prefix, schema, quota }: Rule): PrefixRule {
  const changedRevision = schema === undefined ? 0 : changedRevisionOf(rows, prefix)
  return { prefix: fromByteString(prefix), schema, quota, changedRevision }
}

export function ruleTableSizes(rules: readonly Rule[]): TableSizes {
  const schemas = rules.filter(({ schema }) => schema !== undefined)
  return { [rulePrefix]: rules.length, [settingsRevisionPrefix]: schemas.length }
}

function decodeRule(row: Buffer): Rule {
  const { prefix, schema, quota } = PrefixRule.decode(row)
  const schemaDigest = schema === undefined ? '' : digestOfSchema(schema)
  return { prefix: toByteString(prefix), schema, schemaDigest, quota }
}
