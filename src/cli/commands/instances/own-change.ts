// Narrows a wait to the change that a deploy has just written.

import { decodeUtf8 } from '../../../base/encoding/byte-string.js'
import { quote } from '../../../base/encoding/quoting.js'
import { belongsToClient } from '../../../domain/keys/client-keys.js'
import type { PastEntry, ReadPast } from '../../../settings/fleet/settings-changes.js'
import { type Followed, type InstanceSurvey, scopesOf } from '../../../settings/fleet/survey.js'
import { listOf } from './instances-output.js'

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

/** For a survey in which there are instances, but no followers. */
export function unfollowedProblem(
  { instances }: InstanceSurvey,
  change: Change,
  under: string,
): string {
  const followed = [...new Set(instances.flatMap(({ report }) => report.prefixes))]
  return `no instance follows ${quote(change.prefix)}: those under ${quote(under)} follow ${listOf(followed.map(quote))}; check both prefixes`
}

/** What has become of a change. */
export interface Fate {
  readonly failure?: string
  readonly warning?: string
}

/** Reads the change at once, before a compaction can remove it. The result tells its fate at a later revision. */
export async function trackChange(
  read: ReadPast,
  { revision, prefix, wroteNothing }: Change,
): Promise<(now: number) => Promise<Fate>> {
  const valuesAt = async (at: number) => {
    const entries = at < 1 ? [] : await read({ prefix, exact: false }, at)
    return typeof entries === 'string' ? undefined : valuesOf(entries)
  }
  const [before, after] = await Promise.all([valuesAt(revision - 1), valuesAt(revision)])
  return async (at) => {
    const now = await valuesAt(at)
    const unchecked = {
      failure: `cannot check that revision ${revision} still holds, because it is compacted or ${quote(prefix)} may not be read; deploy it again`,
    }
    if (after === undefined || now === undefined) return unchecked
    const keys = [...new Set([...after.keys(), ...now.keys()])]
    const replaced = keys.filter((key) => now.get(key) !== after.get(key))
    const names = (list: readonly string[]) =>
      listOf(list.map((key) => quote(decodeUtf8(key) ?? key)))
    // An earlier run of the same deploy may have undone its change.
    if (wroteNothing && replaced.length > 0) {
      return {
        failure: `${names(replaced)} changed during the wait; find out why before you deploy again`,
      }
    }
    if (before === undefined) return replaced.length > 0 ? unchecked : {}
    const own = replaced.filter((key) => before.get(key) !== after.get(key))
    const undone = own.filter((key) => before.get(key) === now.get(key))
    if (undone.length > 0) {
      return {
        failure: `revision ${revision} was undone during the wait, for ${names(undone)}; find out why before you deploy it again`,
      }
    }
    return own.length > 0
      ? { warning: `a later change has replaced revision ${revision} for ${names(own)}` }
      : {}
  }
}

function valuesOf(entries: readonly PastEntry[]): Map<string, string> {
  return new Map(
    entries.filter((each) => !belongsToClient(each)).map(({ key, value }) => [key, value]),
  )
}
