// Where a cluster's data comes from. The data, the archive, peers and recovery records share these shapes.

import * as v from 'valibot'
import { parseJson } from '../../../base/encoding/parse-json.js'
import { currentFormat } from '../../../base/formats.js'
import { toHexId, withHexIds } from '../../../base/ids.js'
import type { TermStart } from '../../../store/index.js'
import type { Target } from '../../target/index.js'
import { readRecord, writeRecord } from './envelope.js'
import { archiveFolder } from './names.js'
import { countSchema, type Position, positionSchema } from './position.js'

type LogPosition = Pick<Position, 'index' | 'term'>

/** One history, up to one position. Revisions alone prove nothing, because users and leases take none. */
export interface Extent {
  readonly clusterId: bigint
  /** The fork with which the history began. Empty if it began with a bootstrap, and undefined if that is not recorded. */
  readonly forkId?: string | undefined
  /** Timelines that it began with or descends from. Empty if they are unknown. */
  readonly origins: readonly string[]
  /** Empty if they are unknown. */
  readonly memberIds: readonly bigint[]
  /** The last log entry. Even an uncommitted one may have been acknowledged by another member. */
  readonly end: Position
  /** The last entry that is known to be committed. Default: {@link end}. */
  readonly committed?: Omit<Position, 'term'> | undefined
  /** Whether the revision and time in {@link end} are only those of {@link committed}. */
  readonly hasUnapplied?: boolean | undefined
  /** No later entry changes keys, leases, users or roles. Default: {@link end}. */
  readonly lastWrite?: LogPosition | undefined
  readonly terms?: readonly TermStart[] | undefined
  /** Whether the member has seen proof that its cluster went on without some of its writes. */
  readonly isForked?: boolean | undefined
  /** Topic records have their own logs, so no position accounts for them. */
  readonly hasTopics?: boolean | undefined
}

/** The beginning of a history that a recovery has started. */
export interface Fork {
  /** 64 random bits, in hexadecimal. */
  readonly id: string
  /** Later than that of every fork that the recovery has seen, whatever the clock says. */
  readonly dateMs: number
  /** The revision from which the history continues. */
  readonly revision: number
  /** What it began with. */
  readonly parent: Extent
  /** What the operator has seen and given up. */
  readonly givenUp: readonly Extent[]
  /** The origins and forks whose members must stop serving. */
  readonly replaces: readonly string[]
  /** Whether it returned to a moment or a snapshot, and so takes no later topic records. */
  readonly isReturn?: boolean | undefined
  /** The only field that changes once the history has begun. */
  readonly awaited?: AwaitedMembers | undefined
}

/** The voters that a cluster had before its recovery. */
export interface AwaitedMembers {
  /** How many voters complete the recovery, or 0 once it is complete. */
  readonly voters: number
  readonly members: readonly AwaitedMember[]
}

export interface AwaitedMember {
  /** Names it in a removal. It is not the former ID, which a restored seed may have taken. */
  readonly id: bigint
  readonly name: string
  readonly peerUrls: readonly string[]
  /** The voter that has taken its name or address. */
  readonly successorId?: bigint | undefined
  /** Set once its address belongs to the cluster again, or the operator has given it up. */
  readonly isClosed?: boolean | undefined
  /** Where its data ends, if it has reported writes that the recovered cluster lacks. */
  readonly strandedRevision?: number | undefined
}

/** Oldest first. */
export type Ancestry = readonly Fork[]

/** What is known of one copy of a cluster's data. */
export interface History extends Extent {
  readonly ancestry?: Ancestry | undefined
}

type Descent = Pick<History, 'origins' | 'ancestry'>

/** Whether a later recovery, one of `forks`, has taken the place of a history or of one that it descends from. */
export function isReplaced(own: Descent, forks: Ancestry): boolean {
  const sinceMs = own.ancestry?.at(-1)?.dateMs ?? 0
  const names = namesOf(own)
  return forks.some(
    ({ dateMs, replaces }) => dateMs > sinceMs && replaces.some((name) => names.includes(name)),
  )
}

