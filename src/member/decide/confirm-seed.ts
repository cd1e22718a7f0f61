import { isUnstartedSeed } from '../data-directory/recovery-record.js'
import type { PeerHost } from '../peers/peer-host.js'
import type { IdentifiedStartup } from '../startup.js'
import { decide, pollIntervalMs } from './decide.js'
import { peersToAsk } from './find-members.js'
import { Inquiry } from './inquiry.js'

/**
 * Repeats a seed's decision before its store opens, because it was unreachable between its two peer
 * listeners. Each seed asks only once it listens for good, so the later of two always finds the earlier.
 * @throws MetastoreError `data-directory-unusable` if another member recovers the cluster
 */
export async function confirmSeed(startup: IdentifiedStartup, peers: PeerHost): Promise<void> {
  if (!isUnstartedSeed(startup.recovery?.record)) return
  const inquiry = new Inquiry(
    startup,
    { kind: 'data', identity: startup.identity },
    [],
    pollIntervalMs,
  )
  if (peersToAsk(inquiry.facts).length > 0) await peers.listen()
  await decide(startup, inquiry, async () => {}).finally(inquiry.close)
}
