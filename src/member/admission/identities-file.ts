import { join } from 'node:path'
import * as v from 'valibot'
import { readWholeFile, replaceFile } from '../../base/disk/file-system.js'
import { crc32 } from '../../base/encoding/crc32.js'
import { parseJson } from '../../base/encoding/parse-json.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { currentFormat } from '../../base/formats.js'
import { toHexId } from '../../base/ids.js'
import type { NodeStorage } from '../../consensus/driver/index.js'
import { advise } from '../../domain/remedies/advise.js'
import { hexId, newerRecordProblem } from '../data-directory/json-record.js'
import type { Directories, Identities } from './identities.js'

const identitiesFileName = 'identities.json'

/** The file is beside the log, because it describes the votes and entries that the log holds. */
export type IdentitiesFolder = Pick<NodeStorage, 'fileSystem' | 'directory'>

const formatVersion = currentFormat('identities')

const directoriesSchema = v.record(hexId, hexId)
const contentsSchema = v.object({
  formatVersion: v.literal(formatVersion),
  directoryId: hexId,
  admitted: directoriesSchema,
  registered: directoriesSchema,
  restoredRevision: v.number(),
  upgraded: v.boolean(),
})
const fileSchema = v.object({ ...contentsSchema.entries, checksum: v.number() })

type Contents = v.InferOutput<typeof contentsSchema>

/**
 * Returns undefined if there is no file.
 * @throws MetastoreError `data-corrupt`, `program-too-old`
 */
export async function readIdentities({
  fileSystem,
  directory,
}: IdentitiesFolder): Promise<Identities | undefined> {
  const path = join(directory, identitiesFileName)
  if (!(await fileSystem.exists(path))) return undefined
  const json = parseJson((await readWholeFile(fileSystem, path)).toString())
  const problem = newerRecordProblem(json, path, 'identities')
  if (problem !== undefined) throw new MetastoreError('program-too-old', problem)
  const parsed = v.safeParse(fileSchema, json)
  if (parsed.success) {
    const identities = identitiesOf(parsed.output)
    if (checksumOf(contentsOf(identities)) === parsed.output.checksum) return identities
  }
  throw new MetastoreError(
    'data-corrupt',
    `${path} is corrupt; ${advise('replace-without-identities')}`,
  )
}

/** Atomic and durable. */
export function writeIdentities(
  { fileSystem, directory }: IdentitiesFolder,
  identities: Identities,
): Promise<void> {
  const contents = contentsOf(identities)
  const text = JSON.stringify({ ...contents, checksum: checksumOf(contents) }, undefined, 2)
  return replaceFile(fileSystem, join(directory, identitiesFileName), Buffer.from(`${text}\n`))
}

function checksumOf(contents: Contents): number {
  return crc32(JSON.stringify(contents))
}

function contentsOf(identities: Identities): Contents {
  const encode = (directories: Directories): Record<string, string> =>
    Object.fromEntries([...directories].map((ids) => ids.map(toHexId)))
  return {
    formatVersion,
    directoryId: toHexId(identities.directoryId),
    admitted: encode(identities.admitted),
    registered: encode(identities.registered),
    restoredRevision: identities.restoredRevision,
    upgraded: identities.upgraded,
  }
}

function identitiesOf(contents: Contents): Identities {
  const idOf = (hex: string): bigint => BigInt(`0x${hex}`)
  const decode = (record: Record<string, string>): Directories =>
    new Map(Object.entries(record).map(([member, directory]) => [idOf(member), idOf(directory)]))
  return {
    directoryId: idOf(contents.directoryId),
    admitted: decode(contents.admitted),
    registered: decode(contents.registered),
    restoredRevision: contents.restoredRevision,
    upgraded: contents.upgraded,
  }
}
