import { listBaseSnapshots } from '../format/index.js'
import { listBackups, type SharedTarget } from './ownership.js'

/** The snapshots that retention will replace: a timeline's bases, or the cluster's newest. */
type Retained = { readonly timeline: string } | { readonly keep: number }

/**
 * Re-encrypts the files that never expire, which would need an old key forever. It waits until
 * retention has replaced the snapshots, so that a mistaken first key cannot lock up the whole backup
 * at once. Returns the number of files, or undefined if it is not due.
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
  const [first] = await encryption.keyIds()
  if ((await encryption.check({ signal })).every((id) => id === first)) return undefined
  for (const name of await listRetained(shared, retained)) {
    if (await encryption.keyIndexOf(name, { signal })) return undefined
  }
  return encryption.reencrypt({ signal })
}

async function listRetained(shared: SharedTarget, retained: Retained): Promise<Iterable<string>> {
  if ('timeline' in retained)
    return listBaseSnapshots(shared.target, shared.signal, retained.timeline)
  const saved = (await listBackups(shared)).filter(({ state }) => state === 'saved')
  return saved.slice(-retained.keep).map(({ snapshot }) => snapshot)
}
