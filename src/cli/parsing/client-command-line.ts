import { hasCode } from '../../base/errors/errors.js'
import type { CommandDefinition } from './command-definition.js'
import { rootCommand, subcommandOf } from './command-tree.js'
import { fromEtcdctlSyntax } from './etcdctl-syntax.js'
import { parse, readSubcommand } from './read-subcommand.js'
import { definitionsOf, hasHandler, type Subcommand } from './subcommands.js'

/**
 * Parses a valid command that takes no server flags, with the same result as `readInvocation`, but
 * without loading the server's settings. Returns undefined for anything else, including help and
 * mistakes, whose text can depend on those settings.
 * @param givenWords Arguments, excluding the program name
 */
export function readClientCommand(givenWords: readonly string[]): Subcommand | undefined {
  const words = fromEtcdctlSyntax(givenWords)
  const [definition] = definitionsOf(words.slice(0, 1))
  if (definition === undefined || !hasHandler(definition) || needsSettings(definition)) {
    return undefined
  }
  try {
    const { command, isHelp } = parse(rootCommand().addCommand(subcommandOf(definition)), words)
    return isHelp || command.commands.length > 0 ? undefined : readSubcommand(command, words)
  } catch (error) {
    if (hasCode(error, 'configuration-invalid')) return undefined
    throw error
  }
}

/** A group parses the flags of all its commands. */
function needsSettings({ takesServerFlags, commands = [] }: CommandDefinition): boolean {
  return takesServerFlags ?? commands.some(needsSettings)
}
