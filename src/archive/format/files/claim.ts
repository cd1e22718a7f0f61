import * as v from 'valibot'
import { hasCode } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import type { Target } from '../../target/index.js'
import { openHeader, seal } from './envelope.js'
import { maxListedTimelines } from './lineage.js'
import { maxManifestHeaderBytes } from './manifests.js'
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
  clusterId: id,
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
  const header = { ...claim, clusterId: toHexId(claim.clusterId), replaces }
  return target.put(claimKey, seal('archiveClaim', claimKey, header).bytes, { signal })
}

/**
 * Returns undefined if there is none. A damaged claim counts as none: that stops its seed, and no restore.
 * @throws `program-too-old`, or an error of the target
 */
export async function readClaim(
  target: Target,
  signal?: AbortSignal,
): Promise<RecoveryClaim | undefined> {
  try {
    const bytes = await target.get(claimKey, { length: maxManifestHeaderBytes, signal })
    const header = openHeader('archiveClaim', { key: claimKey, bytes }, schema)
    return { ...header, clusterId: BigInt(`0x${header.clusterId}`) }
  } catch (error) {
    if (hasCode(error, 'backup-not-found', 'data-corrupt')) return undefined
    throw error
  }
}
