import { isUtf8 } from 'node:buffer'
import { toByteString } from '../../base/encoding/bytes.js'
import { escapeControls, quote } from '../../base/encoding/quoting.js'
import { toHexId } from '../../base/ids.js'
import {
  Activity,
  type ClientActivity,
  type GetClientActivityResponse,
  type GetLeaseUsageResponse,
  type GetPrefixSizesResponse,
  PrefixSize,
  type UserLeases,
} from '../../wire/index.js'
import { describeKey } from './diff-printing.js'
import { formatSize } from './printing.js'
import { type QuotaSummary, quotaCells, quotaHeadings, quotaJson } from './quota-printing.js'

/** What `metastore top` shows. */
export interface Top {
  readonly prefix: Buffer
  readonly sizes: GetPrefixSizesResponse
  /** Undefined if the cluster could not list them, which takes a quorum. */
  readonly quotas: readonly QuotaSummary[] | undefined
  /** Undefined for an owner. */
  readonly activity: GetClientActivityResponse | undefined
  /** An owner's other prefixes, if `prefix` was chosen by default. */
  readonly otherOwned?: readonly string[] | undefined
  readonly leases?: GetLeaseUsageResponse | undefined
}

const columnWidth = 11

/** Returns the tables. Names come last, so that no name can shift or imitate a number. */
export function linesOfTop(top: Top): string[] {
  const lines = [...sizeLines(top), '', ...limitLines(top), ...activityLines(top)]
  return lines.at(-1) === '' ? lines.slice(0, -1) : lines
}

/** The tables of quotas and leases that are not empty, in up to `height` lines together, each before an empty line. */
function limitLines(top: Top, height = Number.POSITIVE_INFINITY): string[] {
  const tables = [quotaLines(top), leaseLines(top)].filter((lines) => lines.length > 0)
  const each = Math.max(2, Math.floor(height / tables.length))
  return tables.flatMap((lines) => [...lines.slice(0, each), ''])
}

/** Fits the tables and any warnings into `height` lines. */
export function screenOfTop(top: Top, height: number, problem: string | undefined): string[] {
  const notes = [...(problem === undefined ? [] : [problem]), ...missingWarnings(top)]
  const sizes = sizeLines(top)
  const clients = activityLines(top)
  const limits = limitLines(top, height / 4)
  const room = height - notes.length - limits.length - 1
  const sizeRoom = Math.max(Math.floor(room * 0.4), room - clients.length, 0)
  return [...notes, ...sizes.slice(0, sizeRoom), '', ...limits, ...clients].slice(0, height)
}

export function missingWarnings({ activity, quotas, otherOwned = [] }: Top): string[] {
  const warnings = (activity?.missing ?? []).map(({ memberId, name }) => {
    const member = escapeControls(name) || toHexId(memberId)
    return `warning: member ${member} did not respond, so its clients are missing`
  })
  if (otherOwned.length > 0) {
    const names = otherOwned.map((prefix) => quote(prefix)).join(', ')
    warnings.push(`warning: you also own ${names}; to see one, run \`metastore top PREFIX\``)
  }
  if (quotas !== undefined) return warnings
  return [...warnings, 'warning: any quotas are missing, because listing them needs a quorum']
}

function sizeLines({ prefix, sizes: { total, children, childCount } }: Top): string[] {
  const lineOf = (size: PrefixSize, name: string) =>
    row(
      [size.keys, formatSize(size.bytes), size.historyVersions, formatSize(size.historyBytes)],
      name,
    )
  const more = childCount - children.length
  return [
    row(['KEYS', 'SIZE', 'VERSIONS', 'HISTORY'], 'PREFIX'),
    lineOf(total ?? PrefixSize.create(), totalOf(prefix)),
    ...children.map((child) => lineOf(child, nameOf(child.prefix))),
    ...(more > 0 ? [row(['', '', '', ''], `(${more} more)`)] : []),
  ]
}

function quotaLines({ quotas = [] }: Top): string[] {
  if (quotas.length === 0) return []
  const rows = quotas.map((each) => row(quotaCells(each), nameOf(each.prefix)))
  return [row(quotaHeadings, 'PREFIX WITH A QUOTA'), ...rows]
}

