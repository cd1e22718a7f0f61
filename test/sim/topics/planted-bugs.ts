import { PartitionGroups } from '../../../src/topics/partitions/partition-groups.js'
import { Integrity } from '../../../src/topics/partitions/recovery/integrity.js'
import { DiskStorage } from '../../../src/topics/partitions/storage.js'
import { patch, patchAll } from '../check/patch.js'

export interface TopicBug {
  readonly name: string
  /** The file faults that expose it. */
  readonly faults: readonly string[]
  /** Matches the failure that it causes. */
  readonly symptom: RegExp
  /** Returns a function that removes the bug. */
  readonly inject: () => () => void
}

const startEmpty = (open: DiskStorage['open']): DiskStorage['open'] =>
  async function (this: DiskStorage, group) {
    const stored = await open.call(this, group)
    if (!('damage' in stored)) return stored
    await this.remove(group.id)
    return open.call(this, { ...group, hadLeader: false })
  }

const doNothing = () => () => undefined

/** Bugs that the topic simulation must find. */
export const topicBugs: readonly TopicBug[] = [
  {
    name: 'a replica without its files votes',
    faults: ['lost folder'],
    symptom: /lost record/,
    inject: () =>
      patchAll(
        () => patch(DiskStorage.prototype, 'open', startEmpty),
        // Otherwise the other replicas' reports would make up for it.
        () => patch(Integrity.prototype, 'mayVote', () => () => true),
      ),
  },
  {
    name: 'corruption is not repaired',
    faults: ['corrupt record file'],
    symptom: /cannot read|scrub/,
    inject: () => patch(PartitionGroups.prototype, 'reportDamage', doNothing),
  },
]
