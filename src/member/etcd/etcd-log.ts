import type { FileSystem } from '../../base/disk/file-system.js'
import { parseMember } from '../../store/backup/index.js'
import { listSegments } from '../data-directory/import-record.js'
import { confChangeEntry, Fields, readSegments, recordTypes, type WalRecord } from './etcd-wal.js'

/**
 * What an entry can do to the database. A `put` needs no lease or existing key, so only an alarm or
 * authentication can make it fail. A `gate` can lift one of those.
 */
export type Effect = 'none' | 'put' | 'gate' | 'other'

export interface EtcdEntry {
  readonly index: number
  readonly bytes: number
  readonly effect: Effect
}

/** A request, which etcd may have rejected when it applied it. */
export interface MembershipChange {
  readonly index: number
  readonly id: bigint
  /** A member publishes its name whenever it starts. */
  readonly kind: 'add' | 'promote' | 'update' | 'remove' | 'publish'
  readonly name?: string
  readonly peerUrls?: readonly string[]
  readonly isLearner?: boolean
}

/** The end of a stopped etcd's Raft log. */
export interface EtcdLog {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** The highest that the member has seen. */
  readonly term: number
  readonly commit: number
  /** Entries up to this index are in a snapshot, and may be missing from the log. */
  readonly snapshotIndex: number
  /** Those after {@link LogRange.entriesAfter}. */
  readonly entries: readonly EtcdEntry[]
  /** Those after {@link LogRange.changesAfter}. */
  readonly changes: readonly MembershipChange[]
  readonly isTorn: boolean
}

export interface LogRange {
  readonly entriesAfter: number
  readonly changesAfter: number
}

/**
 * Reads the segments that cover `range`. An infinite range reads only the last one.
 * @throws Error if there is none, or one is damaged
 */
export async function readEtcdLog(
  files: FileSystem,
  directory: string,
  range: LogRange,
): Promise<EtcdLog> {
  const names = await listSegments(files, directory)
  const indexBefore = (name = '') => Math.max(Number.parseInt(name.slice(17), 16) - 1, 0)
  const from = Math.min(range.entriesAfter, range.changesAfter)
  const first = Math.max(
    names.findLastIndex((name) => indexBefore(name) <= from),
    0,
  )
  const log = new LogReplay(range, indexBefore(names[first]))
  const { isTorn } = await readSegments(files, directory, names.slice(first), log.add)
  const { memberId, clusterId, term, commit, snapshotIndex, entries, changes } = log
  if (memberId === 0n) throw new Error(`${directory} has no WAL that names its member`)
  return { memberId, clusterId, term, commit, snapshotIndex, entries, changes, isTorn }
}

class LogReplay {
  memberId = 0n
  clusterId = 0n
  term = 0
  commit = 0
  snapshotIndex: number
  readonly entries: EtcdEntry[] = []
  readonly changes: MembershipChange[] = []
  readonly #range: LogRange

  constructor(range: LogRange, snapshotIndex: number) {
    this.#range = range
    this.snapshotIndex = snapshotIndex
  }

  readonly add = ({ type, data }: WalRecord): void => {
    const fields = new Fields(data)
    if (type === recordTypes.entry) this.#addEntry(fields, data.length)
    else if (type === recordTypes.state) {
      this.term = Math.max(this.term, fields.number(1))
      this.commit = fields.number(3)
    } else if (type === recordTypes.snapshot) {
      this.snapshotIndex = Math.max(this.snapshotIndex, fields.number(1))
    } else if (type === recordTypes.metadata) {
      this.memberId = fields.id(1)
      this.clusterId = fields.id(2)
    }
  }

  #addEntry(entry: Fields, bytes: number): void {
    const index = entry.number(3)
    this.term = Math.max(this.term, entry.number(2))
    // A new leader overwrites a suffix by appending entries with earlier indexes.
    for (const list of [this.entries, this.changes]) {
      while ((list.at(-1)?.index ?? -1) >= index) list.pop()
    }
    const type = entry.number(1)
    if (index > this.#range.entriesAfter) {
      const effect = type === 0 ? effectOf(new Fields(entry.bytes(4))) : 'other'
      this.entries.push({ index, bytes, effect })
    }
    if (index <= this.#range.changesAfter) return
    const decode = type === confChangeEntry ? confChangeIn : publicationIn
    const change = decode(new Fields(entry.bytes(4)), index)
    if (change !== undefined) this.changes.push(change)
  }
}

/** By raftpb.ConfChangeType. */
const confChanges = [
  { kind: 'add' },
  { kind: 'remove' },
  { kind: 'update' },
  { kind: 'add', isLearner: true },
] as const

function confChangeIn(change: Fields, index: number): MembershipChange | undefined {
  const { isPromote, name, peerUrls } = parseMember(change.text(4))
  const id = change.id(3)
  if (isPromote) return { index, id, kind: 'promote' }
  const type = confChanges[change.number(2)]
  return type && { index, id, ...type, name, peerUrls }
}

function publicationIn(fields: Fields, index: number): MembershipChange | undefined {
  const kind = 'publish'
  if (fields.nested.includes(request.attributes)) {
    const body = new Fields(fields.bytes(request.attributes))
    return { index, kind, id: body.id(1), name: new Fields(body.bytes(2)).text(1) }
  }
  // Before 3.6, it is a v2 request: a method, a path and a value.
  if (fields.text(request.v2) !== 'PUT') return undefined
  const id = /^\/0\/members\/([\da-f]{1,16})\/attributes$/.exec(fields.text(3))?.[1]
  if (id === undefined) return undefined
  return { index, kind, id: BigInt(`0x${id}`), name: parseMember(fields.text(4)).name }
}

/** Field numbers of etcdserverpb.InternalRaftRequest. */
const request = {
  v2: 2,
  put: 4,
  alarm: 10,
  header: 100,
  authDisable: 1011,
  attributes: 1301,
} as const
const harmless: ReadonlySet<number> = new Set(
  Object.values({
    reads: [3, 1013, 1102, 1106, 1107, 1202],
    leaseCheckpoint: 11,
    login: 1012,
    versionsAndAttributes: [1300, 1301, 1302, 9900],
  }).flat(),
)

/** An unknown request counts as a change. */
function effectOf(fields: Fields): Effect {
  const kinds = fields.nested.filter((field) => field !== request.header)
  const [kind] = kinds
  // Older releases publish attributes and versions through the v2 API.
  if (kind === undefined || kinds.includes(request.v2) || harmless.has(kind)) return 'none'
  if (kind === request.authDisable) return 'gate'
  if (kind !== request.alarm && kind !== request.put) return 'other'
  const body = new Fields(fields.bytes(kind))
  // Action 0 lists the alarms.
  if (kind === request.alarm) return body.number(1) === 0 ? 'none' : 'gate'
  const lease = body.id(3)
  const ignoreValue = body.id(5)
  const ignoreLease = body.id(6)
  return lease || ignoreValue || ignoreLease ? 'other' : 'put'
}
