// Finds the metastore commands and flags in a text, and checks them against the real parser.
import { messageOf } from '../../src/base/errors/errors.js'
import { commandTree, readInvocation } from '../../src/cli/parsing/command-line.js'
import { allCommands } from '../../src/cli/parsing/command-tree.js'
import { isGiven } from '../../src/cli/parsing/flag.js'
import { definitionsOf, subcommands } from '../../src/cli/parsing/subcommands.js'
import { computed } from './source-texts.js'

const firstWord = `(?:${subcommands.map(({ name }) => name).join('|')}|--\\w+)\\b`
const quotedCommand = /([`"])metastore ((?:(?!\1).)+)\1/g
/** The program's name may be left out. A flag tells such a command from a mention of its name. */
const shortCommand = new RegExp(`\`((?!-)${firstWord}[^\`\\n]* --[^\`\\n]+)\``, 'g')
/** Without quotes, only its context or its first word tells a command from the product's name. */
const bareCommand = new RegExp(
  `(?:(?<=run: |&& |^ {2})metastore |(?<=^|[\\s(])(?<!\\b(?:a|the) )metastore (?=${firstWord}))` +
    `((?:'[^'\\n]*'|"[^"\\n]*"|.)+?)(?=(?<!\\.)[.,](?: |$)|[;)\`]| [(&|]| \\d?[<>]+[ <&/]|$)`,
  'gm',
)

/** Returns the arguments of each command in a text. */
export function commandsIn(text: string): string[] {
  const joined = text.replace(/\\\n/g, '')
  return [
    ...[...joined.matchAll(quotedCommand)].map((match) => match[2]),
    ...[...joined.matchAll(shortCommand)].map((match) => match[1]),
    ...[...joined.matchAll(bareCommand)].map((match) => match[1]),
  ]
}

/** Returns why `metastore` would reject these arguments, if it would. */
export function rejectionOf(line: string): string | undefined {
  const words = (line.match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? []).map((word) =>
    word.replace(/['"]/g, '').replace(/^(--[\w-]+)…$/, '$1'),
  )
  const name = words[words[0] === 'help' ? 1 : 0]
  if (name === computed || name === '<command>') return undefined
  // The server's settings depend on files and variables, so --help stops before they are read.
  if (words[0].startsWith('-')) words.push('--help')
  try {
    const invocation = readInvocation({ words, environment: {}, readFile: () => '' })
    if (invocation.kind !== 'subcommand') return undefined
    // The whole argument list is computed, so it may contain the required flags.
    if (words.length === 2 && words[1] === computed) return undefined
    const missing = definitionsOf(invocation.name.split(' '))
      .flatMap(({ flags = [] }) => flags)
      .find(
        (flag) => /\(required\)/.test(flag.description) && !isGiven(invocation.flags[flag.name()]),
      )
    return missing ? `${invocation.name}: missing ${missing.long}` : undefined
  } catch (error) {
    return messageOf(error)
  }
}

const flags = allCommands(commandTree()).flatMap(({ options }) => options.map(({ long }) => long))

/** Returns the flags in a text that no command has. A computed part or `*` matches anything. */
export function unknownFlagsIn(text: string): string[] {
  return (text.match(/(?<![\w-]|var\()--[a-z…][\w…*-]*/g) ?? []).filter((name) => {
    const pattern = new RegExp(`^${name.replace(/[…*]/g, '.*')}$`)
    return !flags.some((flag) => pattern.test(flag ?? ''))
  })
}
