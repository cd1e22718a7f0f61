import { decodeAncestry } from '../../archive/format/index.js'
import { toAbortSignal } from '../../base/async/cancel-signal.js'
import { toHexId } from '../../base/ids.js'
import { randomPositiveId } from '../../base/random.js'
import type { RecoverySources } from '../../topics/controller/index.js'
import { absentMembers, withReturned } from '../ancestry/awaited.js'
import { directoryOf } from '../decide/read-disk.js'
import type { OpenedData } from '../open/open-data.js'
import { originOf, timelinesOf } from '../peers/peer-history.js'
import { loadRecovery } from '../recover/load-steps.js'

export function recoverySourcesOf(data: OpenedData): RecoverySources {
  const { environment, store, recovery, peers, backupTarget: target } = data
  const { clusterId } = data.identity
  const { clock, random } = environment
  const location = directoryOf(data)
  return {
    // A restore has recorded its holds already.
    isSeeding:
      recovery?.seed?.stage === 'serving' &&
      recovery.seed.source === 'local' &&
      store.isPrefixReserved,
    origin: () => store.recorded.bootstrap && originOf(clusterId, store.recorded.bootstrap),
    newEpochId: () => toHexId(randomPositiveId(random)),
    absent() {
      const fork = decodeAncestry(store.recorded.ancestry)?.at(-1)
      const members = fork ? absentMembers(withReturned(fork, store.cluster.members.list())) : []
      return members.map(({ id, name }) => name || toHexId(id))
    },
    async readDisks() {
      if (location === undefined) return new Map()
      return (await loadRecovery(environment)).readSetAsideDisks(location, environment, clusterId)
    },
    backup: target && {
      async read(wanted, signal) {
        const shared = {
          target,
          owner: peers.directory,
          dateMs: clock.dateMs,
          signal: toAbortSignal(signal),
        }
        const origins = timelinesOf(clusterId, store.recorded.bootstrap)
        return (await loadRecovery(environment)).readSavedCopies(shared, origins, wanted)
      },
    },
  }
}
