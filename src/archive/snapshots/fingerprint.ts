import type { FileHandle } from '../../base/disk/file-system.js'
import { EtcdSnapshot } from '../../store/backup/index.js'
import type { Change } from '../../store/mvcc/index.js'

/** What a backup shows of its cluster's history. A snapshot records no cluster identity. */
export interface Fingerprint {
  readonly revision: number
  readonly compactedRevision: number
  readonly firstChanges: readonly Change[]
}

/** Reads only the ends of the file. */
export async function readFingerprint(file: FileHandle): Promise<Fingerprint> {
  const snapshot = await EtcdSnapshot.open(file)
  const { compactedRevision } = snapshot
  const firstChanges = (await snapshot.changes().next()).value ?? []
  const revision = Math.max(snapshot.revision, compactedRevision)
  return { revision, compactedRevision, firstChanges }
}

/** Returns false if `later` cannot have followed from `earlier` by writes and compactions. */
export function mayContinue(earlier: Fingerprint, later: Fingerprint): boolean {
  if (later.revision < earlier.revision) return false
  if (later.compactedRevision < earlier.compactedRevision) return false
  const position = ({ main, sub }: Change) => `${main}.${sub}`
  const known = new Map(earlier.firstChanges.map((change) => [position(change), change.keyValue]))
  return later.firstChanges.every((change) => {
    const { key, value } = change.keyValue
    const before = known.get(position(change))
    return before === undefined || (before.key.equals(key) && before.value.equals(value))
  })
}
