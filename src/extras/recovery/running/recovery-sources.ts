import { decodeAncestry } from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { TargetCalls } from '../../../archive/writer/index.js'
import { type CancelSignal, toAbortSignal } from '../../../base/async/cancel-signal.js'
import { toHexId } from '../../../base/ids.js'
import { randomPositiveId } from '../../../base/random.js'
import { directoryOf } from '../../../member/decide/read-disk.js'
import type { OpenedData } from '../../../member/open/open-data.js'
import type { ArchivedEnds, RecoverySources } from '../../../topics/controller/index.js'
import { absentMembers, withReturned } from '../ancestry/awaited.js'
import { originOf, timelinesOf } from '../ancestry/peer-history.js'
import { loadRecovery } from '../recover/load-steps.js'

const readTimeoutMs = 60_000

export function recoverySourcesOf(
  data: OpenedData,
  archivedEnds: Promise<ArchivedEnds> = Promise.resolve(new Map()),
): RecoverySources {
  const { environment, store, recovery, backupTarget: target } = data
  const { clusterId } = data.identity
  const { random } = environment
  const location = directoryOf(data)
  return {
    // A restore has recorded its holds already.
    isSeeding:
      recovery?.seed?.stage === 'serving' &&
      recovery.seed.source === 'local' &&
      store.status.isPrefixReserved,
    origin: () =>
      store.status.recorded.bootstrap && originOf(clusterId, store.status.recorded.bootstrap),
    newEpochId: () => toHexId(randomPositiveId(random)),
    absent() {
      const fork = decodeAncestry(store.status.recorded.ancestry)?.at(-1)
      const members = fork ? absentMembers(withReturned(fork, store.cluster.members.list())) : []
      return members.map(({ id, name }) => name || toHexId(id))
    },
    async readDisks() {
      if (location === undefined) return new Map()
      return (await loadRecovery()).readSetAsideDisks(location, environment, clusterId)
    },
    archivedEnds,
    backup: location && target && backupSourceOf(data, target),
  }
}

function backupSourceOf(
  { environment, store, peers, identity }: OpenedData,
  target: Target,
): RecoverySources['backup'] {
  const descent = () => ({
    origins: timelinesOf(identity.clusterId, store.status.recorded.bootstrap),
    ancestors: (decodeAncestry(store.status.recorded.ancestry) ?? []).flatMap(
      ({ parent }) => parent.origins,
    ),
  })
  const shared = (signal: CancelSignal) => ({
    target: new TargetCalls(environment.clock, signal).limitReads(target, readTimeoutMs),
    owner: peers.directory,
    dateMs: environment.clock.dateMs,
    signal: toAbortSignal(signal),
  })
  return {
    ends: async (wanted, signal) =>
      (await loadRecovery()).readSavedEnds(shared(signal), descent(), wanted),
    read: async (wanted, signal) =>
      (await loadRecovery()).readSavedCopies(shared(signal), descent(), wanted),
  }
}
