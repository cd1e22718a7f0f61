// Gathers the facts, for `metastore recover` and for the start that follows it.

import type { Target } from '../../../archive/target/index.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { isAt } from '../../../base/network/peer-address.js'
import {
  advertisedPeerUrls,
  type MemberConfiguration,
} from '../../../member/configuration/index.js'
import { configuredMembers } from '../../../member/decide/find-members.js'
import type { MemberEnvironment, MemberTls } from '../../../member/environment.js'
import { peerConnectionOptions } from '../../../member/peers/peer-connections.js'
import type { ArchiveRestoreOptions } from '../../backup/restore/restore-archive.js'
import { machineOf } from '../ancestry/offers.js'
import { type RecoveryFacts, storedClusterIds } from './facts.js'
import { lookAtBackup, lookAtPoint, lookAtSnapshot } from './look-backup.js'
import { lookAtLocal } from './look-local.js'
import { queryPeers } from './look-peers.js'
import type { Register } from './register.js'

export type RestoreSource =
  | ({ readonly kind: 'backup' } & Pick<ArchiveRestoreOptions, 'target' | 'point' | 'timeline'>)
  | {
      readonly kind: 'snapshot'
      readonly path: string
      readonly files: Pick<FileSystem, 'open'>
      readonly keyFile?: string | undefined
    }

export interface Run extends Pick<RecoveryFacts, 'command' | 'from' | 'isStarting'> {
  readonly configuration: MemberConfiguration
  readonly environment: Omit<MemberEnvironment, 'onFatal'>
  readonly openTls: () => Promise<MemberTls>
  readonly configured: Target | undefined
  readonly register: Register
  /** What the operator has named, unless that is the local data or the configured backup's latest state. */
  readonly source?: RestoreSource | undefined
  readonly onProgress?: ArchiveRestoreOptions['onProgress'] | undefined
}

export type OwnFacts = Pick<RecoveryFacts, 'local' | 'prepared' | 'restored'>

/** Findings that need not be read again. */
interface Known extends Pick<RecoveryFacts, 'named' | 'backup'> {
  readonly own?: OwnFacts
}

export async function look(run: Run, known: Known = {}): Promise<RecoveryFacts> {
  const { configuration, environment, command, from, source, isStarting = false } = run
  const own = {
    ...machineOf(configuration),
    initialCluster: configuration.initialCluster,
    command,
    from,
    isStarting,
    keyFile: configuration.backups?.keyFile,
    ...(known.own ?? (await lookAtLocal(configuration, environment))),
  }
  if (own.local.kind === 'running') return { ...own, peers: [] }
  const backup = known.backup ?? (await lookAtConfigured(run, own))
  const named =
    known.named ??
    (source &&
      (await (source.kind === 'backup'
        ? lookAtPoint(source, environment)
        : lookAtSnapshot(source.path, source.files))))
  const tls = await run.openTls()
  const open = (url: string) =>
    environment.network.openDescriber(url, () => peerConnectionOptions({ configuration, tls }))
  const stored = { ...own, backup, named }
  return { ...stored, peers: await queryPeers(configuration, stored, open, environment.signal) }
}

export async function lookAtConfigured(
  { configured, configuration, environment, source }: Run,
  own: OwnFacts,
): Promise<RecoveryFacts['backup']> {
  if (configured === undefined) return undefined
  const [clusterId] = storedClusterIds(own)
  const stored = own.local.kind === 'data' ? own.local.members : []
  const known = [...configuredMembers(configuration), ...stored]
  const found = await lookAtBackup(configured, environment, clusterId, known)
  const continuous = configuration.backups?.continuous
  const isSource =
    source === undefined ||
    (source.kind === 'backup' && source.target.locate() === configured.locate())
  // Other clusters must not find this one's offers and claim in a target that is shared for snapshots.
  const hasArchive =
    found.members.some((each) => isAt(each, advertisedPeerUrls(configuration))) ||
    (found.kind === 'data' &&
      (clusterId === undefined ? isSource : found.history.clusterId === clusterId))
  const mayBeShared = found.snapshot !== undefined && !hasArchive
  return { ...found, isContinuous: continuous !== undefined && !mayBeShared }
}
