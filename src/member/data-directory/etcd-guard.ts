import { join } from 'node:path'
import { replaceFile } from '../../base/disk/file-system.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import { advise } from '../../domain/remedies/advise.js'
import { etcdGuardName, importRecordName } from './entries.js'
import type { DirectoryLocation } from './location.js'

const explanation = `metastore has taken over this directory. This file keeps etcd from starting here,
because etcd's files lack every write since the migration.

To return to etcd with the current data, see "Go back to etcd" in metastore's manual.
${advise('delete-etcd-guard')}
`

/**
 * Keeps etcd from starting on the data directory, with or without its own files. This takes one
 * atomic step. Renaming etcd's folder would take two, between which etcd starts empty.
 */
export function writeEtcdGuard({ disk, dataDirectory }: DirectoryLocation): Promise<void> {
  return replaceFile(disk.fileSystem, join(dataDirectory, etcdGuardName), Buffer.from(explanation))
}

/** An imported directory may lack the guard, and an operator can delete it. */
export async function etcdGuardProblem(
  { disk, dataDirectory }: DirectoryLocation,
  name: string,
): Promise<Problem | undefined> {
  const has = (entry: string) => disk.fileSystem.exists(join(dataDirectory, entry))
  if (!(await has(importRecordName)) || (await has(etcdGuardName))) return undefined
  return problem('etcd-can-start', `etcd can start on the data directory of member ${name}`)
}
