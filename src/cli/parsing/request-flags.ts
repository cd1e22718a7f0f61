// Reads the operands and flags that select keys and revisions. Invalid ones are `configuration-invalid`.

import { prefixRange, toByteString } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import { requireReason } from '../../base/reason.js'
import { type PointInTime, parsePointInTime } from '../../base/time/point-in-time.js'
import { type RemoteStore, revisionOf as resolve } from '../../client/index.js'
import type { Subcommand } from './command-definition.js'

type Selection = { readonly key: Buffer; readonly rangeEnd?: Buffer }

export function selectionOf({ path, operands: [key = ''], flags }: Subcommand): Selection {
  if (flags.has('prefix')) return rangeOf(key)
  if (key === '') throw configurationError(`${path.join(' ')}: missing key`)
  return { key: Buffer.from(key) }
}

export function rangeOf(prefix: string): Required<Selection> {
  return prefixRange(toByteString(Buffer.from(prefix)))
}

/** Returns a flag's number, or 0 if it is absent. */
export function countOf({ flags }: Subcommand, name: string): number {
  const text = flags.get(name) ?? '0'
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text)
  throw configurationError(`--${name}: must be a non-negative integer, not ${quote(text)}`)
}

export function reasonOf({ flags }: Subcommand): string | undefined {
  return parseFlag(flags, 'reason', requireReason)
}

export function pointOf({ flags }: Subcommand, name: string): PointInTime | undefined {
  return parseFlag(flags, name, (text) => parsePointInTime(text, Date.now()))
}

export function requiredPointOf(command: Subcommand, name: string): PointInTime {
  const point = pointOf(command, name)
  if (point !== undefined) return point
  throw configurationError(`${command.path.join(' ')}: missing --${name}, such as --${name} 15m`)
}

/** Returns 0, the latest revision, without a point. Only a time needs a request. */
export async function revisionOf(
  store: RemoteStore,
  point: PointInTime | undefined,
): Promise<number> {
  return point === undefined ? 0 : await resolve({ rpc: store }, point, {})
}

function parseFlag<T>(
  flags: Subcommand['flags'],
  name: string,
  parse: (text: string) => T,
): T | undefined {
  const text = flags.get(name)
  try {
    return text === undefined ? undefined : parse(text)
  } catch (error) {
    throw configurationError(`--${name}: ${messageOf(error)}`, error)
  }
}
