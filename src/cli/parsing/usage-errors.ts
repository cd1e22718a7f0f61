// Explains what is wrong with a command line.

import type { Command, CommanderError } from 'commander'
import { excerpt, quote } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'
import { clientFlags } from './command-definition.js'
import { optionOf, pathOf, takesServerFlags } from './command-tree.js'
import { etcdctlPasswordFlags, outputFlags } from './etcdctl-syntax.js'

export function misplacedError(command: string): Error {
  return configurationError(`${quote(command)}: a command must be the first argument`)
}

/** Address flags that users may know from other servers. */
const addressFlags: ReadonlySet<string> = new Set(['--port', '-p', '--host'])

export function problemOf({ code, message }: CommanderError, command: Command): string {
  if (code === 'commander.missingArgument') {
    const operand = command.registeredArguments[0]?.description.toLowerCase()
    return `${pathOf(command).join(' ')}: missing ${operand}`
  }
  const [named = message, nearest] = message.replace(/^error: /, '').split('\n')
  const flag = /'(-[^' =]*)/.exec(named)?.[1]
  if (flag === undefined) return named
  if (code === 'commander.optionMissingArgument') return `${excerpt(flag)}: requires a value`
  if (optionOf(command, flag)?.isBoolean()) return `${flag}: does not take a value`
  if (takesServerFlags(command) && addressFlags.has(flag)) {
    return `${flag}: unknown flag (to set the address, use --listen-client-urls http://localhost:2379)`
  }
  if (etcdctlPasswordFlags.includes(flag) && optionOf(command, '--cert-only')) {
    return `${flag}: unknown flag (use --password-stdin, or --cert-only for no password)`
  }
  if (outputFlags.includes(flag) && optionOf(command, '--json')) {
    return `${flag}: unknown flag (did you mean --json?)`
  }
  if (command.parent === null && clientFlags.some(({ long }) => long === flag)) {
    return `${flag}: unknown flag for the server (did you mean to add a command, such as get or status?)`
  }
  if (nearest === undefined && command.name() === 'run') {
    return `${excerpt(flag)}: unknown flag (put -- before the program and its arguments)`
  }
  const hint = nearest === undefined ? '' : ` ${nearest.toLowerCase()}`
  return `${excerpt(flag)}: unknown flag${hint}`
}
