import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../../base/formats.js'
import type { Target, TargetOptions } from '../target.js'
import { isCiphertext, maxHeaderBytes, openHeader, wrongKey } from './header.js'
import { type BackupKeys, keyError } from './keys.js'
import { listContents, markerFolder, plainOwners } from './layout.js'

/** How many objects of each folder are tried in an archive without a marker. */
const maxSamples = 4

export function markerOf(id: string): string {
  return `${markerFolder}/v${currentFormat('archiveEncryption')}-${id}`
}

/** Returns the IDs of the keys that a writer must have. */
export async function readMarkers(raw: Target, options: TargetOptions): Promise<string[]> {
  return (await raw.list(markerFolder, options)).flatMap((name) => {
    const [, version, id] = /^v(\d{1,9})-([\da-f]{16})$/.exec(name) ?? []
    if (Number(version) > currentFormat('archiveEncryption')) {
      const file = raw.locate(`${markerFolder}/${name}`)
      const problem = newerFormatProblem(file, 'archiveEncryption', Number(version))
      throw new MetastoreError('program-too-old', `the archive ${problem}`)
    }
    return id ?? []
  })
}

/** A reader needs any of the recorded keys. */
export async function admitReader(
  raw: Target,
  keys: BackupKeys,
  options: TargetOptions,
): Promise<void> {
  const ids = await readMarkers(raw, options)
  if (ids.length === 0) await requireOwnOrEmpty(raw, keys, options)
  else if (!ids.some((id) => keys.ids.includes(id))) throw wrongKey(raw.locate(), keys, ids[0])
}

/** Returns the IDs of the recorded keys. */
export async function requireAllKeys(
  raw: Target,
  keys: BackupKeys,
  options: TargetOptions,
): Promise<string[]> {
  const ids = await readMarkers(raw, options)
  const missing = ids.find((id) => !keys.ids.includes(id))
  if (ids.length === 0) await requireOwnOrEmpty(raw, keys, options)
  if (missing === undefined) return ids
  throw wrongKey(raw.locate(), keys, missing)
}

/**
 * A writer needs all recorded keys, and records its first. Of two that race, at least one sees the
 * other's marker and withdraws its own.
 */
export async function admitWriter(
  raw: Target,
  keys: BackupKeys,
  options: TargetOptions,
): Promise<void> {
  const own = keys.ids[0] as string
  const ids = await requireAllKeys(raw, keys, options)
  if (ids.includes(own)) return
  await raw.put(markerOf(own), new Uint8Array(), options)
  try {
    await requireAllKeys(raw, keys, options)
    if (ids.length === 0) await requireOwnOrEmpty(raw, keys, options)
  } catch (error) {
    if (hasCode(error, 'backup-key')) await raw.delete(markerOf(own), options).catch(() => {})
    throw error
  }
}

/** Without a marker, the target is new, is unencrypted, or has lost the marker. */
async function requireOwnOrEmpty(
  raw: Target,
  keys: BackupKeys,
  options: TargetOptions,
): Promise<void> {
  const unencrypted = keyError(
    `${raw.locate()} holds unencrypted backups; use a new backup URL for encrypted ones, or use these without a key (--backup-key-file "")`,
  )
  if ((await raw.list(plainOwners, options)).length > 0) throw unencrypted
  let objection: MetastoreError | undefined
  for await (const names of listContents(raw, options)) {
    for (const name of names.slice(0, maxSamples)) {
      try {
        const start = await raw.get(name, { ...options, length: maxHeaderBytes })
        if (isCiphertext(start)) return void (await openHeader(start, keys, raw.locate(name)))
        objection = unencrypted
      } catch (error) {
        if (!hasCode(error, 'backup-not-found', 'data-corrupt')) throw error
      }
    }
    if (objection !== undefined) throw objection
  }
}