/** The names by which a fork can replace a history. */
export function namesOf({ origins, ancestry = [] }: Descent): string[] {
  return [...origins, ...ancestry.flatMap(({ id, parent }) => [id, ...parent.origins])]
}

export const idSchema = v.pipe(
  v.string(),
  v.regex(/^[0-9a-f]{16}$/),
  v.transform((text) => BigInt(`0x${text}`)),
)
const logPosition = v.pick(positionSchema, ['index', 'term'])
const extent = v.object({
  clusterId: idSchema,
  forkId: v.optional(v.string()),
  origins: v.array(v.string()),
  memberIds: v.array(idSchema),
  end: positionSchema,
  committed: v.optional(v.omit(positionSchema, ['term'])),
  hasUnapplied: v.optional(v.boolean()),
  lastWrite: v.optional(logPosition),
  terms: v.optional(
    v.array(v.object({ ...logPosition.entries, firstWriteMs: v.optional(v.number()) })),
  ),
  isForked: v.optional(v.boolean()),
  hasTopics: v.optional(v.boolean()),
})

const awaitedMember = v.object({
  id: idSchema,
  name: v.string(),
  peerUrls: v.array(v.string()),
  successorId: v.optional(idSchema),
  isClosed: v.optional(v.boolean()),
  strandedRevision: v.optional(countSchema),
})

export const forkSchema: v.GenericSchema<unknown, Fork> = v.object({
  id: v.string(),
  dateMs: v.number(),
  revision: countSchema,
  parent: extent,
  givenUp: v.array(extent),
  replaces: v.array(v.string()),
  isReturn: v.optional(v.boolean()),
  awaited: v.optional(v.object({ voters: countSchema, members: v.array(awaitedMember) })),
})

export const historySchema: v.GenericSchema<unknown, History> = v.object({
  ...extent.entries,
  ancestry: v.optional(v.array(forkSchema)),
})

const ancestrySchema = v.object({ ancestry: v.array(forkSchema) })

/** Returns the text that the data stores and peers exchange. */
export function encodeAncestry(ancestry: Ancestry): string {
  return JSON.stringify({ formatVersion: currentFormat('ancestry'), ancestry }, withHexIds)
}

/** Empty text has no forks. Returns undefined for text that this release cannot read. */
export function decodeAncestry(text: string): Ancestry | undefined {
  if (text === '') return []
  const formatVersion = v.literal(currentFormat('ancestry'))
  const parsed = v.safeParse(
    v.object({ ...ancestrySchema.entries, formatVersion }),
    parseJson(text),
  )
  return parsed.success ? parsed.output.ancestry : undefined
}

/** Holds the ancestry of a timeline, unless that is empty. */
export function timelineAncestryKey(timeline: string): string {
  return `${archiveFolder}/${timeline}-ancestry`
}

/** Holds the forks of the latest recoveries that have begun to serve. */
export function recoveredKey(clusterId: bigint): string {
  return `${archiveFolder}/${toHexId(clusterId)}-recovered`
}

/**
 * Reads the recoveries of every cluster that has used the archive.
 * @throws `program-too-old`, or an error of the target
 */
export async function readAllRecovered(target: Target, signal?: AbortSignal): Promise<Fork[]> {
  const forks: Fork[] = []
  for (const name of await target.list(archiveFolder, { signal })) {
    if (/^[\da-f]+-recovered$/.test(name))
      forks.push(...(await readAncestry(target, `${archiveFolder}/${name}`, signal)))
  }
  return forks
}

export function writeAncestry(
  target: Target,
  key: string,
  ancestry: Ancestry,
  signal?: AbortSignal,
): Promise<void> {
  return writeRecord(target, 'ancestry', key, { ancestry }, signal)
}

/**
 * A missing or damaged file has no forks, and so vouches for nothing and replaces nobody.
 * @throws `program-too-old`, or an error of the target
 */
export async function readAncestry(
  target: Target,
  key: string,
  signal?: AbortSignal,
): Promise<Ancestry> {
  return (await readRecord(target, 'ancestry', key, ancestrySchema, signal))?.ancestry ?? []
}
