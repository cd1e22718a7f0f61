import {
  encodeOffer,
  type Offer,
  offerKey,
  writeClaim,
  writeOffer,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { isAccessFailure } from '../../../archive/target/index.js'
import type { SeedRecord } from '../../../member/data-directory/recovery-record.js'
import type { MemberEnvironment } from '../../../member/environment.js'
import { probeForWriter, probeIfWritable } from '../../backup/live-writer.js'
import type { Machine } from '../ancestry/offers.js'
import type { RecoveryFacts } from './facts.js'
import type { SeedPlan } from './plan.js'

/** What a run writes to the continuous backup for the other machines. A failure is a finding. */
export class Register {
  /** Why the backup has rejected a write. No more are tried. */
  problem: string | undefined
  readonly #target: Target | undefined
  readonly #environment: Pick<MemberEnvironment, 'clock' | 'signal'>

  constructor(
    target: Target | undefined,
    environment: Pick<MemberEnvironment, 'clock' | 'signal'>,
  ) {
    this.#target = target
    this.#environment = environment
  }

  isOpen({ backup }: RecoveryFacts): boolean {
    const isReadable = backup?.kind !== 'unreachable' && backup?.kind !== 'locked'
    return backup?.isContinuous === true && isReadable && this.problem === undefined
  }

  /** Writes nothing if `facts` show that the backup has the offer. */
  async offer(facts: RecoveryFacts, offer: Offer): Promise<void> {
    const text = encodeOffer(offer)
    if (facts.backup?.offers?.some((each) => encodeOffer(each) === text)) return
    await this.#write(facts, (target, signal) => writeOffer(target, offer, signal))
  }

  async withdraw(facts: RecoveryFacts, machine: Machine = facts): Promise<void> {
    await this.#write(facts, (target, signal) => target.delete(offerKey(machine), { signal }))
  }

  /** The claim lapses if a cluster has run since `facts` were read. */
  async claim(
    facts: RecoveryFacts,
    { id, clusterId, position, isDeliberate }: SeedRecord,
  ): Promise<void> {
    const { name, peerUrls, backup } = facts
    const ends = [position, ...(backup?.ends ?? [])]
    const dateMs = Math.max(this.#environment.clock.dateMs(), ...ends.map(({ timeMs }) => timeMs))
    const term = Math.max(...ends.map((each) => each.term))
    const replaces = backup?.timelines ?? []
    const claim = { id, name, peerUrls, clusterId, position, isDeliberate, dateMs, term, replaces }
    await this.#write(facts, (target, signal) => writeClaim(target, claim, signal))
  }

  /** A member without continuous backup asks only if it is about to restore that archive, and needs no write access. */
  async hasLiveWriter(facts: RecoveryFacts, { source }: SeedPlan): Promise<boolean> {
    const probe = (target: Target) => probeForWriter(target, this.#environment)
    if (facts.backup?.isContinuous) return (await this.#write(facts, probe)) === true
    if (this.#target === undefined || source !== 'backup' || facts.named) return false
    return probeIfWritable(this.#target, this.#environment)
  }

  async #write<T>(
    facts: RecoveryFacts,
    write: (target: Target, signal: AbortSignal | undefined) => Promise<T>,
  ): Promise<T | undefined> {
    if (this.#target === undefined || !this.isOpen(facts)) return undefined
    try {
      return await write(this.#target, this.#environment.signal)
    } catch (error) {
      if (!isAccessFailure(error)) throw error
      this.problem = error.message
      return undefined
    }
  }
}
