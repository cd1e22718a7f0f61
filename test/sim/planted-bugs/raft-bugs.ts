import { type HardState, type Message, Raft } from '../../../src/consensus/raft/index.js'
import type { LeaderState } from '../../../src/consensus/raft/raft-state.js'
import type { LogWrite } from '../../../src/consensus/wal/log-storage.js'
import { Replay } from '../../../src/consensus/wal/recovery.js'
import { WriteAheadLog } from '../../../src/consensus/wal/wal.js'
import { coreOf } from '../check/core-of.js'
import { patch, patchAll } from '../check/patch.js'
import { reliableNetwork } from '../world/network.js'
import type { PlantedBug } from './planted-bug.js'

type Append = (this: WriteAheadLog, write: LogWrite) => Promise<void>
type Step = (this: Raft, message: Message) => void

/** A network that delays half of all messages. */
const late = {
  ...reliableNetwork,
  maxDelayMs: 30,
  slowPerThousand: 500,
  slowMs: 2500,
  ordered: false,
}

/**
 * Makes a leader act as if it had committed an entry in its term, for the duration of one core
 * call.
 */
function withoutTermStart<Args extends unknown[], Result>(
  original: (this: Raft, ...args: Args) => Result,
) {
  return function (this: Raft, ...args: Args): Result {
    const leaderState = coreOf(this).leaderState as { termStartIndex: number } | undefined
    if (leaderState === undefined) return original.apply(this, args)
    const { termStartIndex } = leaderState
    leaderState.termStartIndex = 0
    try {
      return original.apply(this, args)
    } finally {
      leaderState.termStartIndex = termStartIndex
    }
  }
}

export const raftBugs: readonly PlantedBug[] = [
  {
    name: 'acknowledged before the sync',
    effect: 'a log append is considered durable as soon as it is submitted',
    members: 1,
    inject: () =>
      patch<Append>(WriteAheadLog.prototype, 'append', (append) => {
        return async function (write) {
          append.call(this, write).catch(() => {})
        }
      }),
  },
  {
    name: 'vote without a sync',
    effect: 'a hard state change is not synced before the response is sent',
    members: 3,
    inject: () =>
      patch<Append>(WriteAheadLog.prototype, 'append', (append) => {
        return function (write) {
          return append.call(this, { ...write, mustSync: write.entries.length > 0 })
        }
      }),
  },
  {
    name: 'vote forgotten',
    effect: 'a member forgets its vote on restart',
    members: 5,
    scenario: {
      faults: ['crash-after-vote'],
      faultIntervalMs: 800,
      conditions: { ...late, slowMs: 300 },
    },
    inject: () =>
      patch<(this: Replay, state: HardState) => void>(Replay.prototype, 'hardState', (take) => {
        return function (state) {
          take.call(this, { ...state, vote: 0n })
        }
      }),
  },
  {
    name: 'old term committed by count',
    effect: 'a leader commits entries from earlier terms as soon as a quorum has them',
    members: 3,
    // A follower must persist the new leader's first entry before the leader does.
    scenario: {
      faults: ['transfer', 'crash'],
      faultIntervalMs: 700,
      clients: 8,
      thinkMs: 20,
      conditions: { ...reliableNetwork, minDelayMs: 0.01, maxDelayMs: 0.1 },
    },
    inject: () =>
      patchAll(
        () => patch<Step>(Raft.prototype, 'step', withoutTermStart),
        () =>
          patch<(this: Raft, index: number, term: number) => void>(
            Raft.prototype,
            'persisted',
            withoutTermStart,
          ),
      ),
  },
  {
    name: 'ReadIndex before the first commit',
    effect: 'a new leader serves reads before committing an entry in its term',
    members: 3,
    inject: () =>
      patchAll(
        () => patch<(this: Raft) => boolean>(Raft.prototype, 'hasReady', withoutTermStart),
        () => patch<(this: Raft) => object>(Raft.prototype, 'ready', withoutTermStart),
      ),
  },
  {
    name: 'ReadIndex confirmed by a stale heartbeat',
    effect: 'any heartbeat response confirms all reads',
    members: 3,
    scenario: {
      faults: ['isolate-except-in-flight'],
      faultIntervalMs: 3000,
      faultPhaseMs: 60_000,
      clients: 8,
      watchers: 0,
      thinkMs: 60,
      clientTimeoutMs: 50,
      weights: {
        put: 1,
        delete: 0,
        txn: 0,
        read: 6,
        'read-all': 0,
        serializable: 0,
        'read-past': 0,
        compact: 0,
        lease: 0,
      },
      conditions: { ...reliableNetwork, slowPerThousand: 200, slowMs: 4000, ordered: false },
    },
    inject: () =>
      patch<Step>(Raft.prototype, 'step', (step) => {
        return function (message) {
          const round = coreOf(this).leaderState?.lastReadRound ?? 0
          const any = message.type === 'heartbeat-response'
          step.call(this, any ? { ...message, readRound: round } : message)
        }
      }),
  },
  {
    name: 'stale leader serves reads',
    effect: 'a leader serves reads without confirming its leadership',
    members: 3,
    scenario: {
      faults: ['isolate'],
      faultIntervalMs: 1500,
      faultPhaseMs: 30_000,
      clients: 8,
      watchers: 0,
      thinkMs: 100,
      clientTimeoutMs: 30,
      conditions: reliableNetwork,
    },
    inject: () =>
      patch<(this: Raft, requestId: number) => boolean>(Raft.prototype, 'readIndex', () => {
        return function (requestId) {
          const core = coreOf(this)
          const leaderState: LeaderState | undefined = core.leaderState
          if (leaderState === undefined) return false
          core.outbox.addReadState({ requestId, index: core.log.commit })
          return true
        }
      }),
  },
  {
    name: 'log truncated too far',
    effect: 'log segments are removed before the state machine has persisted their entries',
    members: 1,
    scenario: {
      engines: ['own'],
      faults: ['crash'],
      faultIntervalMs: 400,
      clients: 8,
      thinkMs: 20,
      valueBytes: 1500,
      segmentBytes: 4096,
      catchUpEntries: 4,
      catchUpBytes: 0,
    },
    inject: () =>
      patch<(this: WriteAheadLog, index: number) => Promise<void>>(
        WriteAheadLog.prototype,
        'compact',
        (compact) => {
          return function (index) {
            return compact.call(this, index + 400)
          }
        },
      ),
  },
]
