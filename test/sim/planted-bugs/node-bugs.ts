import type { FileHandle } from '../../../src/base/disk/file-system.js'
import { DuplicateFilter } from '../../../src/consensus/driver/proposals/forwarded-proposals.js'
import { LinearizableReads } from '../../../src/consensus/driver/read-index.js'
import type { ReadState } from '../../../src/consensus/raft/index.js'
import { ProgressTracker } from '../../../src/consensus/raft/progress.js'
import { Raft } from '../../../src/consensus/raft/raft.js'
import { RaftState } from '../../../src/consensus/raft/raft-state.js'
import { patch, patchAll } from '../check/patch.js'
import { SimulatedDisk } from '../simulated-disk.js'
import { reliableNetwork } from '../world/network.js'
import type { PlantedBug } from './planted-bug.js'

type Confirm = (this: LinearizableReads, state: ReadState, applied: number) => void

export const nodeBugs: readonly PlantedBug[] = [
  {
    name: 'forwarded proposal proposed twice',
    effect: 'a leader accepts duplicates of a proposal message',
    members: 3,
    inject: () => patch<() => boolean>(DuplicateFilter.prototype, 'isFirst', () => () => true),
  },
  {
    name: 'read ID ignored',
    effect: 'any read response confirms the pending read of a follower',
    members: 3,
    scenario: {
      faults: [],
      clients: 8,
      thinkMs: 20,
      conditions: {
        ...reliableNetwork,
        maxDelayMs: 20,
        duplicatedPerThousand: 500,
        slowPerThousand: 100,
        slowMs: 200,
        ordered: false,
      },
    },
    inject: ignoreReadIds,
  },
  {
    name: 'read served before apply',
    effect: 'a confirmed read does not wait for the read index to be applied',
    members: 3,
    inject: () =>
      patch<Confirm>(LinearizableReads.prototype, 'confirm', (confirm) => {
        return function (state, applied) {
          confirm.call(this, { ...state, index: 0 }, applied)
        }
      }),
  },
  {
    name: 'commit without a quorum',
    effect: 'an entry stored on any one member is considered committed',
    members: 3,
    inject: () =>
      patch<(this: ProgressTracker) => number>(
        ProgressTracker.prototype,
        'quorumMatchIndex',
        () => {
          return function () {
            return Math.max(this.own.match, ...[...this.others()].map(([, { match }]) => match))
          }
        },
      ),
  },
  {
    name: 'two votes in a term',
    effect: 'a member forgets its vote',
    members: 5,
    inject: () => patch<() => void>(RaftState.prototype, 'voteFor', () => () => {}),
  },
  {
    name: 'snapshots not synced',
    effect: 'a snapshot is considered durable before it is synced',
    members: 3,
    inject: () =>
      patch<(path: string, mode: string) => Promise<FileHandle>>(
        SimulatedDisk.prototype,
        'open',
        (open) => {
          return async function (this: SimulatedDisk, path, mode) {
            const handle = await open.call(this, path, mode)
            return path.includes('/snapshots/') ? { ...handle, sync: async () => {} } : handle
          }
        },
      ),
  },
]

/** Replaces the ID of each confirmation with that of the latest round, as passed to `readIndex`. */
function ignoreReadIds(): () => void {
  const roundIds = new WeakMap<LinearizableReads, number>()
  let starting: LinearizableReads | undefined
  return patchAll(
    () =>
      patch<LinearizableReads['startRound']>(LinearizableReads.prototype, 'startRound', (start) => {
        return function (this: LinearizableReads, raft) {
          starting = this
          start.call(this, raft)
          starting = undefined
        }
      }),
    () =>
      patch<Raft['readIndex']>(Raft.prototype, 'readIndex', (readIndex) => {
        return function (this: Raft, id) {
          if (starting !== undefined) roundIds.set(starting, id)
          return readIndex.call(this, id)
        }
      }),
    () =>
      patch<Confirm>(LinearizableReads.prototype, 'confirm', (confirm) => {
        return function (state, applied) {
          confirm.call(this, { ...state, requestId: roundIds.get(this) ?? 0 }, applied)
        }
      }),
  )
}
