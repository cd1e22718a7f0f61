import type { Clock } from '../../../base/time/clock.js'
import type { Transport } from '../../../consensus/driver/index.js'
import type { ReadyLoop } from '../../../consensus/driver/ready-loop.js'
import type { Configuration, MemberId, Raft } from '../../../consensus/raft/index.js'
import type { Records } from '../records/records.js'
import type { Integrity } from '../recovery/integrity.js'
import { intactSeed, type Seed, takeoverRequest } from '../recovery/quorumless.js'
import { survey } from '../recovery/replica-reports.js'

const timeoutMs = 2_000

interface TakeoverOptions {
  readonly memberId: MemberId
  readonly raft: Raft
  readonly loop: Pick<ReadyLoop, 'guard' | 'run'>
  readonly integrity: Pick<Integrity, 'report'>
  readonly records: Pick<Records, 'endOffset'>
  readonly transport: Transport
  readonly clock: Clock
}

/** Restarts a group that has lost its quorum for good, from an intact replica. */
export class Takeover {
  readonly #options: TakeoverOptions

  constructor(options: TakeoverOptions) {
    this.#options = options
  }

  /** The current configuration and those in the log. Undefined while entries are being applied. */
  get configurations(): readonly Configuration[] | undefined {
    const { applied, commit } = this.#options.raft.status()
    return applied < commit ? undefined : this.#report.configurations
  }

  /** Compares the logs of `survivors`. See {@link intactSeed}. */
  async findSeed(survivors: readonly MemberId[]): Promise<Seed | undefined> {
    const { memberId, transport, clock } = this.#options
    const others = survivors.filter((id) => id !== memberId)
    const request = { kind: 'inspect', term: 0 } as const
    const { reports } = await survey(others, request, { transport, clock, timeoutMs })
    return intactSeed(new Map(reports).set(memberId, this.#report), survivors)
  }

  /** Makes this replica the only voter, in a history that is later than the term `after`. */
  begin(after: number): void {
    const { memberId, raft, loop } = this.#options
    loop.guard(() => {
      raft.step(takeoverRequest(memberId, this.#report, after))
      loop.run()
    })
  }

  get #report() {
    const { integrity, records } = this.#options
    return integrity.report(records.endOffset)
  }
}
