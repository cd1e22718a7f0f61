// What a member that a recovery has left behind tells the recovered cluster before it exits.

import {
  type Ancestry,
  encodeOffer,
  readAncestry,
  recoveredKey,
  writeOffer,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { abortable, toAbortSignal } from '../../../base/async/cancel-signal.js'
import { withDeadline } from '../../../base/time/clock.js'
import { isPeerUrl } from '../../../consensus/peers/index.js'
import { openTls } from '../../../member/decide/decide-start.js'
import { readDiskState } from '../../../member/decide/read-disk.js'
import { peerConnectionOptions } from '../../../member/peers/peer-connections.js'
import type { ConnectedStartup, Startup } from '../../../member/startup.js'
import type { PeerCluster, PeerClusterRequest } from '../../../wire/index.js'
import { mayGetReports, withReport } from '../ancestry/awaited.js'
import { type Machine, machineOf } from '../ancestry/offers.js'
import { reportedHistory } from '../ancestry/peer-history.js'
import { lookAtLocal } from './look-local.js'

/** For each of the two rounds of requests. A report that fails is repeated at the next start. */
const timeoutMs = 2000
const maxUrls = 64

/**
 * Reports the writes that the recovered cluster lacks, if there are any. Call once the data directory is closed.
 * @param known the members that the store has listed, if it was open
 */
export async function reportStrandedWrites(
  given: Startup,
  known: readonly Machine[],
): Promise<void> {
  const { configuration, environment } = given
  const state = await readDiskState(given)
  if (state.kind !== 'data') return
  const { clusterId, initialMembers } = state.identity
  const startup = { ...given, tls: await openTls(given) }
  const listed = [...known, ...configuration.initialCluster, ...initialMembers]
  const [responses, archived = []] = await Promise.all([
    askAll(startup, listed, {}),
    inBackup(startup, (target, signal) => readAncestry(target, recoveredKey(clusterId), signal)),
  ])
  const peers = responses.filter((each) => each.clusterId === clusterId)
  const ancestries: Ancestry[] = [
    archived,
    ...peers.map((each) => reportedHistory(each)?.ancestry ?? []),
  ]
  const recoveries = ancestries.flatMap((ancestry) => {
    const fork = ancestry.at(-1)
    return fork && mayGetReports(fork) ? { fork, ancestry } : []
  })
  // After an ordinary removal, this saves reading the data.
  if (recoveries.length === 0) return
  const { local } = await lookAtLocal(configuration, environment)
  if (local.kind !== 'data') return
  const offer = { ...machineOf(configuration), history: local.history }
  if (recoveries.every(({ fork, ancestry }) => withReport(fork, ancestry, offer) === fork)) return
  environment.logger.warn('this member has writes that the recovered cluster lacks', {
    revision: local.history.end.revision,
  })
  const members = peers.flatMap((each) => each.members)
  await Promise.all([
    askAll(startup, members, { strandedOffer: encodeOffer(offer) }),
    inBackup(startup, (target, signal) => writeOffer(target, offer, signal)),
  ])
}

/** Omits the members that do not respond. */
async function askAll(
  startup: ConnectedStartup,
  members: readonly Machine[],
  request: Partial<PeerClusterRequest>,
): Promise<PeerCluster[]> {
  const { network, signal } = startup.environment
  const urls = new Set(members.flatMap(({ peerUrls }) => peerUrls).filter(isPeerUrl))
  const responses = [...urls].slice(0, maxUrls).map((url) => {
    const describer = network.openDescriber(url, () => peerConnectionOptions(startup))
    return describer
      .describe(request, { timeoutMs, signal })
      .catch(() => [])
      .finally(() => describer.close())
  })
  return (await Promise.all(responses)).flat()
}

/** Returns undefined without a continuous backup, or if that fails. */
async function inBackup<T>(
  { backupTarget, configuration, environment: { clock, signal } }: Startup,
  use: (target: Target, signal: AbortSignal) => Promise<T>,
): Promise<T | undefined> {
  if (backupTarget === undefined || !configuration.backups?.continuous) return undefined
  return withDeadline({ clock, timeoutMs, signal }, (source) =>
    abortable(use(backupTarget, toAbortSignal(source)), source),
  ).catch(() => undefined)
}
