// The commands that move a prefix together with its schemas and quotas.

import { fromByteString } from '../../../base/encoding/bytes.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { CopyPlan, StoredRule } from '../../../transfer/index.js'
import { emptyLevelProblem } from '../../../transfer/keys/prefix-rule.js'
import { printedCommand, scopeFlags } from '../../output/printed-command.js'
import type { Subcommand } from '../../parsing/subcommands.js'

/**
 * A schema with required settings fits neither an empty destination nor an emptied source, so the
 * keys are copied first. Each command runs only if the one before it succeeded.
 */
export function adviseMovingRules(
  { flags }: Subcommand<'cp' | 'mv'>,
  { source, destination, leftRules }: CopyPlan,
): string {
  if (leftRules.some(({ rule, newPrefix }) => rule.hasSchema && !newPrefix.endsWith('/'))) {
    return 'Only a prefix that ends with "/" can have a schema, so choose such a name.'
  }
  const line = lineWriter(flags)
  const options = [
    ...flags.only.map((name) => `--only=${name}`),
    ...flags.except.map((name) => `--except=${name}`),
    ...(flags.force ? ['--force'] : []),
    ...(flags.yes ? ['--yes'] : []),
  ]
  const additions = additionsOf(leftRules, line)
  const removals = leftRules.flatMap(({ rule }) => [
    ...(rule.hasSchema ? [line('schema remove', [rule.prefix])] : []),
    ...(rule.quota ? [line('quota remove', [rule.prefix])] : []),
  ])
  const copy = line('cp', [source, destination], options)
  const move = line('mv', [source, destination], options)
  const steps = [copy, ...additions, ...removals, move].join(' &&\n  ')
  return advise('move-with-rules', { steps })
}

/** Returns no lines if the old name has each rule of the new one. */
export function adviseUndoingRules(
  { flags }: Subcommand<'cp' | 'mv'>,
  { undoRules }: CopyPlan,
  revision: number,
): string[] {
  const line = lineWriter(flags)
  const additions = additionsOf(undoRules, line)
  if (additions.length === 0) return []
  const undo = line('undo', [String(revision)], flags.yes ? ['--yes'] : [])
  return advise('undo-move-with-rules', { steps: [undo, ...additions].join(' &&\n  ') }).split('\n')
}

type LineWriter = (name: string, operands: readonly string[], options?: readonly string[]) => string

function lineWriter(flags: Subcommand<'cp' | 'mv'>['flags']): LineWriter {
  const textOf = (prefix: string) => fromByteString(prefix).toString()
  const reason = flags.reason === undefined ? [] : [`--reason=${flags.reason}`]
  return (name, operands, options = []) =>
    printedCommand(name, operands.map(textOf), [...options, ...reason], flags.endpoints[0])
}

function additionsOf(rules: CopyPlan['leftRules'], line: LineWriter): string[] {
  return rules.flatMap(({ rule, newPrefix, existing }) => [
    ...(rule.hasSchema && !existing?.hasSchema && newPrefix.endsWith('/')
      ? [line('schema copy', [rule.prefix, newPrefix], allFlag(newPrefix))]
      : []),
    ...(rule.quota && !existing?.quota
      ? [line('quota set', [newPrefix], quotaFlags(rule.quota, newPrefix))]
      : []),
  ])
}

function allFlag(prefix: string): string[] {
  return emptyLevelProblem(prefix) === undefined ? scopeFlags(prefix, false) : ['--all']
}

function quotaFlags(
  { bytes, writesPerSecond }: NonNullable<StoredRule['quota']>,
  prefix: string,
): string[] {
  return [
    ...(bytes > 0 ? ['--bytes', String(bytes)] : []),
    ...(writesPerSecond > 0 ? ['--writes', `${writesPerSecond}/s`] : []),
    ...(prefix.endsWith('/') ? [] : ['--force']),
    ...allFlag(prefix),
  ]
}
