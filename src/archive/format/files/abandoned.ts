// The mark that a cluster leaves in an archive when it moves to another. README.md has the rules.

import * as v from 'valibot'
import { shellWord } from '../../../base/encoding/quoting.js'
import { hasCode } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { openHeader, writeRecord } from './envelope.js'
import { maxManifestHeaderBytes } from './manifests.js'
import { archiveFolder } from './names.js'
import { countSchema } from './position.js'

export interface AbandonedMark {
  /** Where the cluster archives now. */
  readonly url: string
  /** Whether that archive needs a key. */
  readonly isEncrypted: boolean
  /** The cluster's last log entry at the time. A later one in the timeline makes the mark void. */
  readonly index: number
}

/** A damaged mark no longer says where the cluster went. */
export type Abandonment = Partial<Omit<AbandonedMark, 'index'>>

const maxUrlLength = 4096

const schema = v.object({
  url: v.pipe(v.string(), v.maxLength(maxUrlLength)),
  isEncrypted: v.boolean(),
  index: countSchema,
})

export function abandonedKey(timeline: string): string {
  return `${archiveFolder}/${timeline}-abandoned`
}

/** Marks are not encrypted, because the cluster may no longer have the archive's key. */
function rawOf(target: Target): Target {
  return target.raw ?? target
}

export function markAbandoned(
  target: Target,
  timeline: string,
  mark: AbandonedMark,
  signal?: AbortSignal,
): Promise<void> {
  return writeRecord(rawOf(target), 'archiveAbandoned', abandonedKey(timeline), mark, signal)
}

/** Returns whether there was a mark. */
export async function clearAbandoned(
  target: Target,
  timeline: string,
  signal?: AbortSignal,
): Promise<boolean> {
  const key = abandonedKey(timeline)
  if ((await rawOf(target).size(key, { signal })) === undefined) return false
  await rawOf(target).delete(key, { signal })
  return true
}

/**
 * Returns undefined unless a mark applies to the timeline, which ends at the entry `endIndex`.
 * @throws `program-too-old`, or an error of the target
 */
export async function readAbandoned(
  target: Target,
  timeline: string,
  endIndex: number,
  signal?: AbortSignal,
): Promise<Abandonment | undefined> {
  const key = abandonedKey(timeline)
  try {
    const bytes = await rawOf(target).get(key, { length: maxManifestHeaderBytes, signal })
    const { index, ...moved } = openHeader('archiveAbandoned', { key, bytes }, schema)
    // The old archive may have been copied into the new one.
    return endIndex > index || moved.url === target.locate() ? undefined : moved
  } catch (error) {
    if (hasCode(error, 'backup-not-found')) return undefined
    if (hasCode(error, 'data-corrupt')) return {}
    throw error
  }
}

/** The new URL, as a word that is safe to print and to paste. */
export function newUrlOf({ url }: Abandonment): string {
  return url === undefined ? 'NEW_URL' : shellWord(url)
}

/** What a member needs to use the new archive. */
export function newFlagsOf(moved: Abandonment): string {
  const key = moved.isEncrypted ? " and that backup's --backup-key-file" : ''
  return `--backup-directory ${newUrlOf(moved)}${key}`
}
