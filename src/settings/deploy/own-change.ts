// Finds the values that a wait is for, and what has become of them.

import { type ByteString, decodeUtf8, fromText } from '../../base/encoding/byte-string.js'
import { belongsToClient } from '../../domain/keys/client-keys.js'
import { markOf } from '../fleet/instance-report.js'
import type { PastEntry, ReadPast } from '../fleet/settings-changes.js'
import { type Followed, type InstanceSurvey, type Scope, scopesOf } from '../fleet/survey.js'

export interface Change {
  readonly revision: number
  /** The stored prefix that was written. */
  readonly prefix: string
  /** The values were already stored at `revision`, which is not the deploy's own. */
  readonly wroteNothing?: boolean | undefined
  /** The keys of a deploy that wrote nothing. By default, all under the prefix. */
  readonly keys?: ReadonlySet<ByteString> | undefined
  /** It is an import that replaced no edit, so its undo restores none and is recorded as an import. */
  readonly replacedNoEdit?: boolean | undefined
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
  { readonly kind: 'unchecked'; readonly change: Change } | Replacement

/**
 * Keys are `undone` if they have their previous values again, and `replaced` if they have others.
 * If the wait follows no write of its own, they are only known to have `changed`.
 */
export interface Replacement {
  readonly kind: 'undone' | 'replaced' | 'changed'
  readonly change: Change
  readonly keys: readonly string[]
}

/** Tells the fate of a change at a later revision, for all its keys or for those that are followed. */
export type FateAt = (revision: number, followed?: Followed) => Promise<Fate | undefined>

type Values = ReadonlyMap<ByteString, ByteString>

/** Reads a deploy's change at once, before a compaction can remove it. */
export async function trackChange(read: ReadPast, change: Change): Promise<FateAt> {
  const { revision, prefix, wroteNothing, keys } = change
  const scopes = [{ prefix, exact: false }]
  const [before, after] = await Promise.all(
    [revision - 1, revision].map(async (at) => valuesOf(await settingsAt(read, scopes, at))),
  )
  // An earlier run of the same deploy may have undone its change.
  const isOwn = (key: ByteString): boolean =>
    wroteNothing ? (keys?.has(key) ?? true) : !before || before.get(key) !== after?.get(key)
  return fatesOf(read, { change, scopes, before, after, isOwn })
}

/** A wait that follows no write of its own is for the last change in the scopes, as of `revision`. */
export async function trackLastChange(
  read: ReadPast,
  scopes: readonly Scope[],
  revision: number,
): Promise<FateAt> {
  const settings = await settingsAt(read, scopes, revision)
  const after = valuesOf(settings)
  const putAt = markOf(settings ?? []).modRevision
  const earlier = (await settingsAt(read, scopes, putAt)) ?? []
  const deleted = earlier.filter(({ key }) => !after?.has(key))
  const written = settings?.filter(({ modRevision }) => modRevision === putAt)
  const own = new Set((deleted.length > 0 ? deleted : written)?.map(({ key }) => key))
  const change = { revision, prefix: scopes[0]?.prefix ?? '', wroteNothing: true }
  return fatesOf(read, { change, scopes, after, isOwn: (key) => own.has(key) })
}

interface Tracked {
  readonly change: Change
  readonly scopes: readonly Scope[]
  /** Both are absent if they cannot be read. */
  readonly before?: Values | undefined
  readonly after: Values | undefined
  isOwn(key: ByteString): boolean
}

function fatesOf(read: ReadPast, { change, scopes, before, after, isOwn }: Tracked): FateAt {
  const unchecked: Fate = { kind: 'unchecked', change }
  return async (revision, followed) => {
    const now = after && valuesOf(await settingsAt(read, scopes, revision))
    if (after === undefined || now === undefined) return unchecked
    const found = [...new Set([...after.keys(), ...now.keys()])].filter(
      (key) => now.get(key) !== after.get(key) && isOwn(key) && (!followed || holds(followed, key)),
    )
    if (found.length === 0) return undefined
    const namesOf = (keys: readonly ByteString[]) => keys.map((key) => decodeUtf8(key) ?? key)
    if (change.wroteNothing) return { kind: 'changed', change, keys: namesOf(found) }
    if (before === undefined) return unchecked
    const undone = found.filter((key) => before.get(key) === now.get(key))
    return undone.length > 0
      ? { kind: 'undone', change, keys: namesOf(undone) }
      : { kind: 'replaced', change, keys: namesOf(found) }
  }
}

function holds({ prefixes, exact }: Followed, key: ByteString): boolean {
  return prefixes.map(fromText).some((prefix) => (exact ? key === prefix : key.startsWith(prefix)))
}

async function settingsAt(
  read: ReadPast,
  scopes: readonly Scope[],
  revision: number,
): Promise<PastEntry[] | undefined> {
  if (revision < 1) return []
  const layers = await Promise.all(scopes.map((scope) => read(scope, revision)))
  return layers.every((each) => typeof each !== 'string')
    ? layers.flat().filter((each) => !belongsToClient(each))
    : undefined
}

function valuesOf(entries: readonly PastEntry[] | undefined): Values | undefined {
  return entries && new Map(entries.map(({ key, value }) => [key, value]))
}
