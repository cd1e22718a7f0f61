import type { ConnectionOptions } from 'node:tls'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import { clusterIdOf } from '../../base/ids.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { backedOffMs, maxTimeoutDoublings, peerTimeouts } from '../../consensus/peers/index.js'
import { type PeerCluster, type PeerClusterMember, PeerClusterRequest } from '../../wire/index.js'
import { comparePeerUrls, type MemberConfiguration } from '../configuration/index.js'
import type { ClusterMember, MemberIdentity } from '../data-directory/data-directory.js'
import type { MemberNetwork } from '../environment.js'

export interface FoundCluster {
  readonly identity: MemberIdentity
  /** Current members, including this one. */
  readonly members: readonly ClusterMember[]
}

export interface FindClusterOptions {
  readonly clock: Clock
  readonly network: Pick<MemberNetwork, 'describeCluster' | 'lookUp'>
  readonly tls: () => ConnectionOptions
  readonly signal: AbortSignal | undefined
  /** The ID under which this member stored the data that it is discarding. */
  readonly formerId?: bigint | undefined
  /** Default: two request timeouts plus the time for which the replaced member must be unreachable. */
  readonly timeoutMs?: number
}

/** The member that was asked may not have applied the addition yet. */
const retryIntervalMs = 200

/**
 * Asks the other members in `--initial-cluster` for the cluster's identity and the ID assigned to
 * this member.
 * @throws MetastoreError `data-directory-unusable`, with instructions for the operator
 */
export async function findCluster(
  configuration: MemberConfiguration,
  { clock, network, tls, signal, formerId, timeoutMs }: FindClusterOptions,
): Promise<FoundCluster> {
  const { name, engine, initialCluster, replaceAfterMs } = configuration
  const { initialAdvertisePeerUrls: ownUrls } = configuration
  const others = initialCluster.filter((member) => member.name !== name)
  const urls = others.flatMap(({ peerUrls }) => peerUrls)
  const { requestTimeoutMs } = peerTimeouts(configuration.electionTimeoutMs)
  const endMs = clock.nowMs() + (timeoutMs ?? 2 * requestTimeoutMs + replaceAfterMs)
  let slowRounds = 0
  while (true) {
    const limits = { timeoutMs: backedOffMs(requestTimeoutMs, slowRounds), signal }
    let timeouts = 0
    // Report every error, so that an unreachable member does not hide why the others rejected the
    // request.
    const problems = new Set(others.length === 0 ? ['--initial-cluster lists no other member'] : [])
    for (const url of urls) {
      signal?.throwIfAborted()
      const startMs = clock.nowMs()
      try {
        const ask = (request: Partial<PeerClusterRequest>) =>
          network.describeCluster(url, PeerClusterRequest.create(request), tls, limits)
        const cluster = await requestId(configuration, {
          ask,
          lookUp: (host) => network.lookUp(host, signal),
          formerId,
        })
        const { clusterId, joiningId: memberId } = cluster
        if (memberId !== 0n) {
          const initialMembers = cluster.founders.map(clusterMember)
          const identity = { name, engine, clusterId, memberId, initialMembers }
          return { identity, members: cluster.members.map(clusterMember) }
        }
        const flag = `--peer-urls=${ownUrls.join(',')}`
        problems.add(
          `the cluster has no member with these URLs; run: metastore member add ${name} ${flag}`,
        )
      } catch (error) {
        problems.add(messageOf(error))
        // Timers can fire up to a millisecond early.
        if (clock.nowMs() - startMs >= limits.timeoutMs - 1) timeouts++
      }
    }
    signal?.throwIfAborted()
    if (timeouts > 0) slowRounds++
    // No member has responded, but a longer timeout may still succeed.
    const mayBeSlow = timeouts === urls.length && slowRounds <= maxTimeoutDoublings
    if (others.length === 0 || (clock.nowMs() >= endMs && !mayBeSlow)) {
      const message = `cannot join a cluster: ${[...problems].join('; ')}`
      throw new MetastoreError('data-directory-unusable', message)
    }
    await pause(clock, retryIntervalMs, signal)
  }
}

interface IdRequestOptions extends Pick<FindClusterOptions, 'formerId'> {
  readonly ask: (request: Partial<PeerClusterRequest>) => Promise<PeerCluster>
  readonly lookUp: MemberNetwork['lookUp']
}

/** Asks one peer for this member's ID. `joiningId` is 0 if an operator must add the member first. */
async function requestId(
  configuration: MemberConfiguration,
  { ask, lookUp, formerId }: IdRequestOptions,
): Promise<PeerCluster> {
  const { name, replacedMember: replaces, replaceAfterMs: silentMs } = configuration
  const peerUrls = [...configuration.initialAdvertisePeerUrls]
  const cluster = await ask(replaces === '' ? { name, peerUrls } : {})
  if (replaces === '' && cluster.joiningId !== 0n) return cluster
  // A removed member has nothing to replace, as after --force-new-cluster. It joins as a new one.
  const wasRemoved = replaces === name && !isListed(cluster, { name, peerUrls, formerId })
  if (replaces !== '' && !wasRemoved) {
    // A request that fails here may still be executed later. Tying it to the current members
    // keeps it from removing the one that a later request adds.
    return ask({ name, peerUrls, replaces, silentMs, membershipId: membershipIdOf(cluster) })
  }
  const added = await addedUrls(cluster, peerUrls, lookUp)
  return added === undefined ? { ...cluster, joiningId: 0n } : ask({ name, peerUrls: added })
}

/** Whether the cluster still has the member that ran under this ID or name, or at these URLs. */
function isListed(
  { members }: PeerCluster,
  own: Pick<ClusterMember, 'name' | 'peerUrls'> & Pick<FindClusterOptions, 'formerId'>,
): boolean {
  return members.some(({ memberId, name, peerUrls }) => {
    if (memberId === own.formerId || name === own.name) return true
    return name !== '' && peerUrls.some((url) => own.peerUrls.includes(url))
  })
}

/** Returns the URLs of a member that has not started yet, if they resolve as `ownUrls` do. */
async function addedUrls(
  { members }: PeerCluster,
  ownUrls: readonly string[],
  lookUp: MemberNetwork['lookUp'],
): Promise<string[] | undefined> {
  for (const { name, peerUrls } of members) {
    if (name !== '') continue
    if ((await comparePeerUrls(ownUrls, peerUrls, lookUp)) === 'same') return [...peerUrls]
  }
  return undefined
}

function membershipIdOf({ members }: PeerCluster): bigint {
  return clusterIdOf(members.map(({ memberId }) => memberId))
}

function clusterMember({ memberId: id, name, peerUrls }: PeerClusterMember): ClusterMember {
  return { id, name, peerUrls }
}
