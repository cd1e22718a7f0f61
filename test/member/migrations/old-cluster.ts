import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib'
import type { Store } from '../../../src/index.js'

/** The data directories of a crashed cabc7d8 cluster, written by `write-old-cluster.ts`. */
interface OldCluster {
  /** Base64 contents by path, or null for a folder. Each path begins with a member's name. */
  readonly files: Record<string, string | null>
  /** What cabc7d8 itself returned from {@link contentsOf}. */
  readonly contents: unknown
}

/** `current` has all entries, `unapplied` has not applied its last ones, `installing` crashed during a snapshot install. */
export const memberNames = ['current', 'unapplied', 'installing']

function fixturePath(engine: string): string {
  return join(import.meta.dirname, 'fixtures', `cabc7d8-cluster-${engine}.json.br`)
}

export function packCluster(engine: string, directory: string, contents: unknown): void {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    // LevelDB's own log holds absolute paths.
    .filter(({ name }) => !/^LOG(\.old)?$/.test(name))
    .map((entry) => {
      const path = join(entry.parentPath, entry.name)
      return [relative(directory, path), entry.isFile() ? readFileSync(path, 'base64') : null]
    })
  const cluster: OldCluster = { files: Object.fromEntries(files), contents }
  writeFileSync(fixturePath(engine), brotliCompressSync(JSON.stringify(cluster)))
}

/** Writes the members' directories into `directory`, and returns the expected contents. */
export function unpackCluster(engine: string, directory: string, names = memberNames): unknown {
  const cluster: OldCluster = JSON.parse(
    brotliDecompressSync(readFileSync(fixturePath(engine))).toString(),
  )
  for (const [path, contents] of Object.entries(cluster.files)) {
    if (!names.some((name) => path.startsWith(name))) continue
    const target = join(directory, path)
    mkdirSync(contents === null ? target : dirname(target), { recursive: true })
    if (contents !== null) writeFileSync(target, contents, 'base64')
  }
  return cluster.contents
}

/** The keys at every readable revision, the leases and the hash, as JSON values. */
export async function contentsOf(store: Store): Promise<unknown> {
  const all = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
  const { revision } = (await store.range(all)).header
  const { hash, compactRevision } = await store.hashKv({})
  const history = []
  for (let at = compactRevision; at <= revision; at++) {
    const { kvs } = await store.range({ ...all, revision: at })
    history.push(
      kvs.map(({ key, value, createRevision, modRevision, version, lease }) =>
        [key.toString('hex'), value, createRevision, modRevision, version, lease].join(' '),
      ),
    )
  }
  const leases = []
  for (const { id } of (await store.leaseLeases()).leases) {
    const { grantedTtl, keys } = await store.leaseTimeToLive({ id, keys: true })
    leases.push([id, grantedTtl, ...keys.map(String).sort()].join(' '))
  }
  return { revision, compactRevision, hash, history, leases: leases.sort() }
}
