import { Integrity } from '../../../src/topics/partitions/integrity.js'
import { PartitionGroups } from '../../../src/topics/partitions/partition-groups.js'
import { DiskStorage } from '../../../src/topics/partitions/storage.js'
import { patch, patchAll } from '../check/patch.js'
import type { PlantedBug } from '../planted-bugs/planted-bug.js'

const startEmpty = (open: DiskStorage['open']): DiskStorage['open'] =>
  async function (this: DiskStorage, group) {
    const stored = await open.call(this, group)
    if (!('damage' in stored)) return stored
    await this.remove(group.id)
    return open.call(this, { ...group, hadLeader: false })
  }

const doNothing = () => () => undefined

/** Bugs that the topic simulation must find. */
export const topicBugs: readonly Pick<PlantedBug, 'name' | 'inject'>[] = [
  {
    name: 'a replica without its files votes',
    inject: () =>
      patchAll(
        () => patch(DiskStorage.prototype, 'open', startEmpty),
        // Otherwise the other replicas' reports would make up for it.
        () => patch(Integrity.prototype, 'mayVote', () => () => true),
      ),
  },
  {
    name: 'an old copy goes unnoticed',
    inject: () => patch(Integrity.prototype, 'damageShownBy', doNothing),
  },
  {
    name: 'corruption is not repaired',
    inject: () => patch(PartitionGroups.prototype, 'reportDamage', doNothing),
  },
]
