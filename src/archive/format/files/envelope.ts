import * as v from 'valibot'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { crc32 } from '../../../base/encoding/crc32.js'
import { parseJson } from '../../../base/encoding/parse-json.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { currentFormat, newerFormatProblem } from '../../../base/formats.js'
import { withHexIds } from '../../../base/ids.js'
import type { Target } from '../../target/index.js'
import { damaged } from '../../target/index.js'

export interface ArchiveFile {
  /** The object's name in the target. */
  readonly key: string
  readonly bytes: Buffer
}

const magics = {
  archiveSegment: 'MSARCSEG',
  archiveRun: 'MSARCRUN',
  archiveRecords: 'MSARCTOP',
  archiveBase: 'MSARCBAS',
  archiveLineage: 'MSARCLIN',
  archiveMembers: 'MSARCMEM',
  archiveCurrent: 'MSARCCUR',
  archiveClaim: 'MSARCREC',
  archiveAbandoned: 'MSARCABA',
  recoveryOffer: 'MSARCOFR',
  ancestry: 'MSARCANC',
} as const

const maxRecordBytes = 1024 * 1024

type Kind = keyof typeof magics

/** Offsets of the fixed fields. README.md describes them. */
const at = {
  version: 8,
  versionCrc: 12,
  headerCrc: 16,
  headerBytes: 20,
  bodyBytes: 24,
  bodyCrc: 28,
  header: 32,
}

/** The header includes `key`, so that the file is valid under no other name. */
export function seal(kind: Kind, key: string, fields: object, body = emptyBuffer): ArchiveFile {
  const header = Buffer.from(JSON.stringify({ ...fields, key }, withHexIds))
  const bytes = Buffer.concat([Buffer.alloc(at.header), header, body])
  bytes.write(magics[kind], 'latin1')
  bytes.writeUInt32LE(currentFormat(kind), at.version)
  bytes.writeUInt32LE(crc32(bytes.subarray(0, at.versionCrc)), at.versionCrc)
  bytes.writeUInt32LE(header.length, at.headerBytes)
  bytes.writeUInt32LE(body.length, at.bodyBytes)
  bytes.writeUInt32LE(crc32(body), at.bodyCrc)
  bytes.writeUInt32LE(crc32(bytes.subarray(at.headerBytes, bodyOffset(bytes))), at.headerCrc)
  return { key, bytes }
}

/** Verifies and returns the header. `bytes` may end anywhere after it. */
export function openHeader<Header>(
  kind: Kind,
  { key, bytes }: ArchiveFile,
  schema: v.GenericSchema<unknown, Header>,
): Header {
  if (bytes.length < at.headerCrc) throw damaged(key, 'truncated')
  if (bytes.toString('latin1', 0, at.version) !== magics[kind]) {
    throw damaged(key, 'bad magic number')
  }
  if (crc32(bytes.subarray(0, at.versionCrc)) !== bytes.readUInt32LE(at.versionCrc)) {
    throw damaged(key, 'checksum mismatch')
  }
  const version = bytes.readUInt32LE(at.version)
  if (version > currentFormat(kind)) {
    const problem = newerFormatProblem(key, kind, version)
    throw new MetastoreError('program-too-old', `the archive ${problem}`)
  }
  if (bytes.length < at.header || bytes.length < bodyOffset(bytes)) throw damaged(key, 'truncated')
  const end = bodyOffset(bytes)
  if (crc32(bytes.subarray(at.headerBytes, end)) !== bytes.readUInt32LE(at.headerCrc)) {
    throw damaged(key, 'checksum mismatch')
  }
  const header = parseJson(bytes.toString('utf8', at.header, end))
  const parsed = v.safeParse(schema, header)
  if (!parsed.success) throw damaged(key, 'invalid header')
  if (!v.is(v.object({ key: v.literal(key) }), header)) {
    throw damaged(key, 'it was renamed, or copied from another folder')
  }
  return parsed.output
}

/** Verifies and returns the body of a file whose header is valid. */
export function openBody({ key, bytes }: ArchiveFile): Buffer {
  const body = bytes.subarray(bodyOffset(bytes))
  const expected = bytes.readUInt32LE(at.bodyBytes)
  if (body.length < expected) throw damaged(key, 'truncated')
  if (body.length > expected || crc32(body) !== bytes.readUInt32LE(at.bodyCrc)) {
    throw damaged(key, 'checksum mismatch')
  }
  return body
}

/** Stores a file that has only a header. */
export function writeRecord(
  target: Target,
  kind: Kind,
  key: string,
  fields: object,
  signal: AbortSignal | undefined,
): Promise<void> {
  return target.put(key, seal(kind, key, fields).bytes, { signal })
}

/**
 * Returns undefined if the file is missing or damaged.
 * @throws `program-too-old`, or an error of the target
 */
export async function readRecord<Header>(
  target: Target,
  kind: Kind,
  key: string,
  schema: v.GenericSchema<unknown, Header>,
  signal: AbortSignal | undefined,
): Promise<Header | undefined> {
  try {
    const bytes = await target.get(key, { length: maxRecordBytes, signal })
    return openHeader(kind, { key, bytes }, schema)
  } catch (error) {
    if (hasCode(error, 'backup-not-found', 'data-corrupt')) return undefined
    throw error
  }
}

function bodyOffset(bytes: Buffer): number {
  return at.header + bytes.readUInt32LE(at.headerBytes)
}
