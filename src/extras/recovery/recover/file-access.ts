// Which users and roles `snapshot restore` serves, if the backups that it can read have newer ones.

import { openTarget } from '../../../archive/target/index.js'
import { configurationError, messageOf } from '../../../base/errors/errors.js'
import type { AuthContents } from '../../../store/mvcc/index.js'
import { compareAccess, describeChanges } from './access-changes.js'
import type { RestoreSource } from './look.js'
import { type ReviewedRun, SourceReview } from './look-sources.js'
import { chooseAccess, takeSource } from './plan-access.js'

export interface NewerAccess {
  readonly auth: AuthContents
  /** The copy that has it. */
  readonly label: string
}

/**
 * Returns undefined if the file's own access applies.
 * @throws MetastoreError `configuration-invalid` if the operator must choose
 */
export async function findNewerAccess(
  { configuration, environment }: Pick<ReviewedRun, 'configuration' | 'environment'>,
  source: Extract<RestoreSource, { kind: 'snapshot' }>,
): Promise<NewerAccess | undefined> {
  const { backups, initialCluster } = configuration
  const { clock, disk, random } = environment
  const options = { files: disk.fileSystem, random, clock, keyFile: backups?.keyFile }
  // A file without users needs no backup, so a failure is only a finding.
  const unopened: string[] = []
  const configured =
    backups &&
    (await openTarget(backups.directory, options).catch((error: unknown) => {
      unopened.push(`the backup, which is unreadable (${messageOf(error)})`)
      return undefined
    }))
  const found = await new SourceReview({ configuration, environment, configured, source }, true)
    .lookAtFile(source)
    .finally(() => configured?.close())
  const choice = chooseAccess({ ...found, blocked: [...unopened, ...found.blocked] }, true)
  const stop = (...lines: readonly string[]) =>
    configurationError(`snapshot restore: ${lines.join('\n')}`)
  if ('doubt' in choice) throw stop(choice.doubt, ...choice.next)
  const { keptAccess: auth, access } = choice
  if (auth === undefined || access.comparedWith === undefined) return undefined
  const changes = compareAccess(auth, found.source.auth)
  const lines = describeChanges(changes)
  if (initialCluster.length < 2)
    return lines.length > 0 ? { auth, label: access.comparedWith } : undefined
  // Members that restore separately may each read something else, and must end up with the same users.
  if (!changes.widens) return undefined
  throw stop(
    `this file would widen access, compared with ${access.comparedWith}: ${lines.join('; ')}`,
    'to keep the newest access, run `metastore recover --from FILE` on one machine, and `metastore recover --from cluster` on the others',
    `${takeSource} on every member`,
  )
}
