import * as v from 'valibot'
import { hasCode } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { openHeader, seal } from './envelope.js'
import { maxListedTimelines } from './lineage.js'
import { maxManifestHeaderBytes } from './manifests.js'
import { archiveFolder } from './names.js'

/** Says which timeline a restore loads. The IDs never name a fork. */
export interface CurrentRecord {
  /** Undefined if there are several, and none has been chosen. */
  readonly timeline?: string | undefined
  /** The other timelines that it was chosen over. A restore ignores them. */
  readonly passedOver: readonly string[]
  /** Asks the timeline's writer, if there still is one, to read the archive again and clear this. */
  readonly isContested?: boolean | undefined
  /** `open` while an operator offers the record to the running cluster, and `declined` if its writer may not take it. Restores ignore this. */
  readonly handover?: 'open' | 'declined' | undefined
  /** Set, instead of the other fields, if the file is damaged. */
  readonly damage?: string
}

export const currentKey = `${archiveFolder}/current`

const schema = v.object({
  timeline: v.optional(v.string()),
  passedOver: v.array(v.string()),
  isContested: v.optional(v.boolean()),
  handover: v.optional(v.picklist(['open', 'declined'])),
})

export function writeCurrent(
  target: Target,
  { timeline, passedOver, isContested, handover }: CurrentRecord,
  signal?: AbortSignal,
): Promise<void> {
  const header = {
    timeline,
    passedOver: passedOver.slice(-maxListedTimelines),
    isContested,
    handover,
  }
  return target.put(currentKey, seal('archiveCurrent', currentKey, header).bytes, { signal })
}

/**
 * Returns undefined if there is no record.
 * @throws `program-too-old`, or an error of the target
 */
export async function readCurrent(
  target: Target,
  signal?: AbortSignal,
): Promise<CurrentRecord | undefined> {
  try {
    const bytes = await target.get(currentKey, { length: maxManifestHeaderBytes, signal })
    return openHeader('archiveCurrent', { key: currentKey, bytes }, schema)
  } catch (error) {
    if (hasCode(error, 'backup-not-found')) return undefined
    if (hasCode(error, 'data-corrupt')) return { passedOver: [], damage: error.message }
    throw error
  }
}
