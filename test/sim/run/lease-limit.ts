import { LeaseShare } from '../../../src/store/lease/lease-share.js'

/**
 * Lets each user have two leases, until the returned function is called. A storage quota that is
 * small enough for this would raise NOSPACE.
 */
export function limitLeases(): () => void {
  const { prototype } = LeaseShare
  const original = Object.getOwnPropertyDescriptor(prototype, 'limit')
  Object.defineProperty(prototype, 'limit', { get: () => 2 })
  return () => Object.defineProperty(prototype, 'limit', original)
}
