// Parses words with a tree of commands. Invalid ones are `configuration-invalid`.

import { type Command, CommanderError } from 'commander'
import { excerpt, quote } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'
import { redactUrl } from '../../base/network/redact-url.js'
import type { ParsedCommand } from './command-definition.js'
import { allCommands, givenFlagsOf, optionOf, pathOf, takesServerFlags } from './command-tree.js'
import { valueOfFlag } from './flag.js'
import { definitionsOf, type Subcommand } from './subcommands.js'
import { misplacedError, problemOf } from './usage-errors.js'

/** Returns the command that the words select. */
export function parse(
  root: Command,
  words: readonly string[],
): { command: Command; isHelp: boolean } {
  let command = root
  for (const each of allCommands(root)) {
    each.exitOverride().action(() => {})
    each.hook('preSubcommand', (parent, child) => {
      // Server flags before a subcommand would be silently ignored.
      if (parent === root && words[0] !== child.name()) throw misplacedError(child.name())
      command = child
    })
  }
  try {
    root.parse(words, { from: 'user' })
    return { command, isHelp: false }
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error
    if (error.code === 'commander.helpDisplayed') return { command, isHelp: true }
    throw configurationError(problemOf(error, command), error)
  }
}

/** Returns the operands and flags of a parsed command that is not a group. */
export function readSubcommand(command: Command, words: readonly string[]): Subcommand {
  const path = pathOf(command)
  const name = path.join(' ')
  const fail = (problem: string) => configurationError(`${name}: ${problem}`)
  const { args: operands, registeredArguments: expected } = command
  const definition = definitionsOf(path).at(-1)
  for (const [index, [, description, rule]] of (definition?.operands ?? []).entries()) {
    if (rule === 'not-empty' && operands[index] === '') {
      throw fail(`missing ${description.toLowerCase()}`)
    }
  }
  // Without `--`, an argument of the program could be taken for one of our flags.
  if (path[0] === 'run' && operands.length >= words.length - beforeTerminator(words).length) {
    throw fail(`put -- before ${quote(operands[0] ?? '')}`)
  }
  const [stray] = expected.at(-1)?.variadic ? [] : operands.slice(expected.length)
  if (stray !== undefined) throw fail(`unexpected argument ${excerpt(redactUrl(stray)) || '""'}`)
  const parser = (path.length > 1 && command.parent) || command
  for (const given of givenFlagsOf(parser).keys()) {
    if (optionOf(command, `--${given}`) !== undefined) continue
    throw fail(`unexpected argument --${given}; see "metastore help ${name}"`)
  }
  if (!takesServerFlags(command)) rejectFlagsAsValues(parser, beforeTerminator(words))
  const flags = Object.fromEntries(
    command.options.map((option) => [
      option.name(),
      valueOfFlag(option, parser.getOptionValue(option.attributeName())),
    ]),
  )
  // The type and these values come from the same definition.
  return { kind: 'subcommand', name, operands, flags } as ParsedCommand<unknown> as Subcommand
}

/** Commander would read `--prefix --overwrite` as a prefix, but the value was probably forgotten. */
function rejectFlagsAsValues(command: Command, words: readonly string[]): void {
  for (const [index, word] of words.entries()) {
    if (optionOf(command, word)?.required && /^-./s.test(words[index + 1] ?? '--')) {
      throw configurationError(
        `${word}: requires a value (use ${word}=VALUE if it starts with a dash)`,
      )
    }
  }
}

function beforeTerminator(words: readonly string[]): readonly string[] {
  return words.includes('--') ? words.slice(0, words.indexOf('--')) : words
}
