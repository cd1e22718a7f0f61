import { hasCode } from '../../../base/errors/errors.js'
import { isOlder } from '../../../base/version.js'
import { quotePrefix } from '../../../domain/rules/quote-prefix.js'
import { type Command, type CommandHeader, QuotaMargin } from '../../../wire/index.js'
import type { CommandContext, CommandResult } from '../commands/command-spec.js'
import { Rejection } from '../rejection.js'
import { leasedSettingsVersion } from '../release.js'
import type { Steps } from '../steps.js'
import { requireTxnLimits } from '../writes/txn-limits.js'
import { countQuotaBytes } from './quota-bytes.js'
import { byteLimitOf, ceilingOf, type Rule } from './rule.js'
import { changedRevisionOf, stageChangedRevision } from './rule-rows.js'
import type { RuleTable } from './rule-table.js'
import { planWrite, type WritePlan } from './write-plan.js'

interface RuledWrite {
  readonly table: RuleTable
  readonly command: Command
  /** The result of `touchedBy`. */
  readonly rules: readonly Rule[]
}

/** Whether apply enforces any part of the rule. Only the proposer limits the write rate. */
export function bindsApply(rule: Rule): boolean {
  return rule.schema !== undefined || byteLimitOf(rule) > 0
}

/**
 * Checks a write against the rules that it touches, runs it, and records its effect on them.
 * @throws Rejection `prefix-quota-exceeded`, `schema-conflict`, and those of `planWrite` and `run`
 */
export function* applyUnderRules(
  context: CommandContext,
  { table, command, rules }: RuledWrite,
  run: Steps<CommandResult>,
): Steps<CommandResult> {
  const { write, readable, stage } = context
  const { header } = command
  let plan: WritePlan | undefined
  let isConflict = false
  try {
    yield* requireTxnLimits(write, readable, command)
    plan = yield* planWrite(write, readable, { command, rules })
    // This precedes the store's own quota, so that a write over its prefix's cannot raise NOSPACE.
    if (header?.bypassesPrefixQuotas !== true) {
      for (const rule of rules) yield* requireRoom(context, table, rule, plan, header?.quotaMargin)
    }
    requireApproval(context, command, plan)
    const result = yield* run
    if (write.eventCount > 0) {
      for (const { rule } of plan.schemas) stageChangedRevision(stage, rule.prefix, write.revision)
      for (const [prefix, bytes] of plan.growth) table.grown(prefix, bytes)
    }
    return result
  } catch (error) {
    isConflict = hasCode(error, 'schema-conflict')
    throw error
  } finally {
    if (header?.approval !== undefined) {
      const prefixes = plan?.schemas.map(({ rule }) => rule.prefix) ?? []
      table.attempted({ memberId: header.approval.memberId, prefixes, isConflict })
    }
  }
}

/** A cached upper bound can only accept what an exact count would, so all members agree. */
function* requireRoom(
  { write, readable }: CommandContext,
  table: RuleTable,
  rule: Rule,
  { growth }: WritePlan,
  margin: CommandHeader['quotaMargin'],
): Steps<void> {
  const { prefix } = rule
  const limit = ceilingOf(rule, margin)
  const added = growth.get(prefix)
  if (added === undefined || table.mostBytes(prefix) + added <= limit) return
  const used = table.knownBytes(prefix) ?? (yield* countQuotaBytes(write, readable, prefix))
  table.counted(prefix, used)
  if (used + added <= limit) return
  const excess = margin ? 'exceeded, even with its margin for undo and rollouts' : 'exceeded'
  // A compaction would remove the versions that an undo restores.
  const alternative =
    margin === QuotaMargin.UNDO
      ? '; do not compact first, because that removes the history to restore'
      : ', or root can delete keys and compact (metastore compact now), which removes the history of every prefix, so undo or roll back first'
  // The writer may lack read access, so the message has no sizes.
  throw new Rejection(
    'prefix-quota-exceeded',
    `the quota of ${quotePrefix(prefix)} is ${excess}: the write does not fit beside its values and history (metastore quota list); root or the owner of a wider prefix can raise the quota (metastore quota set PREFIX --bytes SIZE)${alternative}`,
  )
}

/** The proposer must have validated these edits, under these schemas, on top of these settings. */
function requireApproval(context: CommandContext, { header }: Command, plan: WritePlan): void {
  const { stage, requiredVersion } = context
  // The proposer lagged. It looks again, and names the key.
  if (plan.leasedSetting !== undefined && !isOlder(requiredVersion, leasedSettingsVersion)) {
    throw new Rejection('schema-conflict')
  }
  if (plan.schemas.length === 0) return
  const approval = header?.approval
  const holds =
    approval?.digest.equals(plan.digest) &&
    plan.schemas.every(({ rule }) => changedRevisionOf(stage, rule.prefix) <= approval.revision)
  if (!holds) throw new Rejection('schema-conflict')
}
