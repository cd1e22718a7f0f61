import { seededRandom } from '../../support/seeded-random.js'
import type { EtcdVersion } from '../world/stopped-etcd.js'
import { hazards } from './hazards.js'
import { losses, procedures } from './procedures.js'
import type { Setup } from './settings.js'

export interface Plan extends Setup {
  /** Names from {@link procedures} and {@link losses}. */
  readonly steps: readonly string[]
  readonly isMigrated: boolean
  readonly etcdVersion: EtcdVersion
  readonly hasTopic: boolean
  /** A name from {@link hazards}, for each total loss. */
  readonly hazard: string | undefined
  /** A slow upload lets the next step come before a new timeline's first snapshot. */
  readonly snapshotUploadMs: number
}

const names = Object.keys(procedures)
const sequences = names.flatMap((first) =>
  names.flatMap((second) => Object.keys(losses).map((loss) => [first, second, loss])),
)
/** A prime, so that consecutive seeds visit every sequence. Neighbours differ in all three steps. */
const stride = 47

export function planOf(seed: number): Plan {
  const { below } = seededRandom(seed ^ 0x51ed270b)
  return {
    steps: sequences[(seed * stride) % sequences.length],
    source: below(2) === 0 ? 'init' : 'chart',
    isEdited: below(2) === 0,
    machines: below(2) === 0 ? ['a'] : ['a', 'b', 'c'],
    isMigrated: below(4) === 0,
    hasTopic: below(4) === 0,
    hazard: Object.keys(hazards)[below(10)],
    snapshotUploadMs: below(2) * 4000,
    etcdVersion: below(2) === 0 ? '3.5.0' : '3.6.0',
  }
}
