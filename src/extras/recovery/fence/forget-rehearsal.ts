// Removes what a rehearsal has left in a member's backup and data directory, on an operator's word.

import { join } from 'node:path'
import { claimKey, readAncestry, readClaim, recoveredKey } from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { readWholeFile } from '../../../base/disk/file-system.js'
import { recordFileName } from '../../../member/data-directory/entries.js'
import type { DirectoryLocation } from '../../../member/data-directory/location.js'
import { Markers } from '../../../member/data-directory/markers.js'
import { readRecord } from '../../../member/data-directory/member-record.js'
import { readUrls } from '../../backup/backup-urls.js'

type Location = Omit<DirectoryLocation, 'disk'> & {
  readonly disk: Pick<DirectoryLocation['disk'], 'fileSystem'>
}

export interface Forgetting {
  /** The paths and URLs that {@link run} deletes. */
  readonly files: readonly string[]
  /** It can be interrupted at any point, and planned again. */
  run(): Promise<void>
}

/**
 * @param target is undefined for a member without a backup
 * @throws if neither the directory nor the backup records a recovery that replaces this member
 */
export async function planForgetting(
  location: Location,
  target: Target | undefined,
): Promise<Forgetting> {
  const { disk, dataDirectory } = location
  const { clusterId, memberId } = await readOwner(location)
  const markers = new Markers(disk.fileSystem, dataDirectory)
  // Without `superseded`, the cluster itself has removed the member.
  const isStopped = await markers.has('superseded', memberId)
  const kinds = isStopped ? (['removed', 'superseded'] as const) : []
  const mark = recoveredKey(clusterId)
  const isMarked = (await target?.size(mark)) !== undefined
  if (!isStopped && !isMarked)
    throw new Error(`neither ${dataDirectory} nor its backup has this cluster's recovery marker`)
  if (!isStopped && target !== undefined && (await isOwnRecovery(location, target, mark))) {
    throw new Error(
      'there is nothing to accept: this member belongs to the cluster that wrote the recovery marker in its backup',
    )
  }
  const isClaimed = target !== undefined && (await readClaim(target))?.clusterId === clusterId
  const keys = [...(isClaimed ? [claimKey] : []), ...(isMarked ? [mark] : [])]
  return {
    files: [
      ...keys.flatMap((key) => target?.locate(key) ?? []),
      ...kinds.map((kind) => markers.pathOf(kind, memberId)),
    ],
    async run() {
      for (const key of keys) await target?.delete(key)
      await markers.clear(...kinds)
    },
  }
}

/** The store may be in use, so this relies on the fork that the member has noted beside its backup URL. */
async function isOwnRecovery({ disk, dataDirectory }: Location, target: Target, mark: string) {
  const forkId = (await readUrls(disk.fileSystem, dataDirectory))?.holder.forkId
  return Boolean(forkId) && (await readAncestry(target, mark)).at(-1)?.id === forkId
}

async function readOwner({ disk, dataDirectory, walDirectory, engine }: Location) {
  const path = join(dataDirectory, recordFileName)
  const text = (await disk.fileSystem.exists(path))
    ? await readWholeFile(disk.fileSystem, path)
    : ''
  const owner = readRecord(String(text), engine, walDirectory === undefined ? 'everything' : 'data')
  if (typeof owner === 'object') return owner
  throw new Error(`${dataDirectory} ${owner ?? 'has no member data'}; pass the member's settings`)
}
