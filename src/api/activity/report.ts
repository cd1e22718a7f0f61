import type { ByteString } from '../../base/encoding/byte-string.js'
import { toByteString } from '../../base/encoding/bytes.js'
import {
  type Activity,
  type ClientActivity,
  type GetClientActivityRequest,
  GetClientActivityResponse,
} from '../../wire/index.js'
import { addTo, noActivity, shareOf, sumOf } from './counts.js'
import { ranked } from './ranking.js'
import type { Client, Folder, Slice } from './slice.js'

export const windowSeconds = 60

const defaultLimit = 20
const maxLimit = 1000
const prefixesPerClient = 5
/** A member reports this many times the clients and prefixes that the merged report lists. */
const surplus = 4
/** A folder with this share of its client's activity is listed apart from its parent. */
const folderShare = 0.1
/** A host with more connections is listed as one client, except for those with this share. */
const maxListedConnections = 4
const connectionShare = 0.3

export interface WeightedSlice {
  readonly slice: Slice
  /** The fraction of the slice that is inside the window. */
  readonly weight: number
}

/** A client's activity by prefix. */
class Row {
  readonly total = noActivity()
  readonly parts: { readonly folders: readonly Folder[]; readonly weight: number }[] = []
  readonly prefixes = new Map<ByteString, Activity>()

  constructor(readonly client: Pick<ClientActivity, 'kind' | 'name' | 'address'>) {}

  /** Fills {@link prefixes}, which only the listed clients need. */
  sumParts(): void {
    for (const { folders, weight } of this.parts) {
      for (const { prefix, activity } of folders) {
        addTo(this.prefixes.getOrInsertComputed(prefix, noActivity), activity, weight)
      }
    }
  }
}

/** Returns one member's report, for {@link mergeReports}. */
export function reportOf(
  slices: readonly WeightedSlice[],
  request: GetClientActivityRequest,
): GetClientActivityResponse {
  const scope = toByteString(request.prefix)
  // Keys are counted by folder, so activity on `config/port` is found in `config/`.
  const enclosing = scope.slice(0, scope.lastIndexOf('/') + 1) || undefined
  const isCounted = ({ prefix, activity }: Folder) =>
    !isIdle(activity) && (prefix.startsWith(scope) || prefix === enclosing)
  const total = noActivity()
  const rows = new Map<string, Row>()
  const connections = new Map<string, Client>()
  for (const { slice, weight } of slices) {
    if (scope === '') addTo(total, slice.others.activity, weight)
    for (const { client, folders: all } of slice.clients.values()) {
      const folders = all.filter(isCounted)
      if (folders.length === 0) continue
      const row = rows.getOrInsertComputed(client.id, () => new Row(client))
      row.parts.push({ folders, weight })
      for (const { activity } of folders) addTo(row.total, activity, weight)
      if (client.host !== undefined) connections.set(client.id, client)
    }
  }
  for (const row of rows.values()) addTo(total, row.total)
  foldConnections(rows, connections.values())
  const listed = ranked(rows.values(), request, ({ total }) => total, limitOf(request) * surplus)
  for (const row of listed) {
    row.sumParts()
    foldFolders(row, scope)
  }
  return responseOf(total, listed, request, prefixesPerClient * surplus)
}

/** Adds up the reports of several members, and cuts the result to the requested size. */
export function mergeReports(
  reports: readonly GetClientActivityResponse[],
  request: GetClientActivityRequest,
): GetClientActivityResponse {
  const rows = new Map<string, Row>()
  for (const client of reports.flatMap(({ clients }) => clients)) {
    const row = rows.getOrInsertComputed(`${client.kind} ${client.name}`, () => new Row(client))
    addTo(row.total, client.total ?? noActivity())
    for (const { prefix, activity = noActivity() } of client.prefixes) {
      addTo(row.prefixes.getOrInsertComputed(toByteString(prefix), noActivity), activity)
    }
  }
  const total = sumOf(reports.flatMap(({ total }) => total ?? []))
  const listed = ranked(rows.values(), request, ({ total }) => total, limitOf(request))
  return responseOf(total, listed, request, prefixesPerClient)
}

/** Lists a host with many connections as one client. */
function foldConnections(rows: Map<string, Row>, connections: Iterable<Client>): void {
  const byHost = new Map<string, Client[]>()
  for (const each of connections) byHost.getOrInsert(each.host?.id ?? '', []).push(each)
  for (const [hostId, clients] of byHost) {
    if (clients.length <= maxListedConnections && !rows.has(hostId)) continue
    const ids = [hostId, ...clients.map(({ id }) => id)]
    const whole = sumOf(ids.flatMap((id) => rows.get(id)?.total ?? []))
    for (const { id, host } of clients) {
      const row = rows.get(id) as Row
      if (shareOf(row.total, whole) >= connectionShare) continue
      rows.delete(id)
      const hostRow = rows.getOrInsertComputed(hostId, () => new Row(host as Client))
      addTo(hostRow.total, row.total)
      hostRow.parts.push(...row.parts)
    }
  }
}

/** Adds small folders to their parents, deepest first, up to the children of `scope`. */
function foldFolders({ prefixes, total }: Row, scope: ByteString): void {
  const byLength: ByteString[][] = []
  const enqueue = (prefix: ByteString) => {
    byLength[prefix.length] ??= []
    byLength[prefix.length]?.push(prefix)
    return noActivity()
  }
  for (const prefix of prefixes.keys()) enqueue(prefix)
  for (let length = byLength.length - 1; length > 0; length--) {
    for (const prefix of byLength[length] ?? []) {
      const parent = prefix.slice(0, prefix.lastIndexOf('/', length - 2) + 1)
      const activity = prefixes.get(prefix) as Activity
      const isTop = parent.length <= Math.max(scope.length, 1)
      if (isTop || shareOf(activity, total) >= folderShare) continue
      prefixes.delete(prefix)
      addTo(
        prefixes.getOrInsertComputed(parent, () => enqueue(parent)),
        activity,
      )
    }
  }
}

function responseOf(
  total: Activity,
  rows: readonly Row[],
  request: GetClientActivityRequest,
  prefixLimit: number,
): GetClientActivityResponse {
  const clients = rows.map(({ client: { kind, name, address }, total, prefixes }) => ({
    kind,
    name,
    address,
    total: rounded(total),
    prefixes: ranked(prefixes, request, ([, activity]) => activity, prefixLimit).map(
      ([prefix, activity]) => ({
        prefix: Buffer.from(prefix, 'latin1'),
        activity: rounded(activity),
      }),
    ),
  }))
  return GetClientActivityResponse.create({ windowSeconds, total: rounded(total), clients })
}

function limitOf({ limit }: GetClientActivityRequest): number {
  return limit > 0 ? Math.min(limit, maxLimit) : defaultLimit
}

function isIdle({ requests, timeMicros, sentBytes, watches }: Activity): boolean {
  return requests + timeMicros + sentBytes + watches === 0
}

function rounded(activity: Activity): Activity {
  return {
    requests: Math.round(activity.requests),
    timeMicros: Math.round(activity.timeMicros),
    receivedBytes: Math.round(activity.receivedBytes),
    sentBytes: Math.round(activity.sentBytes),
    watches: activity.watches,
    writes: Math.round(activity.writes),
    writtenBytes: Math.round(activity.writtenBytes),
  }
}
