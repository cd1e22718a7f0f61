import { LeaseService } from '../../../src/wire/generated/services.js'
import {
  LeaseGrantRequest,
  LeaseLeasesRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
} from '../../../src/wire/index.js'
import type { Draw } from './draw.js'
import type { KnownState } from './known-state.js'
import { call, type Operation } from './operation.js'

const ids: readonly bigint[] = [1n, 2n, 3n, 4n, 0x7fff_ffff_ffff_fff0n, -7n]
const briefId = 50n
const largestTtl = 9_000_000_000

export function drawLeaseOperations(draw: Draw, known: KnownState): Operation[] {
  return draw.weighted<() => Operation[]>([
    [30, () => [drawGrant(draw)]],
    [12, () => [revoke(drawId(draw, known))]],
    [16, () => [drawTimeToLive(draw, known)]],
    [16, () => [{ kind: 'keep-alive', leaseId: drawId(draw, known) }]],
    [14, () => [call('leases', LeaseService.leaseLeases, LeaseLeasesRequest.create())]],
    [6, () => [{ kind: 'unnamed-lease', ttl: 1000 }]],
    // Revoke immediately, because such a short lease would expire at an unpredictable time.
    [6, () => [grant(briefId, draw.pick([1, 0, -5])), revoke(briefId)]],
  ])()
}

/** The TTLs of different IDs are far apart, because the lease list is sorted by expiry. */
function drawGrant(draw: Draw): Operation {
  const index = draw.between(0, ids.length - 1)
  const ttl = draw.weighted([
    [92, 10_000 + 1000 * index],
    [4, largestTtl + 1],
    [4, largestTtl],
  ])
  return ttl === largestTtl ? grant(60n, ttl) : grant(ids[index] ?? 1n, ttl)
}

function drawTimeToLive(draw: Draw, known: KnownState): Operation {
  const request = LeaseTimeToLiveRequest.create({
    id: drawId(draw, known),
    keys: draw.chance(60),
  })
  return call('time to live', LeaseService.leaseTimeToLive, request)
}

function drawId(draw: Draw, known: KnownState): bigint {
  if (known.leases.size === 0 || draw.chance(15)) return draw.pick([99n, 0n, ...ids])
  return draw.pick([...known.leases])
}

function grant(id: bigint, ttl: number): Operation {
  return call('grant', LeaseService.leaseGrant, LeaseGrantRequest.create({ id, ttl }))
}

function revoke(id: bigint): Operation {
  return call('revoke', LeaseService.leaseRevoke, LeaseRevokeRequest.create({ id }))
}
