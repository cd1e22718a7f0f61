// Narrows a wait to the change that a deploy has just written.

import { decodeUtf8 } from '../../base/encoding/byte-string.js'
import { belongsToClient } from '../../domain/keys/client-keys.js'
import type { PastEntry, ReadPast } from '../fleet/settings-changes.js'
import { type Followed, type InstanceSurvey, scopesOf } from '../fleet/survey.js'

export interface Change {
  readonly revision: number
  /** The stored prefix that was written. */
  readonly prefix: string
  /** The values were already stored at `revision`, which is not the deploy's own. */
  readonly wroteNothing?: boolean | undefined
}

/** Leaves out the instances and fleets that follow no key under the change's prefix. */
export function followersOf(survey: InstanceSurvey, change: Change): InstanceSurvey {
  const follows = (followed: Followed): boolean =>
    scopesOf(followed).some(
      ({ prefix, exact }) =>
        prefix.startsWith(change.prefix) || (!exact && change.prefix.startsWith(prefix)),
    )
  return {
    ...survey,
    instances: survey.instances.filter(({ report }) => follows(report)),
    departed: survey.departed.filter(({ report }) => follows(report)),
    fleets: survey.fleets.filter(({ record }) => follows(record)),
  }
}

/** What has become of a change, unless it is intact. */
export type Fate =
  /** Its revision is compacted, or its prefix may not be read. */
  | { readonly kind: 'unchecked'; readonly change: Change }
  /**
   * Keys are `undone` if they have their previous values again, and `replaced` if they have others.
   * If the deploy wrote nothing, they are only known to have `changed`.
   */
  | {
      readonly kind: 'undone' | 'replaced' | 'changed'
      readonly change: Change
      readonly keys: readonly string[]
    }

/** Reads the change at once, before a compaction can remove it. The result tells its fate at a later revision. */
export async function trackChange(
  read: ReadPast,
  change: Change,
): Promise<(now: number) => Promise<Fate | undefined>> {
  const { revision, prefix, wroteNothing } = change
  const valuesAt = async (at: number) => {
    const entries = at < 1 ? [] : await read({ prefix, exact: false }, at)
    return typeof entries === 'string' ? undefined : valuesOf(entries)
  }
  const [before, after] = await Promise.all([valuesAt(revision - 1), valuesAt(revision)])
  return async (at) => {
    const now = await valuesAt(at)
    const unchecked: Fate = { kind: 'unchecked', change }
    if (after === undefined || now === undefined) return unchecked
    const keys = [...new Set([...after.keys(), ...now.keys()])]
    const replaced = keys.filter((key) => now.get(key) !== after.get(key))
    const fate = (kind: 'undone' | 'replaced' | 'changed', list: readonly string[]) =>
      list.length > 0
        ? { kind, change, keys: list.map((key) => decodeUtf8(key) ?? key) }
        : undefined
    // An earlier run of the same deploy may have undone its change.
    if (wroteNothing) return fate('changed', replaced)
    if (before === undefined) return replaced.length > 0 ? unchecked : undefined
    const own = replaced.filter((key) => before.get(key) !== after.get(key))
    const undone = own.filter((key) => before.get(key) === now.get(key))
    return fate('undone', undone) ?? fate('replaced', own)
  }
}

function valuesOf(entries: readonly PastEntry[]): Map<string, string> {
  return new Map(
    entries.filter((each) => !belongsToClient(each)).map(({ key, value }) => [key, value]),
  )
}
