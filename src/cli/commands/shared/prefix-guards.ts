// Guards against a prefix that covers other keys than were meant.

import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { advise } from '../../../domain/remedies/advise.js'
import { emptyLevelProblem, widePrefixProblem } from '../../../transfer/keys/prefix-rule.js'
import type { ParsedCommand } from '../../parsing/command-definition.js'
import { rejectPastedSpace } from '../../parsing/request-flags.js'

/** Rejects what an unset variable leaves of `$APP/` or `shop/$APP/`, and a pasted space, unless the command has `--all`. */
export function rejectUnsetLevel(
  command: ParsedCommand<{ readonly all: boolean }>,
  prefix: string,
): void {
  const { name, flags } = command
  rejectPastedSpace(command, prefix)
  const problem = widePrefixProblem(prefix, 'delete') ?? emptyLevelProblem(prefix)
  if (problem === undefined || flags.all) return
  throw configurationError(`${name}: ${problem}; check for an unset variable, or add --all`)
}

/** The error for a prefix that does not end with a slash, in a command that has `--force`. */
export function openPrefixError(commandName: string, prefix: string): Error {
  const problem = prefix.endsWith('*')
    ? 'is not a pattern'
    : `also covers keys such as ${quote(`${prefix}-other/key`)}`
  const advice = advise('correct-prefix', { prefix: quote(prefix.replace(/\/?\**$/, '/')) })
  return configurationError(`${commandName}: the prefix ${quote(prefix)} ${problem}; ${advice}`)
}
