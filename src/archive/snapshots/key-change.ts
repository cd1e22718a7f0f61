// How a cluster changes its key without changing what another cluster on its target needs.

import { listBaseSnapshots } from '../format/index.js'
import { findOtherTimelines, findOwnFiles } from './own-files.js'
import { listBackups, type SharedTarget } from './ownership.js'

/** The snapshots that retention will replace: a timeline's bases, or the cluster's newest. */
type Retained = { readonly timeline: string } | { readonly keep: number }

/**
 * Returns the IDs of the keys in use. Writes nothing.
 * @throws MetastoreError `backup-key` if the member has missed a key change of its cluster
 */
export async function checkKeys(shared: SharedTarget): Promise<readonly string[]> {
  const { target, signal } = shared
  if (target.encryption === undefined) return []
  const used = await target.encryption.check({ signal })
  const held = await target.encryption.keyIds()
  if (used.every((id) => held.includes(id))) return used
  // Only the owners tell this cluster's snapshots from another's. The oldest and newest span a change.
  const own = [...(await listRetained(shared, { keep: Number.POSITIVE_INFINITY }))]
  for (const name of [...own.slice(0, 1), ...own.slice(1).slice(-1)])
    await target.encryption.keyIndexOf(name, { signal })
  return used
}

/**
 * Puts a new first key in use, unless the archive has timelines of other clusters, whose members read
 * this cluster's files too. Returns those timelines.
 * @throws MetastoreError see {@link checkKeys}
 */
export async function beginKeyChange(
  shared: SharedTarget,
  timeline: string | undefined,
): Promise<readonly string[]> {
  const { target, signal } = shared
  if (target.encryption === undefined) return []
  const used = await checkKeys(shared)
  const [first, ...later] = await target.encryption.keyIds()
  if (later.length === 0 || used.some((id) => id === first)) return []
  const others = await findOtherTimelines(shared, timeline)
  if (others.length === 0) await target.encryption.addFirstKey({ signal })
  // They may be this timeline's predecessors, which it replaces only once it has a base.
  const isNew =
    timeline !== undefined && (await listBaseSnapshots(target, signal, timeline)).size === 0
  return isNew ? [] : others
}

/**
 * Re-encrypts the cluster's files that never expire, which would need an old key forever. It waits until
 * retention has replaced the snapshots, so that a mistaken first key cannot lock up the whole backup
 * at once. Returns the number of files, or undefined if nothing has changed.
 */
export async function finishKeyChange(
  shared: SharedTarget,
  retained: Retained,
): Promise<number | undefined> {
  const {
    target: { encryption },
    signal,
  } = shared
  if (encryption === undefined) return undefined
  const [, ...later] = await encryption.keyIds()
  const countLater = async () =>
    (await encryption.check({ signal })).filter((id) => later.includes(id)).length
  const before = await countLater()
  if (before === 0) return undefined
  for (const name of await listRetained(shared, retained)) {
    if (await encryption.keyIndexOf(name, { signal })) return undefined
  }
  const isOwn = await findOwnFiles(shared, 'timeline' in retained ? retained.timeline : undefined)
  const files = await encryption.reencrypt(isOwn, { signal })
  return files > 0 || (await countLater()) < before ? files : undefined
}

async function listRetained(shared: SharedTarget, retained: Retained): Promise<Iterable<string>> {
  if ('timeline' in retained)
    return listBaseSnapshots(shared.target, shared.signal, retained.timeline)
  const saved = (await listBackups(shared)).filter(({ state }) => state === 'saved')
  return saved.slice(-retained.keep).map(({ snapshot }) => snapshot)
}
