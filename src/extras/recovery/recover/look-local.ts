import { join } from 'node:path'
import { decodeAncestry } from '../../../archive/format/index.js'
import { DirectoryInUse } from '../../../base/disk/directory-errors.js'
import { readWholeFile } from '../../../base/disk/file-system.js'
import { readIdentities } from '../../../member/admission/identities-file.js'
import type { MemberConfiguration } from '../../../member/configuration/index.js'
import { isDamage } from '../../../member/data-directory/damage.js'
import { DataDirectory } from '../../../member/data-directory/data-directory.js'
import { recordFileName } from '../../../member/data-directory/entries.js'
import {
  type DirectoryLocation,
  locationOf,
  unusable,
} from '../../../member/data-directory/location.js'
import { Markers } from '../../../member/data-directory/markers.js'
import type { MemberIdentity } from '../../../member/data-directory/member-identity.js'
import { readRecord } from '../../../member/data-directory/member-record.js'
import { readRecoveryRecord } from '../../../member/data-directory/recovery-record.js'
import { locationWithin } from '../../../member/data-directory/swap.js'
import { inspectDisk } from '../../../member/decide/inspect-disk.js'
import type { MemberEnvironment } from '../../../member/environment.js'
import { migrationAdvice } from '../../../member/etcd/etcd-source.js'
import { MemoryEngine } from '../../../store/engine/index.js'
import { readStoppedStore } from '../../../store/index.js'
import { epochsOfCopy, standingsIn } from '../../../topics/controller/index.js'
import { readReplicaCopies } from '../../../topics/partitions/index.js'
import { withAncestry } from '../ancestry/compare.js'
import { originOf, timelinesOf } from '../ancestry/peer-history.js'
import type { LocalData, LocalFacts, LocalReplica, RecoveryFacts } from './facts.js'

type Environment = Pick<MemberEnvironment, 'clock' | 'disk'>

/**
 * Reads the member's data. LevelDB reorganizes its files when it is opened, but no row or log entry changes.
 * @throws MetastoreError `data-directory-unusable` or `program-too-old`, as a start would
 */
export async function lookAtLocal(
  configuration: MemberConfiguration,
  environment: Environment,
): Promise<Pick<RecoveryFacts, 'local' | 'prepared' | 'restored'>> {
  const place = locationOf(configuration, environment.disk)
  const location = place.dataDirectory
  const record = await readRecoveryRecord(place)
  const found = await readWithReplicas(place, environment)
  if (record === undefined || found.kind === 'running') return { local: found }
  const { own, isMoved } = record
  // A log that lists the joining member has everything that the cluster had before it.
  const hasJoined = found.kind === 'data' && found.members.some(({ id }) => id === found.memberId)
  if (record.kind === 'join' && !record.awaitsSeed && isMoved && hasJoined) return { local: found }
  const isSeed = record.kind === 'seed'
  const prepared = isSeed && found.kind !== 'data' ? { ...record, isReady: false } : record
  const moved = own?.copy && (await readWithReplicas(locationWithin(place, own.copy), environment))
  const local = isMoved ? moved || ({ kind: 'empty', location } as const) : found
  const restored = isMoved && found.kind === 'data' ? found : undefined
  if (local.kind !== 'data') return { local, prepared, restored }
  const isForced = own?.isForced === true || (isSeed && !isMoved && record.stage === 'forcing')
  const history = own && (isForced || isMoved) ? own.history : local.history
  // A seed must not promise entries that its disk has lost since.
  const isShort = isSeed && !isMoved && history.end.index < (own?.history.end.index ?? 0)
  return {
    local: { ...local, history, isForced, copy: own?.copy },
    prepared: isShort ? { ...prepared, isReady: false } : prepared,
    restored,
  }
}

export function partitionsOf({ walDirectory, dataDirectory }: DirectoryLocation): string {
  return join(walDirectory ?? dataDirectory, 'partitions')
}

