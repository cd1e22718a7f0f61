import type { SeedOffer } from '../../wire/index.js'
import type { MemberIdentity } from '../data-directory/member-identity.js'
import type { Offers } from './agreement.js'

export interface SeedSource {
  /** Completes "before loading …" in the log. */
  readonly description: string
  readonly identity: MemberIdentity
  readonly offer: SeedOffer
  /** Of this member's own copy. It never follows a cluster that started from an earlier one. */
  readonly revision?: number
  /** Runs on every member that has seen all offers. Says why the cluster must not be seeded. */
  problemWith?(offers: Offers): Error | undefined
  /** Runs on one member. Creates its data directory, unless there is nothing to load. */
  load(offers: Offers): Promise<void>
  /**
   * Runs instead on the other members, before they start empty.
   * @param wereAllEmpty whether this member saw every offer
   */
  follow?(wereAllEmpty: boolean): Promise<void>
}
