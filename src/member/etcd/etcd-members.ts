import { join } from 'node:path'
import * as v from 'valibot'
import { type FileSystem, readWholeFile } from '../../base/disk/file-system.js'
import { crc32c } from '../../base/encoding/crc32c.js'
import { quote } from '../../base/encoding/quoting.js'
import { toHexId } from '../../base/ids.js'
import { advise } from '../../domain/remedies/advise.js'
import { parseMember } from '../../store/backup/index.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import type { MembershipChange } from './etcd-log.js'
import { Fields } from './etcd-wal.js'

interface EtcdMember extends ClusterMember {
  readonly isLearner: boolean
}

interface Database {
  readonly members: readonly ClusterMember[]
  /** The cluster version. */
  readonly version: string | undefined
}

/**
 * Raft's snapshot and the committed changes after it decide who is a member. Before 3.6, etcd takes
 * names and URLs from them too, and its database can be outdated: a restore by 3.4 leaves the old
 * cluster's rows, and 3.5.1 to 3.5.19 never update a row.
 * @throws Error for a learner, or a member that has never started
 */
export function currentMembers(
  snapshot: readonly EtcdMember[],
  changes: readonly MembershipChange[],
  database: Database,
): ClusterMember[] {
  const rows = new Map(database.members.map((row) => [row.id, row]))
  const usesRows = !/^3\.[0-5]\./.test(database.version ?? '3.4.0')
  return replay(snapshot, withoutRejectedAdditions(changes, rows)).map((member) => {
    const { id } = member
    const row = rows.get(id)
    const source = usesRows && row !== undefined ? row : member
    // A snapshot lacks the name of an initial member that had not published it yet.
    const name = source.name || row?.name
    if (!name)
      throw new Error(
        `member ${toHexId(id)} has never started; ${advise('settle-unstarted-etcd-member')}`,
      )
    if (member.isLearner) {
      throw new Error(`member ${quote(name)} is a learner; ${advise('settle-etcd-learner')}`)
    }
    return { id, name, peerUrls: source.peerUrls }
  })
}

/**
 * etcd validates an addition after it is committed, against a learner limit that it does not store.
 * Only one that it accepted leaves a row, or a later change to that member.
 */
function withoutRejectedAdditions(
  changes: readonly MembershipChange[],
  rows: ReadonlyMap<bigint, ClusterMember>,
): MembershipChange[] {
  const others = changes.filter(({ kind }) => kind !== 'add')
  const lastChanged = new Map(others.map(({ id, index }) => [id, index]))
  return changes.filter(({ id, index }) => rows.has(id) || index <= (lastChanged.get(id) ?? 0))
}

function replay(
  snapshot: readonly EtcdMember[],
  changes: readonly MembershipChange[],
): EtcdMember[] {
  const members = new Map(snapshot.map((member) => [member.id, member]))
  for (const { kind, id, name = '', peerUrls = [], isLearner = false } of changes) {
    const member = members.get(id)
    const isUrlTaken = [...members.values()].some(
      (other) => other.id !== id && other.peerUrls.some((url) => peerUrls.includes(url)),
    )
    if (member === undefined) {
      if (kind === 'add') members.set(id, { id, name, peerUrls, isLearner })
    } else if (kind === 'remove') members.delete(id)
    else if (kind === 'promote') members.set(id, { ...member, isLearner: false })
    else if (kind === 'publish') members.set(id, { ...member, name })
    else if (kind === 'update' && !isUrlTaken) members.set(id, { ...member, peerUrls })
  }
  return [...members.values()]
}

/** Reads the newest valid `.snap` file, as etcd does. */
export async function readRaftSnapshot(
  files: FileSystem,
  directory: string,
): Promise<{ index: number; members: EtcdMember[] }> {
  const names = (await files.list(directory)).filter((name) => name.endsWith('.snap'))
  for (const name of names.sort().reverse()) {
    const snapshot = verifiedSnapshot(await readWholeFile(files, join(directory, name)))
    if (snapshot === undefined) continue
    const metadata = new Fields(snapshot.bytes(2))
    const state = new Fields(metadata.bytes(1))
    const voters = state.ids(1)
    const learners = state.ids(2)
    const root: unknown = JSON.parse(snapshot.text(1) || '{}').Root
    const members = [...voters, ...learners].map((id) => {
      const read = (key: string) =>
        parseMember(v2Value(root, ['0', 'members', id.toString(16), key]))
      const { name } = read('attributes')
      const { peerUrls } = read('raftAttributes')
      return { id, name, peerUrls, isLearner: learners.includes(id) }
    })
    return { index: metadata.number(2), members }
  }
  return { index: 0, members: [] }
}

/** The file is a snappb.Snapshot: a checksum and a raftpb.Snapshot, whose data is the v2 store. */
function verifiedSnapshot(bytes: Buffer): Fields | undefined {
  try {
    const file = new Fields(bytes)
    const data = file.bytes(2)
    return data.length > 0 && crc32c(data) === file.number(1) ? new Fields(data) : undefined
  } catch {
    return undefined
  }
}

const v2NodeSchema = v.object({
  Value: v.optional(v.string(), ''),
  Children: v.nullish(v.record(v.string(), v.unknown()), {}),
})

/** Returns an empty string for a missing key. */
function v2Value(node: unknown, [name, ...rest]: readonly string[]): string {
  const { Value, Children } = v.parse(v2NodeSchema, node ?? {})
  return name === undefined ? Value : v2Value(Children[name], rest)
}
