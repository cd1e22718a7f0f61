import { messageOf } from '../../base/errors/errors.js'
import { RateLimitedLogger } from '../../base/logging/logger.js'
import { pause } from '../../base/time/clock.js'
import { PeerClusterRequest } from '../../wire/index.js'
import type { ClusterMember } from '../data-directory/data-directory.js'
import { PeerHost } from '../peer-host.js'
import type { IdentifiedStartup } from '../startup.js'
import { agreementOf, type Responses } from './agreement.js'
import type { SeedSource } from './source.js'

const pollIntervalMs = 100
/** Members rarely start at the same instant. */
const quietMs = 3000
/** Time for the others to collect this member's offer, and so to fail for the same reason. */
const lingerMs = 10 * pollIntervalMs

export type SeedStartup = Pick<IdentifiedStartup, 'configuration' | 'environment' | 'tls' | 'work'>

/** Returns when this member has loaded the source, or may start empty. See the README. */
export async function seed(startup: SeedStartup, source: SeedSource): Promise<void> {
  const { identity, offer } = source
  const ignore = () => {}
  const peers = await PeerHost.open({
    ...startup,
    identity,
    members: identity.initialMembers,
    hasData: false,
    identities: undefined,
    seeding: { offer },
    // The start that follows learns these again.
    onRemoved: ignore,
    onReplaced: ignore,
    onOutvoted: ignore,
  })
  try {
    await agreeAndLoad(startup, source, peers)
  } finally {
    await peers.close()
  }
}

async function agreeAndLoad(
  { environment: { clock, logger, signal } }: SeedStartup,
  source: SeedSource,
  peers: PeerHost,
): Promise<void> {
  const { identity, description } = source
  const warnings = new RateLimitedLogger(logger, clock)
  const nameOf = (id: bigint) => identity.initialMembers.find((each) => each.id === id)?.name
  let quietSinceMs = clock.nowMs()
  let loaderId: bigint | undefined
  for (; ; await pause(clock, pollIntervalMs, signal)) {
    const { responses, errors } = await poll(source, peers)
    signal?.throwIfAborted()
    const agreement = agreementOf(identity.clusterId, responses, source.revision)
    if (agreement.kind === 'started') return source.follow?.(loaderId !== undefined)
    if (agreement.kind === 'agreed') {
      const problem = source.problemWith?.(agreement.offers)
      if (problem !== undefined) {
        await pause(clock, lingerMs, signal)
        throw problem
      }
      if (agreement.loaderId === identity.memberId) return source.load(agreement.offers)
      if (loaderId !== agreement.loaderId) {
        logger.info(`another member is loading ${description}`, {
          name: nameOf(agreement.loaderId),
        })
      }
      loaderId = agreement.loaderId
      // The loader is briefly unreachable when it has finished.
      quietSinceMs = clock.nowMs()
    } else if (clock.nowMs() - quietSinceMs >= quietMs) {
      const reasonOf = (id: bigint) =>
        responses.get(id)?.clusterId === identity.clusterId
          ? `started without ${description}`
          : (errors.get(id) ?? 'cluster ID mismatch')
      const missing = agreement.missing.map((id) => `${nameOf(id)}: ${reasonOf(id)}`)
      const hint =
        'start them with the same flags, and without --initial-cluster-state existing or --replace; one of them may still have newer data'
      warnings.warn(`waiting for all members before loading ${description}`, { missing, hint })
    }
  }
}

async function poll(
  { identity: { clusterId, memberId, initialMembers }, offer }: SeedSource,
  peers: PeerHost,
): Promise<{ responses: Responses; errors: ReadonlyMap<bigint, string> }> {
  const request = PeerClusterRequest.create({ wantsSeedOffer: true })
  const errors = new Map<bigint, string>()
  const ask = async ({ id, peerUrls }: ClusterMember) => {
    if (id === memberId) return { clusterId, seedOffer: offer }
    for (const url of peerUrls) {
      try {
        return await peers.describeCluster(url, request)
      } catch (error) {
        errors.set(id, messageOf(error))
      }
    }
    return undefined
  }
  const responses = initialMembers.map(async (member) => [member.id, await ask(member)] as const)
  return { responses: new Map(await Promise.all(responses)), errors }
}
