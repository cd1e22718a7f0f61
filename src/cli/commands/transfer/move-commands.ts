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
  const textOf = (prefix: string) => fromByteString(prefix).toString()
  const reason = flags.reason === undefined ? [] : [`--reason=${flags.reason}`]
  const line = (name: string, prefixes: readonly string[], options: readonly string[] = []) =>
    printedCommand(name, prefixes.map(textOf), [...options, ...reason], flags.endpoints[0])
  const options = [
    ...flags.only.map((name) => `--only=${name}`),
    ...flags.except.map((name) => `--except=${name}`),
    ...(flags.force ? ['--force'] : []),
    ...(flags.yes ? ['--yes'] : []),
  ]
  const additions = leftRules.flatMap(({ rule, newPrefix, existing }) => [
    ...(rule.hasSchema && !existing?.hasSchema
      ? [line('schema copy', [rule.prefix, newPrefix], allFlag(newPrefix))]
      : []),
    ...(rule.quota && !existing?.quota
      ? [line('quota set', [newPrefix], quotaFlags(rule.quota, newPrefix))]
      : []),
  ])
  const removals = leftRules.flatMap(({ rule }) => [
    ...(rule.hasSchema ? [line('schema remove', [rule.prefix])] : []),
    ...(rule.quota ? [line('quota remove', [rule.prefix])] : []),
  ])
  const copy = line('cp', [source, destination], options)
  const move = line('mv', [source, destination], options)
  const steps = [copy, ...additions, ...removals, move].join(' &&\n  ')
  return advise('move-with-rules', { steps })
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
