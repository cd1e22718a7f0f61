// Whether a recovery has turned authentication off without the operator's confirmation. It is pure.

import type { Ancestry } from '../../../archive/format/index.js'

/** Every fork counts, because a later recovery finds authentication off and so turns nothing off. */
export function hasTurnedAuthOff(ancestry: Ancestry): boolean {
  return ancestry.some(({ turnedAuthOff }) => turnedAuthOff)
}

/** Records that the operator has enabled authentication, or confirmed that it stays off. */
export function withAuthDecided(ancestry: Ancestry): Ancestry {
  return ancestry.map(({ turnedAuthOff: _, ...fork }) => fork)
}
