import type { SpaceGuard } from '../../base/disk/disk-guard.js'
import type { Clock } from '../../base/time/clock.js'
import type { MemberId, Raft } from '../raft/index.js'
import type { LogStorage } from '../wal/log-storage.js'
import type { WriteStall } from '../wal/write-stall.js'
import type { NodeSettings, ProposalLimits, RaftNodeOptions } from './options.js'
import type { StateStorage } from './proposals/write-throttle.js'
import type { SnapshotStore } from './snapshots/snapshot-store.js'
import type { StateMachine } from './state-machine.js'
import type { Transport } from './transport.js'

/** What the components of one node share. Each declares the part that it uses. */
export interface NodeContext extends NodeSettings {
  readonly memberId: MemberId
  readonly raft: Raft
  readonly log: LogStorage
  readonly stall: WriteStall
  readonly space: SpaceGuard
  /** Present if the state machine is in memory and the member has a data directory. */
  readonly snapshots: SnapshotStore | undefined
  readonly clock: Clock
  readonly limits: ProposalLimits
  /** The default timeout for requests. */
  readonly timeoutMs: number
  readonly stateMachine: StateMachine
  readonly stateStorage?: StateStorage | undefined
  /** Schedules the Ready loop. */
  readonly onWork: () => void
  /** Undefined if there are no other members. */
  readonly transport: Transport | undefined
  /** A random number for this run of the process. Responses to an earlier run are ignored. */
  readonly run: number
  /** Returns a new id for each ReadIndex round. */
  readonly nextId: () => number
  readonly onDropped?: RaftNodeOptions['onDropped']
  readonly onLeaderChange?: RaftNodeOptions['onLeaderChange']
  /** Called on a fatal error. */
  readonly onFailure: (cause: unknown) => void
  /** Called once this member's removal has been applied. */
  readonly onRemoved: () => void
}
