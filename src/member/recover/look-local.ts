import { hasCode, messageOf } from '../../base/errors/errors.js'
import { MemoryEngine } from '../../store/engine/index.js'
import { readStoppedStore } from '../../store/index.js'
import type { MemberConfiguration } from '../configuration/index.js'
import { DataDirectory } from '../data-directory/data-directory.js'
import { type DirectoryLocation, locationOf, unusable } from '../data-directory/location.js'
import { inUse } from '../data-directory/locked-directories.js'
import { Markers } from '../data-directory/markers.js'
import { readRecoveryRecord } from '../data-directory/recovery-record.js'
import { inspectDisk } from '../decide/inspect-disk.js'
import type { MemberEnvironment } from '../environment.js'
import { migrationAdvice } from '../etcd/etcd-source.js'
import { originOf } from '../peers/peer-history.js'
import type { LocalFacts, RecoveryFacts } from './facts.js'

type Environment = Pick<MemberEnvironment, 'clock' | 'disk'>

/** Any other unusable directory may only have the wrong flags or permissions, so it must not be replaced. */
const lostFiles = /: (member\.json is corrupt|subdirectory "\w+" is missing)$/

/**
 * Reads the member's data. LevelDB reorganizes its files when it is opened, but no row or log entry changes.
 * @throws MetastoreError `data-directory-unusable` or `program-too-old`, as a start would
 */
export async function lookAtLocal(
  configuration: MemberConfiguration,
  environment: Environment,
): Promise<Pick<RecoveryFacts, 'local' | 'prepared'>> {
  const place = locationOf(configuration, environment.disk)
  const location = place.dataDirectory
  const prepared = await readRecoveryRecord(place)
  const withoutData = prepared?.kind === 'seed' ? { ...prepared, isReady: false } : prepared
  let clusterId: bigint | undefined
  try {
    const state = await inspectDisk(place)
    if (state.kind === 'etcd') throw unusable(place, `contains etcd data; ${migrationAdvice}`)
    if (state.kind !== 'data') return { local: { kind: 'empty', location }, prepared: withoutData }
    clusterId = state.identity.clusterId
    const local = await readData(place, environment)
    // Restored data that has never served has no write of its own.
    const isUnused = prepared?.kind === 'seed' && prepared.isReady && prepared.source !== 'local'
    return { local: isUnused ? { kind: 'empty', location } : local, prepared }
  } catch (error) {
    const problem = messageOf(error)
    if (problem.endsWith(inUse)) return { local: { kind: 'running', location } }
    if (!hasCode(error, 'data-corrupt', 'log-corrupt') && !lostFiles.test(problem)) throw error
    return { local: { kind: 'damaged', location, problem, clusterId }, prepared: withoutData }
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
    const engine =
      identity.engine === 'memory'
        ? new MemoryEngine(clock.nextTurn)
        : await disk.openEngine({ folder, verifiedAtOpenBytes: Number.POSITIVE_INFINITY })
    const options = { ...identity, engine, storage, pause: clock.nextTurn }
    const stored = await readStoppedStore(options).finally(() => engine.close())
    if (stored === undefined) return { kind: 'empty', location }
    const { members, bootstrap, ...log } = stored
    const markers = new Markers(disk.fileSystem, location)
    const memberIds = members.map(({ id }) => id)
    const origins = bootstrap ? [originOf(clusterId, bootstrap)] : []
    const isForked =
      (await markers.has('overruled', memberId)) || (await markers.has('outvoted', memberId))
    const isRemoved = !memberIds.includes(memberId) || (await markers.has('removed', memberId))
    const history = { ...log, clusterId, origins, memberIds, isForked }
    return { kind: 'data', location, memberId, members, history, isRemoved }
  } finally {
    await directory.close()
  }
}
