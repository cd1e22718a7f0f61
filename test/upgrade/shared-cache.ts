// The contents of the fixture `shared-cache-0.12.0`.
import type { PrefixEntry, PrefixSnapshot } from '../../src/settings/source/prefix-snapshot.js'
import { cacheFileAt, SnapshotCache } from '../../src/settings/source/snapshot-cache.js'

const entry = (key: string, value: string, modRevision: number): PrefixEntry => ({
  key: Buffer.from(key),
  value: Buffer.from(value),
  modRevision,
})

const setting = entry('web/a', 'old', 2)
const lock = { ...entry('web/lock', '', 3), isLeased: true, isCoordination: true }

export const releasedKeys: PrefixSnapshot = { revision: 2, fromCache: true, layers: [[setting]] }
export const stableKeys: PrefixSnapshot = {
  ...releasedKeys,
  revision: 3,
  layers: [[setting, lock]],
}
export const untriedKeys: PrefixSnapshot = {
  ...releasedKeys,
  revision: 4,
  layers: [[entry('web/a', 'new', 4), lock]],
}

/** The cache of `web/`, as a rolling instance or another process uses it. */
export function cacheAt(path: string, kind: 'rolling' | 'plain') {
  const onError = (error: Error): never => {
    throw error
  }
  const prefixes = [Buffer.from('web/')]
  const cache = new SnapshotCache(cacheFileAt(path), prefixes, onError, kind === 'rolling')
  return {
    read: () => cache.read(),
    write(snapshot: PrefixSnapshot): Promise<void> {
      cache.save(snapshot)
      return cache.flush()
    },
  }
}
