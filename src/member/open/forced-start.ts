// `--force-new-cluster` applies once, and only to a member that has data.

import { join } from 'node:path'
import type { MetastoreError } from '../../base/errors/errors.js'
import { problem } from '../../domain/problems/kinds.js'
import { advise } from '../../domain/remedies/advise.js'
import type { ReplicatedStore } from '../../store/index.js'
import { withOwnAccept } from '../accept-hint.js'
import { importRecordName } from '../data-directory/entries.js'
import { removedError, startError } from '../errors.js'
import { recoverCommand } from '../recover-command.js'
import type { IdentifiedStartup } from '../startup.js'

/**
 * Records whether this start has the flag. Call once the log is rewritten, so that an interrupted
 * start can be repeated, and before a member can be added.
 * @param isEmpty whether the directory has never been admitted to a cluster
 * @throws MetastoreError `data-directory-unusable` if there is no data to continue with, or
 * `member-removed` if the force could not undo a removal
 */
export async function concludeForce(
  startup: IdentifiedStartup,
  { status }: ReplicatedStore,
  isEmpty: boolean,
): Promise<void> {
  const { configuration, environment, markers, problems, start, identity } = startup
  const { memberId, initialMembers } = identity
  const lacksData = isEmpty
    ? start.kind === 'force' && initialMembers.some(({ id }) => id !== memberId)
    : status.forceOutcome === 'no-data' && !status.wasRemoved(memberId)
  if (status.isForcedStart) await markers.clear('removed', 'superseded')
  else if (await markers.has('removed', memberId)) throw removedError(configuration, identity)
  if (lacksData) throw noDataError(startup, await isFromEtcd(startup))
  if (start.kind !== 'restart') await markers.clear('overruled')
  if (!configuration.forceNewCluster) return markers.clear('forced')
  // Even if it had no effect: a member that has just joined must not force at its next start.
  await markers.write('forced', memberId)
  if (start.kind !== 'restart' || status.forceOutcome !== 'kept') return
  environment.logger.warn('ignoring --force-new-cluster, which the previous start had too', {
    hint: withOwnAccept(configuration, advise('force-again')),
  })
  const ignored = `member ${configuration.name} ignores --force-new-cluster`
  problems.register(() => [problem('force-flag-ignored', ignored)])
}

async function isFromEtcd({ configuration, environment }: IdentifiedStartup): Promise<boolean> {
  const { dataDirectory } = configuration
  const files = environment.disk.fileSystem
  return dataDirectory !== undefined && files.exists(join(dataDirectory, importRecordName))
}

function noDataError({ configuration }: IdentifiedStartup, isFromEtcd: boolean): MetastoreError {
  const lastResort = isFromEtcd
    ? advise('return-to-etcd', { guard: 'proxy' })
    : advise('recover-if-none-left', { command: recoverCommand(configuration) })
  const text = `--force-new-cluster: this member has never received the cluster's data; ${advise('start-without-force')}\n${lastResort}`
  // A code for lost data would make --auto-replace try to rejoin.
  return startError(configuration, 'data-directory-unusable', text)
}
