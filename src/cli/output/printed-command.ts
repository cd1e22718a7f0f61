import { shellWord } from '../../base/encoding/quoting.js'
import { widePrefixProblem } from '../../transfer/keys/prefix-rule.js'

/**
 * Returns a command line for the user to paste into a shell.
 * @param endpoints Repeated, so that the command reaches the same cluster. Credentials are not.
 */
export function printedCommand(
  name: string,
  operands: readonly string[],
  flags: readonly string[],
  endpoints: string | undefined,
): string {
  return `metastore ${name} ${printedArguments(operands, flags, endpoints)}`
}

/** The part of a {@link printedCommand} that follows its name. It suits etcdctl too. */
export function printedArguments(
  operands: readonly string[],
  flags: readonly string[],
  endpoints: string | undefined,
): string {
  const options = endpoints === undefined ? flags : [...flags, '--endpoints', endpoints]
  const hasDash = operands.some((each) => each.startsWith('-'))
  const words = hasDash ? [...options, '--', ...operands] : [...operands, ...options]
  return words.map(shellWord).join(' ')
}

/** Returns the flags that a printed command needs to select this key or prefix. */
export function scopeFlags(name: string, isKey: boolean | undefined): string[] {
  if (isKey) return ['--exact']
  return widePrefixProblem(name, 'delete') === undefined ? [] : ['--all']
}
