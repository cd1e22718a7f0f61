import { toHexId } from '../../base/ids.js'
import type { Startup } from '../startup.js'
import { mayBeForced, type Start } from '../startup.js'
import { identityFromFlags } from './facts.js'

/** Logs the decision, and warns of flags that do not do what the operator may expect. */
export function logStart(startup: Startup, { kind, reason, identity, members }: Start): void {
  const { configuration, environment, backupTarget } = startup
  const { logger } = environment
  logger.info('starting member', {
    decision: kind,
    reason,
    name: configuration.name,
    memberId: toHexId(identity.memberId),
    clusterId: toHexId(identity.clusterId),
    engine: identity.engine,
    dataDirectory: configuration.dataDirectory ?? 'none',
    members: (members ?? identity.initialMembers).map(({ id, name }) => `${name}=${toHexId(id)}`),
  })
  if (configuration.backups !== undefined) {
    const { keyFile } = configuration.backups
    if (keyFile !== undefined) logger.info('this member encrypts its backups', { keyFile })
    else logger.info('this member does not encrypt its backups: it has no --backup-key-file')
  }
  if (configuration.forceNewCluster && kind !== 'restart') {
    logger.warn(
      !mayBeForced(kind)
        ? '--force-new-cluster has no effect: the member has no data'
        : 'removing all other members from the cluster; omit --force-new-cluster on the next start',
    )
  }
  if (kind === 'create' && configuration.restoreIfEmpty) {
    logger.warn('the backup is empty; starting a new cluster', {
      location: backupTarget?.locate(),
      hint: 'if it should hold a backup, stop all members, mount it or correct its URL, and start them empty again',
    })
  }
  // The ID of a member that joined later is not derived from its flags.
  const isInitial = identity.initialMembers.some(({ id }) => id === identity.memberId)
  if (isInitial && configuration.identityGiven && configuration.initialClusterState === 'new') {
    const { memberId } = identityFromFlags(configuration)
    if (memberId === identity.memberId) return
    logger.warn(
      `--initial-advertise-peer-urls and --initial-cluster-token specify member ${toHexId(memberId)}, ` +
        `but have no effect: the data directory belongs to member ${toHexId(identity.memberId)}`,
    )
  }
}
