// Which recoveries a partition has been through. ../recovery/README.md defines the terms.

import * as v from 'valibot'
import { parseJson } from '../../../base/encoding/parse-json.js'
import { currentFormat } from '../../../base/formats.js'
import { withHexIds } from '../../../base/ids.js'
import { type EpochStart, firstEpochId, partingOffset } from '../../../domain/keys/epochs.js'
import { folders, groupIdOf, partitionOf, topicIdOf } from './metadata-schema.js'

/** The first epoch is named after a timeline of the cluster in which the topic was created. */
export interface Epoch extends EpochStart {
  /** Its first Raft term. */
  readonly term: number
  /** Whether a quorum has vouched that it began with every acknowledged record. */
  readonly isComplete?: boolean | undefined
  /** The hold that it ended. */
  readonly holdId?: number | undefined
}

/** Where a partition was when it last served. */
export interface Placement {
  readonly replicas: readonly bigint[]
  /** Includes the brokers of an unfinished move. */
  readonly hosts: readonly { readonly id: bigint; readonly name: string }[]
  /** The term of the last recorded leader. */
  readonly term: number
  /** When the topic's metadata last changed. */
  readonly revision: number
}

export interface NamedEnd {
  readonly endOffset: number
  /** The time of the last append. */
  readonly lastMs: number
}

export interface Hold extends Placement {
  /** The revision at which it began, and so absent from its first write. Later recoveries keep it. */
  readonly id?: number | undefined
  /** The operator has given up the records that were appended after this time. */
  readonly untilMs?: number | undefined
  /** Whether a restore has already made a replica of the backup's records. */
  readonly isRestored?: boolean | undefined
  /** A term of the history that those records belong to. */
  readonly restoredTerm?: number | undefined
  /** Where they should begin. The replica begins later if the backup has lost the first ones. */
  readonly restoredOffset?: number | undefined
  /** Their end, if the operator has named that backup. A copy with another batch there was given up. */
  readonly namedEnd?: NamedEnd | undefined
  /** Whether the operator has chosen to wait no longer for machines. */
  readonly isAccepted?: boolean | undefined
  /** Whether the operator has chosen to do without a backup that cannot be read. */
  readonly skipsBackup?: boolean | undefined
}

/** Drops a loss that was accepted in an earlier recovery. */
export function holdAt(placement: Placement): Hold {
  return { ...placement, isAccepted: undefined, skipsBackup: undefined }
}

export interface Lineage {
  /** Oldest first. */
  readonly epochs: readonly Epoch[]
  readonly hold?: Hold | undefined
}

/** Copies from a forgotten epoch are not used. */
const maxEpochs = 16

const id = v.pipe(
  v.string(),
  v.regex(/^[\da-f]{16}$/),
  v.transform((text) => BigInt(`0x${text}`)),
)
const flag = v.optional(v.boolean())
const schema = v.object({
  format: v.literal(currentFormat('partitionLineage')),
  epochs: v.array(
    v.object({
      id: v.string(),
      offset: v.number(),
      term: v.number(),
      isComplete: flag,
      holdId: v.optional(v.number()),
    }),
  ),
  hold: v.optional(
    v.object({
      id: v.optional(v.number()),
      replicas: v.array(id),
      hosts: v.array(v.object({ id, name: v.string() })),
      term: v.number(),
      revision: v.number(),
      untilMs: v.optional(v.number()),
      isRestored: flag,
      restoredOffset: v.optional(v.number()),
      restoredTerm: v.optional(v.number()),
      namedEnd: v.optional(v.object({ endOffset: v.number(), lastMs: v.number() })),
      isAccepted: flag,
      skipsBackup: flag,
    }),
  ),
})

export function lineagesOf(topicId: number): string {
  return `${folders.lineages}${topicId}/`
}

export function lineageKey(groupId: bigint): Buffer {
  return Buffer.from(`${lineagesOf(topicIdOf(groupId))}${partitionOf(groupId)}`)
}

export function groupIdIn(key: Buffer): bigint {
  const [topicId = 0, partition = 0] = key.toString().split('/').slice(-2).map(Number)
  return groupIdOf(topicId, partition)
}

export function encodeLineage({ epochs, hold }: Lineage): Buffer {
  const stored = {
    format: currentFormat('partitionLineage'),
    epochs: epochs.slice(-maxEpochs),
    hold,
  }
  return Buffer.from(JSON.stringify(stored, withHexIds))
}

/** Returns undefined for a later format. */
export function decodeLineage(value: Buffer): Lineage | undefined {
  const parsed = v.safeParse(schema, parseJson(value.toString()))
  return parsed.success ? parsed.output : undefined
}

/** @param origin names the first epoch of a partition that has no lineage yet */
export function epochsOf(lineage: Lineage | undefined, origin: string): readonly Epoch[] {
  return lineage?.epochs ?? [{ id: origin, offset: 0, term: 0 }]
}

/**
 * The offset up to which two lineages are the same log: infinite within one epoch, and undefined if they share none.
 * @param origins are names of one and the same first epoch
 */
export function sharedOffset(
  one: readonly Epoch[],
  other: readonly Epoch[],
  origins: readonly string[],
): number | undefined {
  const named = (epochs: readonly Epoch[]) =>
    epochs.map(({ id, offset }) => ({ id: origins.includes(id) ? firstEpochId : id, offset }))
  return partingOffset(named(one), named(other))
}

/** The epochs as readers get them, in which the first has the same name before and after a recovery. */
export function epochStartsOf(lineage: Lineage | undefined): EpochStart[] {
  return epochsOf(lineage, firstEpochId).map(({ id, offset, term }) => ({
    id: term === 0 ? firstEpochId : id,
    offset,
  }))
}

/**
 * The epochs with which `other` has continued from the hold that `lineage` still has. Adopting them
 * loses nothing: no record has been appended here since, and they began with every record.
 */
export function epochsAfterHold(
  lineage: Lineage | undefined,
  other: Lineage | undefined,
): readonly Epoch[] {
  const { id, untilMs } = lineage?.hold ?? {}
  if (id === undefined || untilMs !== undefined || other === undefined) return []
  const at = other.epochs.findIndex((epoch) => epoch.id === lineage?.epochs.at(-1)?.id)
  const later = at < 0 ? [] : other.epochs.slice(at + 1)
  return later[0]?.holdId === id && later.every(({ isComplete }) => isComplete) ? later : []
}

/** How a backup names the current epoch. Its timeline already identifies the first one. */
export function epochIdOf(lineage: Lineage | undefined): string {
  const epoch = lineage?.epochs.at(-1)
  return epoch?.term ? epoch.id : ''
}

/** Like {@link sharedOffset}, for the records of the epoch that {@link epochIdOf} has named. */
export function offsetOfEpoch(lineage: Lineage | undefined, id: string): number | undefined {
  return partingOffset(epochStartsOf(lineage), [{ id, offset: 0 }])
}
