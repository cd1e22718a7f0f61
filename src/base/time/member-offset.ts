/**
 * Returns how far this member shifts its background work, from 0 up to but excluding 1. Members
 * apply the same entries, so they would otherwise all be slow at once, which a quorum cannot hide.
 */
export type MemberOffset = () => number

/** Three members start a second apart, which outlasts a flush or a typical sweep. */
export const offsetWindowMs = 3000

/** Spaces the members evenly in the order of their IDs. A single member has offset 0. */
export function offsetAmong(members: readonly { readonly id: bigint }[], memberId: bigint): number {
  const others = members.filter(({ id }) => id !== memberId)
  return others.filter(({ id }) => id < memberId).length / (others.length + 1)
}