function leaseLines({ leases }: Top): string[] {
  if (leases === undefined || leases.users.length === 0) return []
  const lineOf = ({ user, leases, limit, isRemoved }: UserLeases) => {
    const share = limit > 0 ? [limit, `${Math.floor((leases * 100) / limit)}%`] : ['-', '-']
    const name = `${isRemoved ? 'removed user' : 'user'} ${escapeControls(user)}`
    return row([leases, ...share], user === '' ? '(no user)' : name)
  }
  const more = leases.userCount - leases.users.length
  return [
    row(['LEASES', 'LIMIT', 'USED'], 'TAKEN BY'),
    ...leases.users.map(lineOf),
    ...(more > 0 ? [row(['', '', ''], `(${more} more)`)] : []),
  ]
}

function activityLines({ prefix, activity: all }: Top): string[] {
  if (all === undefined) return []
  const { total, clients, windowSeconds } = all
  const lineOf = (activity: Activity | undefined, name: string) => {
    const { requests, timeMicros, receivedBytes, sentBytes, watches, writes, writtenBytes } =
      activity ?? Activity.create()
    const traffic = formatSize(receivedBytes + sentBytes)
    return row(
      [requests, timeOf(timeMicros), traffic, watches, writes, formatSize(writtenBytes)],
      name,
    )
  }
  return [
    row(
      ['REQUESTS', 'TIME', 'TRAFFIC', 'WATCHES', 'WRITES', 'WRITTEN'],
      `CLIENT (last ${windowSeconds} s)`,
    ),
    lineOf(total, totalOf(prefix)),
    ...clients.flatMap((client) => [
      lineOf(client.total, clientNameOf(client)),
      ...(client.prefixes.some(({ prefix }) => prefix.length > 0) ? client.prefixes : []).map(
        (each) => lineOf(each.activity, `  ${nameOf(each.prefix) || '(no single prefix)'}`),
      ),
    ]),
  ]
}

function row(cells: readonly (string | number)[], name: string): string {
  return `${cells.map((cell) => ` ${cell}`.padStart(columnWidth)).join('')}  ${name}`
}

function totalOf(prefix: Buffer): string {
  return prefix.length === 0 ? '(total)' : `(total under ${nameOf(prefix)})`
}

function nameOf(prefix: Buffer): string {
  return describeKey(toByteString(prefix))
}

function clientNameOf({ kind, name, address }: ClientActivity): string {
  const isNamed = kind === 'user' || kind === 'certificate'
  return escapeControls(`${kind} ${name}${isNamed && address !== '' ? ` from ${address}` : ''}`)
}

function timeOf(micros: number): string {
  return micros < 1e6 ? `${(micros / 1e3).toFixed(1)} ms` : `${(micros / 1e6).toFixed(1)} s`
}

/** Returns what `--json` prints. */
export function jsonOfTop({
  prefix,
  sizes,
  quotas,
  activity,
  leases,
}: Top): Record<string, unknown> {
  const sizeFields = ({ keys, bytes, historyVersions, historyBytes } = PrefixSize.create()) => ({
    keys,
    bytes,
    historyVersions,
    historyBytes,
  })
  const activityFields = ({ timeMicros, ...counts } = Activity.create()) => ({
    ...counts,
    timeMs: timeMicros / 1000,
  })
  return {
    ...prefixField(prefix),
    windowSeconds: activity?.windowSeconds,
    total: { ...sizeFields(sizes.total), ...(activity && activityFields(activity.total)) },
    prefixCount: sizes.childCount,
    prefixes: sizes.children.map((child) => ({
      ...prefixField(child.prefix),
      isKey: child.isKey,
      ...sizeFields(child),
    })),
    ...(quotas?.length && { quotas: quotas.map(quotaJson) }),
    ...(leases?.userCount && { leaseUserCount: leases.userCount, leaseUsers: leases.users }),
    clients: activity?.clients.map(({ kind, name, address, total, prefixes }) => ({
      kind,
      name,
      address,
      ...activityFields(total),
      prefixes: prefixes.map((each) => ({
        ...prefixField(each.prefix),
        ...activityFields(each.activity),
      })),
    })),
    missingMembers: activity?.missing.map(({ memberId, name, reason }) => ({
      id: toHexId(memberId),
      name,
      reason,
    })),
  }
}

function prefixField(prefix: Buffer): Record<string, string> {
  return isUtf8(prefix)
    ? { prefix: prefix.toString() }
    : { prefixBase64: prefix.toString('base64') }
}
