// Builds commander's commands from definitions, and looks things up in them.

import { Command, type Option } from 'commander'
import type { CommandDefinition } from './command-definition.js'
import { groupFlag } from './help.js'

/** Returns the `metastore` command, without flags or subcommands. */
export function rootCommand(): Command {
  return newCommand('metastore').helpOption(false).enablePositionalOptions()
}

/** Returns the command and all its descendants. */
export function allCommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(allCommands)]
}

function newCommand(name: string): Command {
  return new Command(name)
    .allowExcessArguments()
    .helpCommand(false)
    .configureOutput({ writeOut: () => {}, writeErr: () => {} })
    .configureHelp({ helpWidth: 100, subcommandTerm: (each) => `${each.name()} ${each.usage()}` })
}

/** @param isNeeded With false, it has only what the list of commands shows. */
export function subcommandOf(definition: CommandDefinition, isNeeded = true): Command {
  const { name, summary, details, operands = [], flags = [], commands = [] } = definition
  const syntax = commands.length > 0 ? ['<command>'] : operands.map(([operand]) => operand)
  const command = newCommand(name)
    .usage([...syntax, '[flags]'].join(' '))
    .summary(summary)
    .description(details === undefined ? `${summary}.` : `${summary}.\n\n${details}`)
    .helpOption('-h, --help', 'Print this help and exit')
  if (!isNeeded) return command
  for (const [operand, description] of operands) command.argument(operand, description)
  // A group parses the flags of all its commands, so that they can precede the command's name.
  const options = [...flags, ...commands.flatMap((each) => each.flags ?? [])]
  const distinct = new Map<string | undefined, Option>()
  for (const option of options) {
    // A command's own flag takes precedence over a hidden etcdctl flag of the same name.
    if (!option.hidden || distinct.get(option.long)?.hidden !== false)
      distinct.set(option.long, option)
  }
  for (const option of distinct.values()) command.addOption(groupFlag(option, commands))
  for (const each of commands) command.addCommand(subcommandOf(each))
  return command
}

export function givenFlagsOf(command: Command): Map<string, string> {
  const flags = new Map<string, string>()
  for (const option of command.options) {
    const value: unknown = command.getOptionValue(option.attributeName())
    if (value !== undefined) flags.set(option.name(), String(value))
  }
  return flags
}

export function optionOf(command: Command, flag: string): Option | undefined {
  return command.options.find(({ long }) => long === flag)
}

export function takesServerFlags(command: Command): boolean {
  return optionOf(command, '--config-file') !== undefined
}

export function pathOf(command: Command): string[] {
  return command.parent === null ? [] : [...pathOf(command.parent), command.name()]
}
