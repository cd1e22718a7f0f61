import type { ByteString } from '../../../base/encoding/bytes.js'
import { ruleLimits } from '../../../domain/rules/rule-limits.js'
import {
  type CommandHeader,
  type PrefixQuota,
  type PrefixSchema,
  QuotaMargin,
} from '../../../wire/index.js'

/** Immutable. A change of the schema or the quota replaces it. */
export interface Rule {
  readonly prefix: ByteString
  readonly schema: PrefixSchema | undefined
  /** See `digestOfSchema`. Empty without a schema. */
  readonly schemaDigest: string
  readonly quota: PrefixQuota | undefined
}

/** An applied entry that set a schema, or lost a race with a write. */
export interface SchemaAttempt {
  readonly prefix: ByteString
  readonly isConflict: boolean
  /** See `ChangeRule.hold_ms`. */
  readonly holdMs: number
}

/** Whether 0.11.0 would enforce one of the rules differently. */
export function hasExpandingSchema(rules: readonly Partial<Pick<Rule, 'schema'>>[]): boolean {
  return rules.some(({ schema }) => schema?.expands)
}

/** Returns 0 if the rule does not limit bytes. */
export function byteLimitOf(rule: Rule | undefined): number {
  return rule?.quota?.bytes ?? 0
}

/**
 * The use up to which a byte quota admits a write. Rollouts get only half of the margin, so that
 * failing instances cannot use up the room for the undo that would repair them.
 */
export function ceilingOf(rule: Rule, margin: CommandHeader['quotaMargin']): number {
  const limit = byteLimitOf(rule)
  const { marginPercent, minMarginBytes } = ruleLimits
  const bytes = Math.max(Math.floor((limit * marginPercent) / 100), minMarginBytes)
  if (margin === QuotaMargin.UNDO) return limit + bytes
  return margin === QuotaMargin.ROLLOUT ? limit + Math.floor(bytes / 2) : limit
}
