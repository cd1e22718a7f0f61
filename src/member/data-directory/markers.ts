import { join } from 'node:path'
import type { FileSystem } from '../../base/disk/file-system.js'
import { makeSyncedDirectory } from '../../base/disk/synced-directory.js'
import { initialMemberId, toHexId } from '../../base/ids.js'
import { entriesOf } from './location.js'

/**
 * - `added-later`: `cert member` has listed a member that takes no part in the bootstrap.
 * - `data-lost`: a peer knew the member with data, which this directory has never held.
 * - `joining`: the member has found its cluster, and has not been admitted yet.
 * - `outvoted`: the data is that of a second cluster.
 * - `forced`: the last start had `--force-new-cluster`.
 * - `overruled`: the data has committed writes that a majority has lost.
 * - `removed`: the member has learned of its removal, which its log may not show.
 * - `superseded`: accompanies `removed` if a recovery has replaced the member's whole cluster.
 */
export type MarkerKind =
  | 'added-later'
  | 'data-lost'
  | 'joining'
  | 'outvoted'
  | 'forced'
  | 'overruled'
  | 'removed'
  | 'superseded'

/** The markers that `metastore accept` removes for each problem. */
export const acceptedMarkers = {
  'data-lost': ['data-lost', 'joining'],
  'bootstrap-mismatch': ['outvoted'],
  'force-flag-ignored': ['forced'],
} as const satisfies Record<string, readonly MarkerKind[]>

/** Names an `added-later` marker. The member has no ID yet, and its address may still change. */
export function laterMemberId(name: string): bigint {
  return initialMemberId([], name)
}

/**
 * What a member must know at its next start, when its peers may be down. Each marker is an empty
 * file named KIND-ID, after a member. Without a directory, they last as long as this object.
 */
export class Markers {
  readonly #files: FileSystem
  readonly #directory: string | undefined
  readonly #unstored = new Set<string>()

  constructor(files: FileSystem, directory: string | undefined) {
    this.#files = files
    this.#directory = directory
  }

  pathOf(kind: MarkerKind, memberId: bigint): string {
    return join(this.#directory ?? '', `${kind}-${toHexId(memberId)}`)
  }

  async list(kind: MarkerKind): Promise<bigint[]> {
    const path = this.#directory
    const names = path === undefined ? [...this.#unstored] : await entriesOf(this.#files, { path })
    return names.flatMap((name) => {
      const [, found, id] = /^(.+)-([0-9a-f]+)$/.exec(name) ?? []
      return found === kind ? BigInt(`0x${id}`) : []
    })
  }

  async has(kind: MarkerKind, memberId: bigint): Promise<boolean> {
    return (await this.list(kind)).includes(memberId)
  }

  async write(kind: MarkerKind, memberId: bigint): Promise<void> {
    const path = this.pathOf(kind, memberId)
    if (this.#directory === undefined) return void this.#unstored.add(path)
    if (await this.#files.exists(path)) return
    await makeSyncedDirectory(this.#files, this.#directory)
    await (await this.#files.open(path, 'create')).close()
    await this.#files.syncDirectory(this.#directory)
  }

  /** @throws if no marker records the problem */
  async accept(problem: keyof typeof acceptedMarkers, isDryRun = false): Promise<void> {
    const kinds = acceptedMarkers[problem]
    const found = await Promise.all(kinds.map((kind) => this.list(kind)))
    if (found.flat().length === 0) {
      throw new Error(
        `${this.#directory} records no ${problem}; pass the settings of the member that reports it`,
      )
    }
    if (!isDryRun) await this.clear(...kinds)
  }

  async clear(...kinds: readonly MarkerKind[]): Promise<void> {
    if (this.#directory === undefined) return
    for (const kind of kinds) {
      for (const id of await this.list(kind)) {
        await this.#files.remove(this.pathOf(kind, id))
        await this.#files.syncDirectory(this.#directory)
      }
    }
  }
}
