// Reads the operands and flags that select keys and revisions. Invalid ones are `configuration-invalid`.

import { rangeOf } from '../../base/encoding/bytes.js'
import { parseGoBoolean } from '../../base/encoding/go-syntax.js'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import { requireReason } from '../../base/reason.js'
import { type Bound, type Period, parseBound, periodFault } from '../../base/time/period.js'
import { type PointInTime, parsePointInTime } from '../../base/time/point-in-time.js'
import { type RemoteStore, revisionOf as resolve } from '../../client/index.js'
import { spaceProblem } from '../../domain/rules/outer-space.js'
import { folderOf, type PrefixUse, widePrefixProblem } from '../../transfer/keys/prefix-rule.js'
import type { ParsedCommand } from './command-definition.js'

/** A command that declares the named flag, with a value. */
type WithFlag<Name extends string> = ParsedCommand<
  Readonly<Record<NoInfer<Name>, string | undefined>>
>

type Selection = { readonly key: Buffer; readonly rangeEnd?: Buffer }

export function selectionOf({
  name,
  operands: [key = ''],
  flags,
}: ParsedCommand<{ readonly prefix: boolean }>): Selection {
  if (flags.prefix) return rangeOf(key)
  if (key === '') throw configurationError(`${name}: missing key`)
  return { key: Buffer.from(key) }
}

/** Rejects a prefix that may come from an unset variable or a bad paste, unless the command has `--all`. */
export function rejectWidePrefixes(
  command: ParsedCommand<{ readonly all: boolean }>,
  prefixes: readonly string[],
  use: PrefixUse,
): void {
  const { name, flags } = command
  for (const prefix of flags.all ? [] : prefixes) {
    rejectPastedSpace(command, prefix)
    const problem = widePrefixProblem(prefix, use)
    if (problem === undefined) continue
    throw configurationError(`${name}: ${problem}; check for an unset variable, or add --all`)
  }
}

/** Rejects a prefix that begins or ends with whitespace, unless the command has `--all`. */
export function rejectPastedSpace(
  { name, flags }: ParsedCommand<{ readonly all: boolean }>,
  prefix: string,
): void {
  const space = flags.all ? undefined : spaceProblem('prefix', prefix)
  if (space) throw configurationError(`${name}: ${space}; remove it, or add --all to keep it`)
}

/** For a key that was probably meant as a prefix. */
export function prefixAdvice(key: string): string {
  return `${quote(key)} was read as one key; add --prefix for the keys that start with it`
}

/** Returns a flag's number, or 0 if it is absent. */
export function countOf<Name extends string>({ flags }: WithFlag<Name>, name: Name): number {
  const text = flags[name] ?? '0'
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text)
  throw configurationError(`--${name}: must be a non-negative integer, not ${quote(text)}`)
}

export function reasonOf({ flags }: WithFlag<'reason'>): string | undefined {
  return parseFlag(flags.reason, 'reason', requireReason)
}

export function pointOf<Name extends string>(
  { flags }: WithFlag<Name>,
  name: Name,
): PointInTime | undefined {
  return parseFlag(flags[name], name, (text) => parsePointInTime(text, Date.now()))
}

/** Reads `--since` and `--until`. Equal revisions pass, because a script that polls can have them. */
export function periodOf({ flags }: WithFlag<Bound>, nowMs = Date.now()): Period {
  const boundOf = (name: Bound) =>
    parseFlag(flags[name], name, (text) => parseBound(name, text, nowMs))
  const period = { since: boundOf('since'), until: boundOf('until') }
  const fault = periodFault(period)
  if (fault === 'reversed') throw configurationError('--until: must not be before --since')
  if (fault === 'empty' && period.since && 'timeMs' in period.since) {
    throw configurationError('--until: must be after --since, because the period is empty')
  }
  return period
}

export function requiredPointOf<Name extends string>(
  command: WithFlag<Name>,
  name: Name,
): PointInTime {
  const point = pointOf(command, name)
  if (point !== undefined) return point
  throw configurationError(`${command.name}: missing --${name}, such as --${name} 15m`)
}

/** Returns 0, the latest revision, without a point. Only a time needs a request. */
export async function revisionOf(
  store: RemoteStore,
  point: PointInTime | undefined,
): Promise<number> {
  return point === undefined ? 0 : await resolve({ rpc: store }, point, {})
}

function parseFlag<T>(
  text: string | undefined,
  name: string,
  parse: (text: string) => T,
): T | undefined {
  try {
    return text === undefined ? undefined : parse(text)
  } catch (error) {
    throw configurationError(`--${name}: ${messageOf(error)}`, error)
  }
}

/** Returns those of `prefixes` that must have keys: all, unless `--required` names some or none. */
export function requiredPrefixes(
  { required }: { readonly required: readonly string[] },
  prefixes: readonly string[],
): readonly string[] {
  if (required.length === 0) return prefixes
  if (required.join() === 'false') return []
  return required.map((name) => {
    const prefix = prefixes.find((each) => folderOf(each) === folderOf(name))
    if (prefix !== undefined) return prefix
    throw configurationError(`--required: ${quote(name)} is not one of the prefixes`)
  })
}

/** Reads a flag that is declared as `--name [boolean]`. */
export function booleanOf(name: string, text: string | undefined): boolean | undefined {
  if (text === undefined) return undefined
  const value = parseGoBoolean(text)
  if (value !== undefined) return value
  throw configurationError(`--${name}: must be true or false, not ${quote(text)}`)
}
