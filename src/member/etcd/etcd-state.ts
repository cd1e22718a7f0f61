import { dirname } from 'node:path'
import { type FileSystem, readingFile } from '../../base/disk/file-system.js'
import { messageOf } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { advise } from '../../domain/remedies/advise.js'
import { EtcdSnapshot } from '../../store/backup/index.js'
import { AlarmType } from '../../wire/index.js'
import { etcdDatabasePath } from '../data-directory/import-record.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import { type EtcdLog, readEtcdLog } from './etcd-log.js'
import { currentMembers, readRaftSnapshot } from './etcd-members.js'

/** What the files of a stopped etcd member say about it and its cluster. */
export interface EtcdState {
  readonly memberId: bigint
  readonly clusterId: bigint
  /** In the order of their IDs. */
  readonly members: readonly ClusterMember[]
  readonly term: number
  readonly revision: number
  /** The database holds the effects of all entries up to this index. */
  readonly appliedIndex: number
  /** The last entry that may be an acknowledged change which this database lacks, or 0. */
  readonly neededIndex: number
  readonly isAuthEnabled: boolean
}

export interface EtcdLocation {
  readonly dataDirectory: string
  readonly walDirectory: string
  /** Whether etcd closed first its WAL and then its database. */
  readonly wasShutDown: boolean
  /** Set for a fresh restore, whose database does not list its members yet. */
  readonly members?: readonly ClusterMember[] | undefined
}

/** Only reads. @throws Error for damaged files, or a membership that cannot be migrated */
export async function readEtcdState(files: FileSystem, location: EtcdLocation): Promise<EtcdState> {
  const path = etcdDatabasePath(location.dataDirectory)
  const database = await readingFile(files, path, async (file) => {
    const snapshot = await EtcdSnapshot.open(file)
    const { auth, alarms, appliedIndex } = snapshot
    const mayRejectPuts = auth.isEnabled || alarms.length > 0
    const revision = Math.max(snapshot.revision, snapshot.compactedRevision)
    return { ...(await snapshot.cluster()), appliedIndex, revision, mayRejectPuts, alarms, auth }
  }).catch((cause: unknown) => {
    throw new Error(`${path}: ${messageOf(cause)}`, { cause })
  })
  // The corrupt copy could be the one that is loaded, and so replace the intact ones.
  const corrupt = database.alarms.find(({ kind }) => kind === AlarmType.CORRUPT)
  if (corrupt !== undefined) {
    throw new Error(
      `etcd has a CORRUPT alarm for member ${toHexId(corrupt.memberId)}; ${advise('replace-corrupt-etcd-member')}`,
    )
  }
  const snapshot = await readRaftSnapshot(files, dirname(path))
  const range = { entriesAfter: database.appliedIndex, changesAfter: snapshot.index }
  const log = await readEtcdLog(files, location.walDirectory, range)
  const progress = progressOf(database, log, location.wasShutDown && !log.isTorn)
  const last = Math.max(log.commit, progress.appliedIndex)
  const changes = log.changes.filter(({ index }) => index <= last)
  const members = location.members ?? currentMembers(snapshot.members, changes, database)
  const { memberId, clusterId, term } = log
  if (members.every(({ id }) => id !== memberId)) {
    throw new Error(
      `member ${toHexId(memberId)} was removed from etcd's cluster, or has not joined it yet`,
    )
  }
  const sorted = members.toSorted((left, right) => (left.id < right.id ? -1 : 1))
  return {
    memberId,
    clusterId,
    members: sorted,
    term,
    revision: database.revision,
    isAuthEnabled: database.auth.isEnabled,
    ...progress,
  }
}

interface Database {
  /** etcd's consistent index. */
  readonly appliedIndex: number
  /** The cluster version. */
  readonly version: string | undefined
  readonly mayRejectPuts: boolean
}

/**
 * A member that was shut down has recorded the commit index of everything that it acknowledged, so
 * its later entries are proposals that found no quorum. After a crash, any entry may be committed.
 */
function progressOf(
  database: Database,
  log: EtcdLog,
  wasShutDown: boolean,
): Pick<EtcdState, 'appliedIndex' | 'neededIndex'> {
  const { appliedIndex } = database
  const entries = log.entries.filter(({ index }) => !wasShutDown || index <= log.commit)
  const lastChange = entries.findLast(({ effect }) => effect !== 'none')?.index ?? 0
  if (log.snapshotIndex > appliedIndex) {
    return { appliedIndex, neededIndex: Math.max(lastChange, log.snapshotIndex) }
  }
  if (wasShutDown && wereAppliedSilently(database, entries)) {
    return { appliedIndex: Math.max(appliedIndex, log.commit), neededIndex: 0 }
  }
  return { appliedIndex, neededIndex: lastChange }
}

/** etcd takes at most this much of the committed log at a time, and finishes it before it exits. */
const applyBatchBytes = 1024 * 1024

/**
 * Before 3.5, etcd stores its index only when a key or user changes. Lease grants, compactions and
 * failed requests leave it behind. A put that cannot have failed shows that the database is stale.
 */
function wereAppliedSilently(database: Database, committed: EtcdLog['entries']): boolean {
  if (!/^3\.[0-4]\./.test(database.version ?? '3.4.0')) return false
  if (committed.reduce((sum, { bytes }) => sum + bytes, 0) > applyBatchBytes) return false
  const effects = new Set(committed.map(({ effect }) => effect))
  return !effects.has('put') || effects.has('gate') || database.mayRejectPuts
}
