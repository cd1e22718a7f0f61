import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../../base/formats.js'
import type { Target, TargetOptions } from '../target.js'
import { isCiphertext, keyIdOf, maxHeaderBytes, openHeader, wrongKey } from './header.js'
import { type BackupKeys, keyError, withFirstKey } from './keys.js'
import { isReplaceable, listContents, listRecords, markerFolder, plainOwners } from './layout.js'

/** How many objects of each folder are tried in an archive without a marker. */
const maxSamples = 4

export function markerOf(id: string): string {
  return `${markerFolder}/v${currentFormat('archiveEncryption')}-${id}`
}

/** Returns the IDs of the keys in use. */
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

interface Admission {
  /** The IDs of the recorded keys. */
  readonly marked: readonly string[]
  /** The first of the caller's keys that the archive uses. Undefined if that is empty. */
  readonly used: string | undefined
}

/** A reader needs any of the recorded keys. */
export async function admitReader(
  raw: Target,
  keys: BackupKeys,
  options: TargetOptions,
): Promise<Admission> {
  const marked = await readMarkers(raw, options)
  if (marked.length === 0) return { marked, used: await requireOwnOrEmpty(raw, keys, options) }
  const used = keys.ids.find((id) => marked.includes(id))
  if (used === undefined) throw wrongKey(raw.locate(), keys, marked[0])
  return { marked, used }
}

/** The records whose keys a key file was last found to have. */
const checkedRecords = new WeakMap<BackupKeys, ReadonlySet<string>>()

/**
 * A writer also needs every recorded key that a timeline uses. Any other belongs to the snapshots of
 * another cluster, or was left by a restore.
 */
export async function checkWriter(
  raw: Target,
  keys: BackupKeys,
  options: TargetOptions,
): Promise<Admission> {
  const admission = await admitReader(raw, keys, options)
  if (admission.marked.every((id) => keys.ids.includes(id))) return admission
  const names = await listRecords(raw, options)
  const checked = checkedRecords.get(keys)
  for (const name of names.filter((each) => !checked?.has(each))) {
    const id = await readKeyId(raw, name, options)
    if (id !== undefined && !keys.ids.includes(id) && admission.marked.includes(id))
      throw wrongKey(raw.locate(), keys, id)
  }
  checkedRecords.set(keys, new Set(names.filter((name) => !isReplaceable(name))))
  return admission
}

/**
 * Returns `keys` with the one to encrypt with first: a key that the archive already uses, if it has
 * any. Of two writers that race for a new target, at least one sees the other's marker and withdraws
 * its own.
 */
export async function admitWriter(
  raw: Target,
  keys: BackupKeys,
  options: TargetOptions,
): Promise<BackupKeys> {
  const { marked, used: own = keys.ids[0] as string } = await checkWriter(raw, keys, options)
  if (marked.length > 0) return withFirstKey(keys, own)
  await raw.put(markerOf(own), new Uint8Array(), options)
  try {
    const rival = (await readMarkers(raw, options)).find((id) => !keys.ids.includes(id))
    if (rival !== undefined) throw wrongKey(raw.locate(), keys, rival)
    await requireOwnOrEmpty(raw, keys, options)
  } catch (error) {
    if (hasCode(error, 'backup-key')) await raw.delete(markerOf(own), options).catch(() => {})
    throw error
  }
  return withFirstKey(keys, own)
}

/** Returns undefined if the object is missing, or names no key. */
export function readKeyId(
  raw: Target,
  name: string,
  options: TargetOptions,
): Promise<string | undefined> {
  return raw.get(name, { ...options, length: maxHeaderBytes }).then(keyIdOf, (error: unknown) => {
    if (!hasCode(error, 'backup-not-found')) throw error
    return undefined
  })
}

/**
 * Without a marker, the target is new, is unencrypted, or has lost the marker. Returns the ID of the
 * key that opens it in the last case.
 */
async function requireOwnOrEmpty(
  raw: Target,
  keys: BackupKeys,
  options: TargetOptions,
): Promise<string | undefined> {
  const unencrypted = keyError(
    `${raw.locate()} holds unencrypted backups; use a new backup URL for encrypted ones, or use these without a key (--backup-key-file none)`,
  )
  if ((await raw.list(plainOwners, options)).length > 0) throw unencrypted
  let objection: MetastoreError | undefined
  for await (const names of listContents(raw, options)) {
    for (const name of names.slice(0, maxSamples)) {
      try {
        const start = await raw.get(name, { ...options, length: maxHeaderBytes })
        if (isCiphertext(start))
          return keys.ids[(await openHeader(start, keys, raw.locate(name))).keyIndex]
        objection = unencrypted
      } catch (error) {
        if (!hasCode(error, 'backup-not-found', 'data-corrupt')) throw error
      }
    }
    if (objection !== undefined) throw objection
  }
  return undefined
}
