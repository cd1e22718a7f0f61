import { type ByteString, toByteString } from '../../../base/encoding/bytes.js'
import { ownerLimits } from '../../../domain/rules/owner-limits.js'
import { quotePrefix } from '../../../domain/rules/quote-prefix.js'
import { ruleLimits } from '../../../domain/rules/rule-limits.js'
import { schemaBytesOf } from '../../../domain/rules/schema-bytes.js'
import type { PrefixRule } from '../../../wire/index.js'
import type { Rule } from './rule.js'

const kibibyte = 1024
const mebibyte = 1024 * kibibyte

/** Returns the limit of the cluster that `rule` would exceed beside the other prefixes' rules. */
export function roomProblem(others: readonly Rule[], rule: PrefixRule): string | undefined {
  const { prefixes, allSchemasBytes } = ruleLimits
  if (others.length >= prefixes) {
    return `${prefixes} prefixes already have rules, which is the limit; remove one`
  }
  if (bytesOf([...others, rule]) <= allSchemasBytes) return undefined
  return `all schemas together would be larger than ${allSchemasBytes / mebibyte} MiB; remove or shorten one`
}

/**
 * Returns the limit that an owner's change would exceed. Only growth counts, because root may have
 * added more. The limits for all owners together leave room for root's rules.
 */
export function ownerRoomProblem(
  all: readonly Rule[],
  rule: PrefixRule,
  team: ByteString,
): string | undefined {
  const { rulesPerTeam, schemaBytesPerTeam, allRules, allSchemaBytes } = ownerLimits
  const prefix = toByteString(rule.prefix)
  const before = all.find((each) => each.prefix === prefix)
  const inTeam = all.filter((each) => each.prefix !== team && each.prefix.startsWith(team))
  if (before === undefined && inTeam.length >= rulesPerTeam) {
    return `owners can give rules to at most ${rulesPerTeam} prefixes inside ${quotePrefix(team)}; remove one, or ask root to add this one`
  }
  if (before === undefined && all.length >= allRules) {
    return 'the cluster has no room for more rules from owners; remove one, or ask root to add this one'
  }
  const growth = schemaBytesOf(rule.schema) - schemaBytesOf(before?.schema)
  if (growth <= 0) return undefined
  if (bytesOf(inTeam) + growth > schemaBytesPerTeam) {
    return `the schemas inside ${quotePrefix(team)} would be larger than ${schemaBytesPerTeam / kibibyte} KiB, the limit for owners; remove or shorten one, or ask root to set this one`
  }
  if (bytesOf(all) + growth <= allSchemaBytes) return undefined
  return 'the cluster has no room for more schemas from owners; remove or shorten one, or ask root to set this one'
}

function bytesOf(rules: readonly (Rule | PrefixRule)[]): number {
  return rules.reduce((sum, { schema }) => sum + schemaBytesOf(schema), 0)
}
