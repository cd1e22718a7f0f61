// Where a running member finds copies of the partitions that a recovery holds.

import { RecordReader, readCatalogue, unforkedId } from '../../../archive/format/index.js'
import { listBackups, type SharedTarget } from '../../../archive/snapshots/index.js'
import { hasCode } from '../../../base/errors/errors.js'
import { DataCopies } from '../../../member/data-directory/data-copies.js'
import type { DirectoryLocation } from '../../../member/data-directory/location.js'
import { locationWithin } from '../../../member/data-directory/swap.js'
import type { MemberEnvironment } from '../../../member/environment.js'
import {
  epochIdOf,
  type SavedCopies,
  type Standings,
  type StoppedDisk,
} from '../../../topics/controller/index.js'
import { readReplicaCopies } from '../../../topics/partitions/index.js'
import { planRecords, type SavedHistory } from '../../backup/restore/records-plan.js'
import { savedHistoriesOf } from '../../backup/restore/restore-records.js'
import { partitionsOf, readLogOwner, readPlace } from './look-local.js'

/** Reads the partitions in the data that this machine has set aside. */
export async function readSetAsideDisks(
  location: DirectoryLocation,
  environment: Pick<MemberEnvironment, 'clock' | 'disk'>,
  clusterId: bigint,
): Promise<Map<string, StoppedDisk>> {
  const disks = new Map<string, StoppedDisk>()
  const numbers = await new DataCopies(location).numbers()
  for (const number of numbers) {
    const place = locationWithin(location, number)
    const owner = await readLogOwner(place)
    if (owner?.clusterId !== clusterId) continue
    const copies = await readReplicaCopies(environment.disk.fileSystem, partitionsOf(place))
    // Even without replicas, the keys can show that a held partition has resumed elsewhere.
    const keys = await readPlace(place, environment).catch((error: unknown) => {
      if (!hasCode(error, 'data-directory-unusable')) throw error
    })
    const { origins = [], standings } = (keys?.kind === 'data' && keys.topics) || {}
    // Without its keys, nothing shows whether an older copy was given up.
    if (standings !== undefined || number === numbers.at(-1))
      disks.set(place.dataDirectory, { memberId: owner.memberId, origins, standings, copies })
  }
  return disks
}

/** Timeline IDs. */
export interface Descent {
  /** Those that this cluster can have written, oldest first. */
  readonly origins: readonly string[]
  /** Those that its recoveries began with. */
  readonly ancestors: readonly string[]
}

async function findHistories(
  shared: SharedTarget,
  { origins, ancestors }: Descent,
): Promise<SavedHistory[]> {
  const catalogue = await readCatalogue(shared.target, shared.signal)
  const latest = origins
    .flatMap((id) => catalogue.timelines.filter((each) => unforkedId(each) === id))
    .at(-1)
  if (latest !== undefined) return savedHistoriesOf(catalogue, latest, ancestors)
  const saved = (await listBackups(shared)).filter(({ state }) => state === 'saved')
  return [{ snapshots: saved.map(({ snapshot }) => snapshot).reverse() }]
}

export async function readSavedEnds(
  shared: SharedTarget,
  descent: Descent,
  wanted: Standings,
): Promise<Map<bigint, number>> {
  const reader = new RecordReader(shared.target, shared.signal)
  const ends = new Map<bigint, number>()
  for (const { timeline } of await findHistories(shared, descent)) {
    if (timeline === undefined || ends.size === wanted.size) break
    for (const [id, { epoch, endOffset }] of (await reader.tip(timeline)).cursors) {
      const standing = wanted.get(id)
      if (standing && !ends.has(id) && epoch === epochIdOf(standing.lineage))
        ends.set(id, endOffset)
    }
  }
  return ends
}

export async function readSavedCopies(
  shared: SharedTarget,
  descent: Descent,
  wanted: Standings,
): Promise<SavedCopies> {
  return planRecords({
    ...shared,
    histories: await findHistories(shared, descent),
    wanted,
  })
}
