import { createHash } from 'node:crypto'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import type { Target } from '../../target/index.js'
import { damaged } from '../../target/index.js'
import {
  type BaseManifest,
  decodeApplyState,
  decodeBase,
  maxManifestHeaderBytes,
} from '../files/manifests.js'
import { archiveFolder, type BaseId, baseKey, parseBaseName } from '../files/names.js'

const digestBytes = 32

/** Returns the snapshots that are bases, by default of any timeline. Only retention by age may delete them. */
export async function listBaseSnapshots(
  target: Target,
  signal?: AbortSignal,
  timeline?: string,
): Promise<Set<string>> {
  const names = await target.list(archiveFolder, { signal })
  const bases = names.flatMap((name) => parseBaseName(name) ?? [])
  const wanted = bases.filter((base) => timeline === undefined || base.timeline === timeline)
  return new Set(wanted.map(({ snapshot }) => snapshot))
}

export async function readBaseManifest(
  target: Target,
  base: BaseId,
  signal?: AbortSignal,
): Promise<BaseManifest> {
  const key = baseKey(base)
  return decodeBase(key, await target.get(key, { length: maxManifestHeaderBytes, signal }))
}

/** @throws `data-corrupt` if the manifest is damaged or missing */
export async function readApplyState(
  target: Target,
  base: BaseManifest,
  signal?: AbortSignal,
): Promise<Buffer> {
  const key = baseKey(base)
  return decodeApplyState(key, await target.get(key, { signal }).catch(asMissing(key)))
}

/**
 * Reads a base's snapshot and manifest in full.
 * @throws `data-corrupt` if either is damaged or missing
 */
export async function verifyBase(
  target: Target,
  base: BaseManifest,
  signal?: AbortSignal,
): Promise<void> {
  await readApplyState(target, base, signal)
  await readBaseSnapshot(target, base, signal)
}

/** @throws `data-corrupt`, after the last chunk, unless it is the snapshot that the base describes */
export async function readBaseSnapshot(
  target: Target,
  { snapshot, sizeBytes, sha256 }: BaseManifest,
  signal?: AbortSignal,
  onChunk?: (chunk: Buffer, position: number) => void,
): Promise<void> {
  const hash = createHash('sha256')
  let size = 0
  let trailer = emptyBuffer
  try {
    for await (const chunk of target.stream(snapshot, { signal })) {
      const hashed = Math.max(0, sizeBytes - digestBytes - size)
      hash.update(chunk.subarray(0, hashed))
      onChunk?.(chunk, size)
      size += chunk.length
      if (size > sizeBytes) break
      trailer = Buffer.concat([trailer, chunk.subarray(hashed)])
    }
  } catch (error) {
    asMissing(snapshot)(error)
  }
  if (size !== sizeBytes) throw damaged(snapshot, `expected ${sizeBytes} bytes`)
  if (hash.digest('hex') !== sha256 || trailer.toString('hex') !== sha256) {
    throw damaged(snapshot, 'SHA-256 mismatch')
  }
}

/** Whether the file with the snapshot's name ends as the one that the manifest describes. */
export async function isOwnSnapshot(
  target: Target,
  { snapshot, sizeBytes, sha256 }: BaseManifest,
  signal?: AbortSignal,
): Promise<boolean> {
  try {
    const start = sizeBytes - digestBytes
    const end = await target.get(snapshot, { start, length: digestBytes + 1, signal })
    return end.toString('hex') === sha256
  } catch (error) {
    if (hasCode(error, 'backup-not-found')) return false
    throw error
  }
}

/** Rethrows an error. A file that the archive refers to but lacks is a kind of damage. */
export function asMissing(key: string): (cause: unknown) => never {
  return (cause) => {
    if (!hasCode(cause, 'backup-not-found')) throw cause
    throw new MetastoreError('data-corrupt', `${key} is missing`, { cause })
  }
}
