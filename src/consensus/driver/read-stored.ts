import { join } from 'node:path'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Configuration, LogPosition } from '../raft/index.js'
import { NewestSegment } from '../wal/newest-segment.js'
import { listSegments, replayLog, requireOwner, segmentsToReplay } from '../wal/recovery.js'
import { installedSnapshot, loadSnapshot, type StateOwner } from './bootstrap.js'
import { latestConfiguration } from './force-new-cluster.js'
import { maxRetainedBytes } from './log-compactor.js'
import type { NodeStorage } from './options.js'
import { payloadOf, proposalDataOf } from './proposals/envelope.js'

export interface StoredLog {
  /** The entry before the first of {@link entries}. */
  readonly previous: LogPosition
  /** The newest applied entries, and all later ones. */
  readonly entries: readonly (LogPosition & { readonly payload: Buffer })[]
  /** Later entries may be committed too. */
  readonly commit: number
  /** As of the last entry. */
  readonly configuration: Configuration
  /** As of {@link commit}. The node's next election counts these voters. */
  readonly committedConfiguration: Configuration
}

const retain = { entries: 100_000, bytes: maxRetainedBytes }

/**
 * Reads a stopped node's log without changing it, and loads the snapshot of an in-memory state machine.
 * Returns undefined if the node has never had a log.
 * @throws MetastoreError `log-corrupt`, `data-corrupt`, `data-directory-unusable`
 */
export async function readStoredLog(
  owner: StateOwner,
  storage: NodeStorage,
): Promise<StoredLog | undefined> {
  const { fileSystem } = storage
  const directory = join(storage.directory, 'log')
  const { loaded } = await loadSnapshot(owner, storage)
  const { appliedIndex } = owner.stateMachine
  const segments = await listSegments(fileSystem, directory)
  requireOwner(segments, owner, () => 'belongs to another member')
  await NewestSegment.check(fileSystem, directory, segments)
  const needed = segmentsToReplay(segments, appliedIndex, retain)
  const replay = (await replayLog(fileSystem, needed, appliedIndex, retain))?.replay
  if (replay === undefined && appliedIndex === 0) return undefined
  const installed = installedSnapshot(owner, loaded)
  if (installed !== undefined && replay?.lacks(installed)) {
    const { index, term, configuration } = installed
    return {
      previous: { index, term },
      entries: [],
      commit: index,
      configuration,
      committedConfiguration: configuration,
    }
  }
  if (replay?.appliedPosition === undefined) {
    const message = `write-ahead log is damaged: ${directory} lacks the applied index ${appliedIndex}`
    throw new MetastoreError('log-corrupt', message)
  }
  const { previous, entries, currentHardState, currentConfiguration } = replay
  return {
    previous,
    entries: entries.map((each) => ({
      index: each.index,
      term: each.term,
      payload: payloadOf(proposalDataOf(each)),
    })),
    commit: currentHardState.commit,
    configuration: latestConfiguration({ configuration: currentConfiguration, entries }),
    committedConfiguration: latestConfiguration({
      configuration: currentConfiguration,
      entries: entries.filter(({ index }) => index <= currentHardState.commit),
    }),
  }
}
