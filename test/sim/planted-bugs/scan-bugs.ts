import { ChangeCensus } from '../../../src/store/mvcc/reads/change-census.js'
import { ChangeSequence } from '../../../src/store/mvcc/rows/change-sequence.js'
import { patch } from '../check/patch.js'
import type { PlantedBug } from './planted-bug.js'

const acceptAll = () => () => Promise.resolve()

export const scanBugs: readonly PlantedBug[] = [
  {
    name: 'gap in watch history',
    effect: 'a watch misses the events that a scan has skipped',
    members: 3,
    scenario: { failsReads: true, engines: ['own', 'own', 'own'], watchers: 3 },
    inject: () => patch(ChangeSequence.prototype, 'verify', acceptAll),
  },
  {
    name: 'gap in a full scan',
    effect: 'hashes and snapshots lack the changes that a scan has skipped',
    members: 3,
    scenario: { failsReads: true, engines: ['own', 'own', 'own'], checksCorruption: true },
    inject: () => patch(ChangeCensus.prototype, 'verify', acceptAll),
  },
]
