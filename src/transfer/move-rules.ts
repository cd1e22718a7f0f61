// Finds the schemas and quotas that a move would leave on the old name.

import { CopyError } from './copy-error.js'
import type { PairContents } from './copy-reading.js'
import type { ByteString } from './stored-entry.js'
import type { StoredRule } from './transfer-store.js'
import { quoteKey } from './utf8.js'

export interface LeftRule {
  readonly rule: StoredRule
  readonly newPrefix: ByteString
  /** What the new name already has, and keeps. */
  readonly existing: StoredRule | undefined
}

export class RulesLeftError extends CopyError {
  readonly rules: readonly LeftRule[]

  constructor(rules: readonly LeftRule[]) {
    const names = rules.slice(0, 3).map(({ rule }) => nameOf(rule))
    const more = rules.length > names.length ? ` and ${rules.length - names.length} more` : ''
    super('rules-left', `${names.join(', ')}${more} would stay behind on the old name`)
    this.rules = rules
  }
}

/** A rule that still has settings after a partial move belongs where it is, so it only warns. */
export function rulesOfMove(
  rules: readonly StoredRule[],
  { source, destination, unselectedKeys }: PairContents,
  movedKeys: readonly ByteString[],
): { left: LeftRule[]; warnings: string[] } {
  const left: LeftRule[] = []
  const warnings: string[] = []
  for (const rule of rules.filter(({ prefix }) => prefix.startsWith(source))) {
    const covers = (key: ByteString) => key.startsWith(rule.prefix)
    if (unselectedKeys.length > 0 && !movedKeys.some(covers)) continue
    const newPrefix = destination + rule.prefix.slice(source.length)
    const existing = rules.find(({ prefix }) => prefix === newPrefix)
    if (!unselectedKeys.some(covers)) left.push({ rule, newPrefix, existing })
    else if ((rule.hasSchema && !existing?.hasSchema) || (rule.quota && !existing?.quota))
      warnings.push(`the moved keys leave ${nameOf(rule)}`)
  }
  return { left, warnings }
}

/** The rules of the new name, each with the place that it would have on the old one. */
export function rulesOfUndo(
  rules: readonly StoredRule[],
  { source, destination }: PairContents,
): LeftRule[] {
  return rules
    .filter(({ prefix }) => prefix.startsWith(destination))
    .map((rule) => {
      const newPrefix = source + rule.prefix.slice(destination.length)
      return { rule, newPrefix, existing: rules.find(({ prefix }) => prefix === newPrefix) }
    })
}

function nameOf({ prefix, hasSchema, quota }: StoredRule): string {
  const kinds = hasSchema && quota ? 'schema and quota' : hasSchema ? 'schema' : 'quota'
  return `the ${kinds} of ${quoteKey(prefix)}`
}
