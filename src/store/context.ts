import type { MemoryBudget } from '../base/budgets/memory-budget.js'
import type { Logger } from '../base/logging/logger.js'
import type { Random } from '../base/random.js'
import type { Clock } from '../base/time/clock.js'
import type { RaftNode } from '../consensus/driver/index.js'
import type { Engine } from './engine/index.js'
import type { ReadBudget } from './kv/read-budget.js'
import type { LeaseShare } from './lease/lease-share.js'
import type { Members, MemberVersions } from './membership/members.js'
import type { Proposer } from './proposer.js'
import type { Headers, ReplicatedState } from './replicated-state.js'
import type { RuleGate } from './rules/rule-gate.js'

/** What the services of one store share. */
export interface StoreContext {
  readonly engine: Engine
  readonly state: ReplicatedState
  readonly node: RaftNode
  readonly headers: Headers
  readonly proposer: Proposer
  readonly ruleGate: RuleGate
  readonly leaseShare: LeaseShare
  readonly members: Members
  readonly versions: MemberVersions
  readonly budget: MemoryBudget
  readonly reads: ReadBudget
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  /** Yields to the event loop. */
  readonly nextTurn: () => Promise<void>
  /** Pauses between steps of background work, for longer while writes are in flight. */
  readonly backgroundTurn: () => Promise<void>
  /** Called on the member that proposed a write that no client asked for. */
  readonly onOwnWrite?:
    | ((action: 'Lease.Expire' | 'KV.AutoCompact', request: object, response: unknown) => void)
    | undefined
}
