import { join } from 'node:path'
import { advise } from '../../domain/remedies/advise.js'
import { isAdmitted } from '../admission/identities.js'
import { readIdentities } from '../admission/identities-file.js'
import { type DirectoryLocation, locationOf, unusable } from '../data-directory/location.js'
import { laterMemberId } from '../data-directory/markers.js'
import { unfinishedRestore } from '../data-directory/survey.js'
import {
  OutdatedStart,
  recordedLossError,
  recordedMismatchError,
  removedError,
  startError,
  supersededError,
  withSpentForce,
} from '../errors.js'
import { type EtcdSource, migrationAdvice, openEtcdSource } from '../etcd/etcd-source.js'
import type { Startup } from '../startup.js'
import { type DiskFacts, identityFromFlags } from './facts.js'
import { type DiskState, inspectDisk } from './inspect-disk.js'

export interface FoundDisk {
  readonly disk: DiskFacts
  /** Holds etcd's lock. The caller closes it. */
  readonly etcd?: EtcdSource
}

/** Undefined for a member without a data directory. */
export function directoryOf({
  configuration,
  environment,
}: Startup): DirectoryLocation | undefined {
  if (configuration.dataDirectory === undefined) return undefined
  const version = environment.tuning?.release?.version
  return { ...locationOf(configuration, environment.disk), version }
}

export async function readDiskState(startup: Startup): Promise<DiskState> {
  const location = directoryOf(startup)
  if (location !== undefined) return inspectDisk(location)
  const log = startup.environment.disk.logStorage
  if (!(await log?.fileSystem.exists(join(log.directory, 'log')))) return { kind: 'empty' }
  return { kind: 'data', identity: identityFromFlags(startup.configuration), isFromEtcd: false }
}

/**
 * Combines the directory's state with what the member has learned about it. Does not modify the disk.
 * @param failure why the previous attempt in this process has stopped
 */
export async function readDisk(
  startup: Startup,
  state: DiskState,
  failure: Error | undefined,
): Promise<FoundDisk> {
  const { configuration, environment, markers } = startup
  const lost = (error: Error): FoundDisk => ({ disk: { kind: 'lost', error } })
  if (failure && (failure instanceof OutdatedStart || state.kind !== 'data')) return lost(failure)
  switch (state.kind) {
    case 'etcd': {
      if (configuration.migrateFromEtcd) {
        const etcd = await openEtcdSource(configuration, environment)
        return { disk: { kind: 'etcd', identity: etcd.identity, offer: etcd.offer }, etcd }
      }
      if (!state.restoredIdentity)
        throw unusable(locationOf(configuration, environment.disk), notMigrated)
      return { disk: { kind: 'etcd-restore', identity: state.restoredIdentity } }
    }
    case 'interrupted':
      return lost(startError(configuration, 'data-directory-unusable', unfinishedRestore))
    case 'imported-data-lost':
      return lost(startError(configuration, 'data-lost', importedDataLost))
    case 'empty': {
      // The ID depends on the token but not on the list, so only a new token creates a new cluster.
      const { memberId } = identityFromFlags(configuration)
      const isJoining = (await markers.list('joining')).length > 0
      if (isJoining || (await markers.has('data-lost', memberId)))
        return lost(recordedLossError(configuration, memberId))
      const laterIds = await markers.list('added-later')
      const names = configuration.initialCluster.map(({ name }) => name)
      const addedLater = names.filter((name) => laterIds.includes(laterMemberId(name)))
      return { disk: { kind: 'empty', addedLater } }
    }
    case 'data': {
      const { identity } = state
      const isLost = await markers.has('data-lost', identity.memberId)
      if (isLost && !(await hasHeldData(startup)))
        return lost(recordedLossError(configuration, identity.memberId))
      if (failure) return { disk: { kind: 'damaged', identity, error: failure } }
      const isOutvoted = await markers.has('outvoted', identity.memberId)
      const wasForced = await markers.has('forced', identity.memberId)
      const own = { identity, wasForced }
      const isSuperseded = await markers.has('superseded', identity.memberId)
      const cause = (await markers.has('removed', identity.memberId))
        ? isSuperseded
          ? supersededError(configuration, identity)
          : removedError(configuration, identity)
        : isOutvoted && recordedMismatchError(configuration)
      if (!cause) return { disk: { kind: 'data', ...own } }
      const error =
        wasForced && configuration.forceNewCluster ? withSpentForce(cause, configuration) : cause
      return { disk: { kind: 'second-cluster', ...own, error } }
    }
  }
}

const notMigrated = `contains etcd data that is not a fresh snapshot restore; ${migrationAdvice}`
const importedDataLost = `the data imported from etcd is gone; ${advise('replace-or-import-again')}`

/** An operator may have copied the lost data back, beside the marker. */
async function hasHeldData({ configuration, environment }: Startup): Promise<boolean> {
  const directory = configuration.walDirectory ?? configuration.dataDirectory
  const { fileSystem } = environment.disk
  const own = directory && (await readIdentities({ fileSystem, directory }))
  return own ? isAdmitted(own) || own.restoredRevision > 0 : configuration.forceNewCluster
}
