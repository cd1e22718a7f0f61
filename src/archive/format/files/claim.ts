import * as v from 'valibot'
import type { Target } from '../../target/index.js'
import { idSchema } from './ancestry.js'
import { readRecord, writeRecord } from './envelope.js'
import { maxListedTimelines } from './lineage.js'
import { archiveFolder } from './names.js'
import { countSchema, type Position, positionSchema } from './position.js'

/** Says which member `metastore recover` has last chosen to seed the cluster. */
export interface RecoveryClaim {
  /** The recovery's random ID, in hexadecimal. */
  readonly id: string
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clusterId: bigint
  /** The end of the seed's source. */
  readonly position: Position
  /** Whether the operator has knowingly given up any later writes. */
  readonly isDeliberate: boolean
  /** When it was made, and the last term by then. Anything later shows that a cluster has run since. */
  readonly dateMs: number
  readonly term: number
  /** The timelines that existed by then. The IDs never name a fork. */
  readonly replaces: readonly string[]
}

export const claimKey = `${archiveFolder}/recovery`

const id = v.pipe(v.string(), v.regex(/^[0-9a-f]{1,16}$/))

const schema = v.object({
  id,
  name: v.string(),
  peerUrls: v.array(v.string()),
  clusterId: idSchema,
  position: positionSchema,
  isDeliberate: v.boolean(),
  dateMs: v.number(),
  term: countSchema,
  replaces: v.array(v.string()),
})

export function writeClaim(
  target: Target,
  claim: RecoveryClaim,
  signal?: AbortSignal,
): Promise<void> {
  const replaces = claim.replaces.slice(-maxListedTimelines)
  return writeRecord(target, 'archiveClaim', claimKey, { ...claim, replaces }, signal)
}

/**
 * Returns undefined if there is none. A damaged claim counts as none: that stops its seed, and no restore.
 * @throws `program-too-old`, or an error of the target
 */
export function readClaim(
  target: Target,
  signal?: AbortSignal,
): Promise<RecoveryClaim | undefined> {
  return readRecord(target, 'archiveClaim', claimKey, schema, signal)
}
