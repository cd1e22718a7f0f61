import { type Caller, program } from '../../../src/base/caller.js'
import type { Random } from '../../../src/base/random.js'
import type { ReplicatedStore, Store } from '../../../src/store/index.js'
import type { Bound } from '../../support/bound-store.js'
import type { AppliedLog } from '../check/applied-log.js'
import type { History } from '../check/history.js'
import type { LeaseChecker } from '../check/lease-checker.js'
import type { SimulatedClock } from '../simulated-clock.js'
import type { Serving, SimulatedMember } from './member.js'
import type { Scenario } from './scenario.js'

/** The outcome of a request: a response, an error, or neither if the member's process stops. */
export interface CallResult<T> {
  readonly outcome: T | undefined
  readonly error: unknown
}

/**
 * Returns the caller as if identified by a certificate. Without a user, the caller is the embedding
 * program.
 */
export function callerOf({ auth }: Bound<Store>, user: string | undefined): Caller {
  return user === undefined
    ? program
    : auth.identify(() => ({ token: undefined, commonName: user }))
}

/** The clients' view of the run. */
export class ClientWorld {
  /** Tells clients to stop after their current operation. */
  over = false
  /** The number of completed membership changes. */
  membersChanged = 0

  constructor(
    readonly clock: SimulatedClock,
    readonly random: Random,
    readonly scenario: Scenario,
    readonly members: readonly SimulatedMember[],
    readonly history: History,
    readonly appliedLog: AppliedLog,
    readonly leases: LeaseChecker,
    readonly note: (text: string) => void,
    /** Fails the run if the promise rejects. */
    readonly inBackground: (life: Promise<void>) => void,
  ) {}

  anyMember(): SimulatedMember {
    return this.members[this.random.below(this.members.length)] as SimulatedMember
  }

  wait(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.clock.schedule(delayMs, resolve))
  }

  /** Delivers a request to the process once it is not paused. */
  call<T>(
    member: SimulatedMember,
    { process, store }: Serving,
    ask: (store: Bound<ReplicatedStore>) => Promise<T>,
  ): Promise<CallResult<T>> {
    return new Promise((resolve) => {
      const forget = member.onEnd(() => resolve({ outcome: undefined, error: undefined }))
      const end = (result: CallResult<T>) => {
        forget()
        resolve(result)
      }
      process.run(() => {
        ask(store).then(
          (outcome) => end({ outcome, error: undefined }),
          (error: unknown) => end({ outcome: undefined, error }),
        )
      })
    })
  }
}
