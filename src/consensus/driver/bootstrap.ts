import { join } from 'node:path'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import {
  configurationOf,
  defaultRaftLimits,
  initialHardState,
  type LogPosition,
  Raft,
  type SnapshotMetadata,
} from '../raft/index.js'
import { type LogStorage, MemoryLogStorage, type RecoveredLog } from '../wal/log-storage.js'
import { openWriteAheadLog } from '../wal/wal.js'
import { WriteStall } from '../wal/write-stall.js'
import { isSingleMember } from './applier.js'
import { forceNewCluster } from './force-new-cluster.js'
import { LogRetention, maxRetainedBytes, tailPoolBytes } from './log-compactor.js'
import type { NodeSettings, NodeStorage, RaftNodeOptions } from './options.js'
import {
  decodeSnapshotMetadata,
  type LoadedSnapshot,
  SnapshotStore,
} from './snapshots/snapshot-store.js'
import type { StateMachine } from './state-machine.js'

/** A node's state after recovery from storage. */
export interface BootstrappedNode {
  readonly raft: Raft
  readonly log: LogStorage
  readonly stall: WriteStall
  readonly snapshots: SnapshotStore | undefined
  readonly lastSnapshotBytes: number
  readonly applied: LogPosition
  /** Decides how much of the log is kept for followers. */
  readonly retention: LogRetention
}

export type StateOwner = Pick<RaftNodeOptions, 'stateMachine' | 'groupId' | 'memberId'>

interface StoredSnapshots {
  /** Undefined if the state machine persists its own state. */
  readonly store: SnapshotStore | undefined
  /** The snapshot that the state machine was restored from. */
  readonly loaded: LoadedSnapshot | undefined
}

/**
 * Restores the state machine from the newest snapshot, opens the log, and creates the Raft core.
 */
export async function bootstrap(
  options: RaftNodeOptions,
  settings: NodeSettings,
): Promise<BootstrappedNode> {
  const { storage } = options
  const stall = new WriteStall(options.clock, storage?.space)
  if (storage === undefined) return { ...bootstrapVolatile(options, settings), stall }
  const snapshots = await loadSnapshot(options, storage)
  const { log, recovered } = await openLog(options, settings, storage, snapshots, stall)
  try {
    const { applied, tornTail } = recovered
    if (tornTail !== undefined) {
      const { file, offset } = tornTail
      settings.logger.warn('truncated a torn write at the end of the WAL', { file, offset })
    }
    const term = snapshots.loaded?.metadata.term ?? applied.term
    if (term !== applied.term) {
      const problem = `has term ${applied.term} at index ${applied.index}, but the snapshot has term ${term}`
      throw new MetastoreError('log-corrupt', `write-ahead log is damaged: it ${problem}`)
    }
    return {
      raft: createRaft(options, settings, recovered),
      log,
      stall,
      snapshots: snapshots.store,
      lastSnapshotBytes: snapshots.loaded?.sizeBytes ?? 0,
      applied,
      retention: createRetention(settings, recovered),
    }
  } catch (error) {
    await log.close()
    throw error
  }
}

/** The log position of restored data. The new cluster's log starts after it. */
export const restoredPosition: LogPosition = { index: 1, term: 1 }

/**
 * Creates the log for a member restored from a backup, starting at {@link restoredPosition}. All
 * members must be restored from the same data.
 */
export async function createLogOfRestored(
  options: Pick<RaftNodeOptions, 'groupId' | 'memberId' | 'initialVoters' | 'random'> & {
    readonly storage: NodeStorage
    /** The term to continue from. Default: that of the position. */
    readonly term?: number | undefined
    /** The in-memory state machine to snapshot. Undefined if the data is on disk. */
    readonly inMemory: StateMachine | undefined
  },
): Promise<void> {
  const { storage, inMemory, groupId, memberId, random, term = restoredPosition.term } = options
  const { fileSystem } = storage
  const configuration = configurationOf(options.initialVoters)
  const snapshot = { ...restoredPosition, configuration }
  if (inMemory !== undefined) {
    const directory = join(storage.directory, 'snapshots')
    const store = await SnapshotStore.open({ fileSystem, directory, groupId, memberId })
    const capture = inMemory.capture()
    try {
      await store.save(capture, snapshot)
    } finally {
      capture.close()
    }
  }
  const { log } = await openWriteAheadLog({
    fileSystem,
    groupId,
    memberId,
    configuration,
    random,
    directory: join(storage.directory, 'log'),
    applied: 0,
    retain: { entries: 0, bytes: 0 },
  })
  try {
    const hardState = { term, vote: 0n, commit: restoredPosition.index }
    const write = { snapshot, hardState, entries: [], configuration: undefined, mustSync: true }
    await log.append(write)
  } finally {
    await log.close()
  }
}

