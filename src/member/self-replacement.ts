import { errorCatalogue } from '../base/errors/error-catalogue.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { toHexId } from '../base/ids.js'
import type { MemberConfiguration } from './configuration/index.js'
import type { MemberIdentity } from './data-directory/data-directory.js'

/** The fatal error for a removed member. Without data, it is reported as data loss. */
export function removedError(
  { dataDirectory }: MemberConfiguration,
  { memberId }: MemberIdentity,
  hasData = true,
): MetastoreError {
  const data = dataDirectory === undefined ? 'start it' : `move ${dataDirectory} away, and start it`
  // Start scripts look for etcd's words in the log.
  const message = `${errorCatalogue['member-removed'].message}: member ${toHexId(memberId)} was removed from the cluster, and its ID cannot be reused; to rejoin, add a new member, ${data} with --initial-cluster-state existing`
  return new MetastoreError(hasData ? 'member-removed' : 'data-lost', message)
}

/** The fatal error for a member that lost log entries it had acknowledged. */
export function entriesLostError({ memberId }: MemberIdentity): MetastoreError {
  const message = `member ${toHexId(memberId)} has lost log entries that it had acknowledged; move its data directory away, and start it with --replace and its name`
  return new MetastoreError('data-lost', message)
}

/**
 * Returns the configuration for rejoining as a new member, if `--auto-replace` is set and `error`
 * calls for it.
 */
export function replacingItself<C extends MemberConfiguration>(
  configuration: C,
  error: unknown,
): C | undefined {
  const { name, initialCluster, autoReplace, autoReplaceAfterMs, discovery } = configuration
  const isAlone =
    discovery?.kind !== 'srv' && initialCluster.every((member) => member.name === name)
  if (!autoReplace || isAlone || !isDataUnrecoverable(error)) return undefined
  const replaceAfterMs = hasCode(error, 'data-lost') ? autoReplaceAfterMs : 0
  return { ...configuration, replacedMember: name, replaceAfterMs }
}

/** Whether the member can recover only by fetching the data from its peers. */
function isDataUnrecoverable(error: unknown): boolean {
  return hasCode(error, 'data-lost', 'data-corrupt', 'log-corrupt')
}
