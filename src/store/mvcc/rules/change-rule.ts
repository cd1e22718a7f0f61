import type { MetastoreError } from '../../../base/errors/errors.js'
import type { ChangeRule, ChangeRuleRequest } from '../../../wire/index.js'
import type { CommandContext, CommandResult } from '../commands/command-spec.js'
import { Rejection } from '../rejection.js'
import type { Steps } from '../steps.js'

/** Returns `invalid-rule` for a request that is malformed, whatever is stored. */
export function ruleRequestError(_request: ChangeRuleRequest): MetastoreError | undefined {
  // SKELETON(145, A)
  return undefined
}

/** @throws Rejection `invalid-rule`, `rule-not-found`, `schema-conflict`, `schema-check-failed` */
export function applyChangeRule(
  _context: CommandContext,
  _change: ChangeRule,
): Steps<CommandResult> {
  // SKELETON(145, A)
  throw new Rejection('unimplemented')
}