/** Returns the last snapshot installed from a peer, if nothing has been applied since. */
export function installedSnapshot(
  { stateMachine }: StateOwner,
  loaded: LoadedSnapshot | undefined,
): SnapshotMetadata | undefined {
  if (stateMachine.persistence === 'in-memory') {
    return loaded?.fromPeer ? loaded.metadata : undefined
  }
  const { snapshotMetadata } = stateMachine
  if (snapshotMetadata === undefined) return undefined
  const metadata = decodeSnapshotMetadata(snapshotMetadata)
  return metadata.index === stateMachine.appliedIndex ? metadata : undefined
}

function bootstrapVolatile(
  options: RaftNodeOptions,
  settings: NodeSettings,
): Omit<BootstrappedNode, 'stall'> {
  invariant(options.stateMachine.appliedIndex === 0, 'the state of a volatile member is empty')
  const applied = { index: 0, term: 0 }
  const recovered: RecoveredLog = {
    hardState: initialHardState,
    configuration: { ...configurationOf(options.initialVoters), index: 0 },
    applied,
    previous: applied,
    entries: [],
    tornTail: undefined,
  }
  return {
    raft: createRaft(options, settings, recovered),
    log: new MemoryLogStorage(),
    snapshots: undefined,
    lastSnapshotBytes: 0,
    applied,
    retention: createRetention(settings, recovered),
  }
}

export async function loadSnapshot(
  { stateMachine, groupId, memberId }: StateOwner,
  storage: NodeStorage,
): Promise<StoredSnapshots> {
  if (stateMachine.persistence !== 'in-memory') return { store: undefined, loaded: undefined }
  const directory = join(storage.directory, 'snapshots')
  const { fileSystem } = storage
  const store = await SnapshotStore.open({ fileSystem, directory, groupId, memberId })
  const loaded = await store.load(async (source) => {
    const restored = await stateMachine.restore(source)
    await restored.install()
  })
  return { store, loaded }
}

async function openLog(
  options: RaftNodeOptions,
  settings: NodeSettings,
  storage: NodeStorage,
  snapshots: StoredSnapshots,
  stall: WriteStall,
) {
  try {
    const { log, recovered: found } = await openWriteAheadLog({
      fileSystem: storage.fileSystem,
      directory: join(storage.directory, 'log'),
      groupId: options.groupId,
      memberId: options.memberId,
      configuration: configurationOf(options.initialVoters),
      applied: options.stateMachine.appliedIndex,
      retain: { entries: settings.catchUpEntries, bytes: maxRetainedBytes },
      skipsOldSegments: settings.catchUpBytes > 0,
      installedSnapshot: installedSnapshot(options, snapshots.loaded),
      random: options.random,
      clock: options.clock,
      onSynced: options.onLogSynced,
      segmentBytes: storage.segmentBytes,
      offset: options.offset,
      marksNewestSegment: storage.marksNewestSegment === true,
      stateFiles:
        snapshots.store === undefined
          ? storage.stateFiles
          : `the newest file in ${join(storage.directory, 'snapshots')}`,
      stall,
    })
    const { memberId, forceNewCluster: forced } = options
    const recovered =
      forced === undefined ? found : await forceNewCluster(log, found, { ...forced, memberId })
    const isSingle = isSingleMember(recovered.configuration)
    return { log, recovered: isSingle ? withoutAppliedEntries(recovered) : recovered }
  } catch (error) {
    const [damaged] = snapshots.store?.damaged ?? []
    throw damaged ?? error
  }
}

/** A single-member group has no followers to retain applied entries for. */
function withoutAppliedEntries(recovered: RecoveredLog): RecoveredLog {
  const { applied, previous, entries } = recovered
  return { ...recovered, previous: applied, entries: entries.slice(applied.index - previous.index) }
}

function createRetention(settings: NodeSettings, recovered: RecoveredLog): LogRetention {
  return new LogRetention(settings.catchUpEntries, recovered, recovered.applied.index)
}

/** Raft starts with the stored commit index, or with the applied index if that is larger. */
function createRaft(
  options: RaftNodeOptions,
  settings: NodeSettings,
  recovered: RecoveredLog,
): Raft {
  const { hardState, applied, previous, entries } = recovered
  const { index: configurationIndex, ...configuration } = recovered.configuration
  const { electionTicks, heartbeatTicks, proposalLimits } = settings
  return new Raft({
    poolBytes: tailPoolBytes,
    id: options.memberId,
    electionTicks,
    heartbeatTicks,
    random: options.random,
    preVote: true,
    checkQuorum: true,
    deferCommitUpdates: true,
    earlyCommit: true,
    configuration,
    configurationIndex,
    hardState,
    log: { previous, entries },
    applied: applied.index,
    limits: { ...defaultRaftLimits, maxUncommittedBytes: proposalLimits.bytes },
  })
}
