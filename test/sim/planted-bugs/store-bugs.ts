import type { HeapItem } from '../../../src/base/collections/min-heap.js'
import type { SnapshotCapture } from '../../../src/consensus/driver/index.js'
import { SnapshotStore } from '../../../src/consensus/driver/snapshots/snapshot-store.js'
import type { SnapshotMetadata } from '../../../src/consensus/raft/index.js'
import { DueBatches } from '../../../src/store/lease/due-batches.js'
import { LeaseCheckpoints, type TimedLease } from '../../../src/store/lease/lease-checkpoints.js'
import type { ApplyOutcome } from '../../../src/store/mvcc/commands/outcome.js'
import { AttachedKeys } from '../../../src/store/mvcc/key-index/attached-keys.js'
import { KeyRecords } from '../../../src/store/mvcc/key-index/key-records.js'
import { Tombstones } from '../../../src/store/mvcc/key-index/tombstones.js'
import { KeyValueState } from '../../../src/store/mvcc/key-value-state.js'
import type { RevisionEvents } from '../../../src/store/mvcc/reads/history.js'
import { SyncedWatchers } from '../../../src/store/watch/synced-watchers.js'
import { HubStream } from '../../../src/store/watch/watch-stream.js'
import {
  Command,
  type PutRequest,
  PutResponse,
  RequestOp,
  TxnRequest,
  type TxnResponse,
} from '../../../src/wire/index.js'
import { patch } from '../check/patch.js'
import { SimulatedDisk } from '../simulated-disk.js'
import { SimulatedEngine } from '../world/engine.js'
import type { PlantedBug } from './planted-bug.js'

type Apply = (
  this: KeyValueState,
  index: number,
  term: number,
  command: Command | undefined,
) => ApplyOutcome | undefined | Promise<ApplyOutcome>

type Save = (
  this: SnapshotStore,
  capture: SnapshotCapture,
  metadata: SnapshotMetadata,
) => Promise<number>

interface DueLease extends TimedLease {
  deadlineMs: number
  rank: number
}

type Start = (this: DueBatches<HeapItem>, items: Iterable<HeapItem>) => void

export const storeBugs: readonly PlantedBug[] = [
  {
    name: 'applied twice',
    effect: 'one put in 64 is applied twice',
    members: 1,
    inject: () =>
      patch<Apply>(KeyValueState.prototype, 'apply', (apply) => {
        return function (index, term, command) {
          const put = command?.put
          if (put === undefined || index % 64 !== 0) return apply.call(this, index, term, command)
          const outcome = apply.call(this, index, term, Command.create({ txn: twice(put) }))
          return outcome instanceof Promise ? outcome.then(asPut) : outcome && asPut(outcome)
        }
      }),
  },
  {
    name: 'snapshot without its last entry',
    effect: 'a snapshot claims one more entry than it contains',
    members: 1,
    inject: () =>
      patch<Save>(SnapshotStore.prototype, 'save', (save) => {
        return function (capture, metadata) {
          return save.call(this, capture, { ...metadata, index: metadata.index + 1 })
        }
      }),
  },
  {
    name: 'concurrent engine batches',
    effect: 'batches are written concurrently and complete in any order',
    members: 1,
    inject: () =>
      patch<(this: SimulatedEngine) => void>(SimulatedEngine.prototype, 'launchLater', () => {
        return function () {
          const engine = this as unknown as {
            clock: { schedule(delayMs: number, callback: () => void): void }
            random: { below(bound: number): number }
            launch(): void
          }
          engine.clock.schedule(engine.random.below(25), () => engine.launch())
        }
      }),
  },
  {
    name: 'directories not synced',
    effect: 'new directory entries are not synced',
    members: 1,
    inject: () =>
      patch<() => Promise<void>>(SimulatedDisk.prototype, 'syncDirectory', () => async () => {}),
  },
  {
    name: 'lease extension lost',
    effect: 'a new leader keeps the lease deadlines it had as a follower',
    members: 3,
    inject: () => {
      // `Lessor.promote` asks for each lease's TTL just before extending it, then starts expiry.
      const before = new Map<DueLease, number>()
      const remember = patch<(this: LeaseCheckpoints, lease: DueLease) => number>(
        LeaseCheckpoints.prototype,
        'secondsLeft',
        (secondsLeft) => {
          return function (lease) {
            before.set(lease, lease.deadlineMs)
            return secondsLeft.call(this, lease)
          }
        },
      )
      const restore = patch<Start>(DueBatches.prototype, 'start', (start) => {
        return function (items) {
          for (const [lease, deadlineMs] of before) {
            lease.deadlineMs = deadlineMs
            lease.rank = deadlineMs
          }
          before.clear()
          start.call(this, items)
        }
      })
      return () => {
        restore()
        remember()
      }
    },
  },
  {
    name: 'wrong row from the cache',
    effect: 'one cache lookup in 8 returns the preceding row',
    members: 1,
    inject: () =>
      patch<(this: KeyRecords, record: number, place: number) => void>(
        KeyRecords.prototype,
        'setCachedRow',
        (setCachedRow) => {
          let rows = 0
          let before = 0
          return function (record, place) {
            setCachedRow.call(this, record, ++rows % 8 === 0 ? before : place)
            before = place
          }
        },
      ),
  },
  {
    name: 'keys outlive their lease',
    effect: 'a revoked lease leaves its keys behind',
    members: 1,
    inject: () => patch<() => Buffer[]>(AttachedKeys.prototype, 'of', () => () => []),
  },
  {
    name: 'watch progress ahead of events',
    effect: 'an unsynced watcher is notified of progress before its events are delivered',
    members: 1,
    inject: () => patch<() => boolean>(HubStream.prototype, 'canSendProgress', () => () => true),
  },
  {
    name: 'live revisions merged',
    effect: 'a watcher that is up to date gets several revisions in one response',
    members: 1,
    inject: () =>
      patch<SyncedWatchers['add']>(SyncedWatchers.prototype, 'add', (add) => {
        return function (this: SyncedWatchers, watcher) {
          add.call(this, watcher)
          watcher.mergesRevisions = true
        }
      }),
  },
  {
    name: 'watch event lost',
    effect: 'one revision in 32 does not reach synced watchers',
    members: 1,
    inject: () =>
      patch<(this: SyncedWatchers, batch: RevisionEvents) => void>(
        SyncedWatchers.prototype,
        'publish',
        (publish) => {
          return function (batch) {
            if (batch.revision % 32 !== 0) publish.call(this, batch)
          }
        },
      ),
  },
  {
    name: 'compaction drops a needed tombstone',
    effect: 'compaction also removes the tombstone at the compacted revision',
    members: 1,
    inject: () =>
      patch<Tombstones['canSweep']>(Tombstones.prototype, 'canSweep', (canSweep) => {
        return function (this: Tombstones, revision) {
          return canSweep.call(this, revision + 1)
        }
      }),
  },
]

function twice(put: PutRequest): TxnRequest {
  const operation = RequestOp.create({ requestPut: put })
  return TxnRequest.create({ success: [operation, operation] })
}

function asPut(outcome: ApplyOutcome): ApplyOutcome {
  const { revision, eventCount, affectedKeys, events } = outcome
  const { header, responses } = outcome.response as TxnResponse
  const response = PutResponse.create({ header, prevKv: responses?.[0]?.responsePut?.prevKv })
  return responses === undefined
    ? outcome
    : { response, revision, eventCount, affectedKeys, events }
}