/** Whose log and partitions the directories have, even if the rest is damaged. */
export async function readLogOwner(place: DirectoryLocation): Promise<MemberIdentity | undefined> {
  const { disk, walDirectory, dataDirectory, engine } = place
  const path = join(walDirectory ?? dataDirectory, recordFileName)
  if (!(await disk.fileSystem.exists(path))) return undefined
  const text = (await readWholeFile(disk.fileSystem, path)).toString()
  const owner = readRecord(text, engine, walDirectory === undefined ? 'everything' : 'log')
  return typeof owner === 'object' ? owner : undefined
}

async function readReplicas(
  place: DirectoryLocation,
  { topics }: LocalData,
): Promise<LocalReplica[]> {
  if (topics === undefined) return []
  const copies = await readReplicaCopies(place.disk.fileSystem, partitionsOf(place))
  return [...copies].flatMap(([groupId, copy]) => {
    const { firstOffset, endOffset } = copy.records
    const standing = topics.standings.get(groupId)
    if (standing === undefined || endOffset === firstOffset) return []
    const epochs = epochsOfCopy(copy, standing, topics.origins[0] ?? '')
    return { groupId, epochs, firstOffset, endOffset, committedOffset: copy.committedOffset }
  })
}

async function readWithReplicas(
  place: DirectoryLocation,
  environment: Environment,
): Promise<LocalFacts> {
  const found = await readPlace(place, environment)
  return found.kind === 'data' ? { ...found, replicas: await readReplicas(place, found) } : found
}

export async function readPlace(
  place: DirectoryLocation,
  environment: Environment,
): Promise<LocalFacts> {
  const location = place.dataDirectory
  let clusterId: bigint | undefined
  try {
    const state = await inspectDisk(place)
    if (state.kind === 'etcd') throw unusable(place, `contains etcd data; ${migrationAdvice}`)
    if (state.kind !== 'data') return { kind: 'empty', location }
    clusterId = state.identity.clusterId
    return await readData(place, environment)
  } catch (error) {
    if (error instanceof DirectoryInUse) return { kind: 'running', location }
    if (!isDamage(error)) throw error
    return { kind: 'damaged', location, problem: error.message, clusterId }
  }
}

async function readData(
  place: DirectoryLocation,
  { clock, disk }: Environment,
): Promise<LocalFacts> {
  const location = place.dataDirectory
  const directory = await DataDirectory.open(place)
  try {
    const { identity, storage, levelFolder: folder } = directory
    const { clusterId, memberId } = identity
    // A member does not start with a corrupt file.
    await readIdentities(storage)
    const engine =
      identity.engine === 'memory'
        ? new MemoryEngine(clock.nextTurn)
        : await disk.openEngine({ folder, verifiedAtOpenBytes: Number.POSITIVE_INFINITY })
    const options = { ...identity, engine, storage, pause: clock.nextTurn }
    const stored = await readStoppedStore(options).finally(() => engine.close())
    if (stored === undefined) return { kind: 'empty', location }
    const { auth, hasLeases, lastGap, topicMetadata, ...rest } = stored
    const { members, bootstrap, ancestry, committedVoters, ...log } = rest
    const markers = new Markers(disk.fileSystem, location)
    const memberIds = members.map(({ id }) => id)
    const origins = bootstrap ? [originOf(clusterId, bootstrap)] : []
    const isForked =
      (await markers.has('overruled', memberId)) || (await markers.has('outvoted', memberId))
    const isRemoved = !memberIds.includes(memberId) || (await markers.has('removed', memberId))
    const history = withAncestry(
      { ...log, clusterId, origins, memberIds, isForked },
      decodeAncestry(ancestry),
    )
    return {
      kind: 'data',
      location,
      memberId,
      members,
      history,
      auth,
      hasLeases,
      lastGap,
      topics: log.hasTopics
        ? { standings: standingsIn(topicMetadata), origins: timelinesOf(clusterId, bootstrap) }
        : undefined,
      isRemoved,
      isForced: false,
      committedVoters,
    }
  } finally {
    await directory.close()
  }
}
