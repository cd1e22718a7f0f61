import type { MachineDisk } from '../world/machine-disk.js'
import type { DiskRecord } from './ledger.js'
import type { Operator } from './operator.js'
import type { Oracle } from './oracle.js'
import type { Feature, Site } from './site.js'

export interface Stage {
  readonly site: Site
  readonly oracle: Oracle
  readonly operator: Operator
  /** What `save` has copied, for `old-disk`. */
  readonly images: Map<string, { disk: MachineDisk; record: DiskRecord }>
  /** What `snapshot` has saved, for `restore-file`. */
  readonly snapshots: { bytes: Buffer; keys: readonly string[] }[]
}

export interface Step {
  readonly weight: number
  /** One member (`a`), some members (`ac`), a source, or a number. */
  readonly takes: readonly ('one' | 'some' | 'source' | 'count')[]
  readonly run: (stage: Stage, ...operands: string[]) => unknown
  readonly needs?: Feature
}

export function step(
  weight: number,
  takes: Step['takes'],
  run: Step['run'],
  needs?: Feature,
): Step {
  return { weight, takes, run, needs }
}
