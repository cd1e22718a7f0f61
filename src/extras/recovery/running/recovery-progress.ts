import {
  type Ancestry,
  type AwaitedMember,
  decodeAncestry,
  decodeOffer,
  encodeAncestry,
  type Fork,
  type Offer,
  readOffers,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { Job } from '../../../base/async/jobs.js'
import { toHexId } from '../../../base/ids.js'
import { withDeadline } from '../../../base/time/clock.js'
import { type Problem, problem } from '../../../domain/problems/kinds.js'
import type { PeerHost } from '../../../member/peers/peer-host.js'
import type { IdentifiedStartup } from '../../../member/startup.js'
import type { MemberInfo, ReplicatedStore } from '../../../store/index.js'
import {
  absentMembers,
  mayGetReports,
  returningLearner,
  strandedMembers,
  votersOf,
  withRemoved,
  withReport,
  withReturned,
} from '../ancestry/awaited.js'

const timeoutMs = 10_000
const offersPauseMs = 5000
/** An address that no member takes over is watched for good, and each look costs a listing. */
const completeOffersPauseMs = 60_000

/** Reports what the latest recovery still waits for. The leader records its progress in the fork. */
export class RecoveryProgress {
  readonly #startup: IdentifiedStartup
  readonly #store: ReplicatedStore
  #decoded: { readonly text: string; readonly ancestry: Ancestry } = { text: '', ancestry: [] }
  #offersDueMs = 0

  constructor(startup: IdentifiedStartup, store: ReplicatedStore, peers: PeerHost) {
    this.#startup = startup
    this.#store = store
    peers.onReport = async (text) => {
      const offer = decodeOffer(text)
      if (offer) await this.#record([offer], undefined)
    }
    store.cluster.amendAtRemoval(
      (text, members, id) => this.#amended(text, (fork) => withRemoved(fork, members, id)),
      (id) => {
        const fork = this.#fork
        return fork && returningLearner(fork, store.cluster.members.list(), id)?.id
      },
    )
    const returns = new Job('noting the members that return after a recovery', {
      clock: startup.environment.clock,
      isLeader: this.#isLeader,
      run: (closing) => this.#record([], closing),
      // The next run tries again.
      onError: () => {},
    })
    startup.cleanup.defer(() => returns.close())
  }

  /** Only the leader reads them, after a recovery. A failing backup is reported elsewhere. */
  async readOffersIfDue(target: Target, signal: AbortSignal): Promise<void> {
    const nowMs = this.#startup.environment.clock.nowMs()
    if (!this.#isLeader() || nowMs < this.#offersDueMs) return
    const fork = this.#fork
    const isComplete = fork?.awaited?.voters === 0
    this.#offersDueMs = nowMs + (isComplete ? completeOffersPauseMs : offersPauseMs)
    if (fork === undefined || !mayGetReports(fork)) return
    const offers = await readOffers(target, signal).catch(() => [])
    // The write may wait for a quorum, which must not hold up the caller.
    if (offers.length > 0) this.#record(offers, signal).catch(() => {})
  }

  /** The members that {@link problems} name, and that `member remove` therefore accepts. */
  get awaited(): AwaitedMember[] {
    const fork = this.#fork
    return fork ? [...new Set([...absentMembers(fork), ...strandedMembers(fork)])] : []
  }

  get problems(): Problem[] {
    const fork = this.#fork
    if (fork === undefined) return []
    const stranded = strandedMembers(fork).map(({ id, name, peerUrls, strandedRevision }) =>
      problem(
        'writes-stranded',
        `former member ${name} (ID ${toHexId(id)}) at ${peerUrls.join(', ')} has writes, up to its revision ${strandedRevision}, that this cluster lacks`,
      ),
    )
    const absent = absentMembers(fork).map(({ id, name }) => name || toHexId(id))
    if (absent.length === 0) return stranded
    const { length } = votersOf(this.#store.cluster.members.list())
    const detail = `the cluster has ${length} of its ${fork.awaited?.voters} voting members; still missing: ${absent.sort().join(', ')}`
    return [...stranded, problem('recovery-incomplete', detail)]
  }

  readonly #isLeader = (): boolean => this.#store.getRaftStatus().state === 'leader'

  /** Includes returns that the leader has yet to record. */
  get #fork(): Fork | undefined {
    const store = this.#store
    const fork = store.gate.isOpen ? this.#decode(store.status.recorded.ancestry).at(-1) : undefined
    return fork && withReturned(fork, store.cluster.members.list())
  }

  #decode(text: string): Ancestry {
    if (text !== this.#decoded.text) this.#decoded = { text, ancestry: decodeAncestry(text) ?? [] }
    return this.#decoded.ancestry
  }

  #amended(text: string, amend: (fork: Fork, ancestry: Ancestry) => Fork): string {
    const ancestry = this.#decode(text)
    const fork = ancestry.at(-1)
    if (fork === undefined) return text
    const amended = encodeAncestry(ancestry.with(-1, amend(fork, ancestry)))
    return amended === encodeAncestry(ancestry) ? text : amended
  }

  async #record(offers: readonly Offer[], signal: CancelSignal | undefined): Promise<void> {
    const { environment, identity, recovery } = this.#startup
    // Until then, the data of a seed has the fork of the recovery before.
    if (!this.#isLeader() || recovery?.seed?.stage === 'forcing') return
    const own = offers.filter(({ history }) => history?.clusterId === identity.clusterId)
    const amend = (text: string, members: readonly MemberInfo[]) =>
      this.#amended(text, (fork, ancestry) =>
        withReturned(
          own.reduce((reported, offer) => withReport(reported, ancestry, offer), fork),
          members,
        ),
      )
    const { cluster, status } = this.#store
    const recorded = status.recorded.ancestry
    if (amend(recorded, cluster.members.list()) === recorded) return
    await withDeadline({ clock: environment.clock, timeoutMs, signal }, (source) =>
      cluster.amendAncestry(amend, source),
    )
  }
}
