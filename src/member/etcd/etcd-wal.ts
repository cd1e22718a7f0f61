import { join } from 'node:path'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { type FileHandle, type FileSystem, readingFile } from '../../base/disk/file-system.js'
import { crc32c } from '../../base/encoding/crc32c.js'
import { parseMember } from '../../store/backup/index.js'
import type { ClusterMember, MemberIdentity } from '../data-directory/member-identity.js'

export const recordTypes = { metadata: 1, entry: 2, state: 3, checksum: 4, snapshot: 5 } as const
export const confChangeEntry = 1
const lengthBytes = 8
const sectorBytes = 512
const readBytes = 1024 * 1024

/** A walpb.Record. */
export interface WalRecord {
  readonly type: number
  readonly data: Uint8Array
}

/**
 * Reads the identity from the start of a WAL that `etcdutl snapshot restore` wrote. Such a log has
 * one entry per member, the hard state and a snapshot marker, so the database beside it holds all
 * the data. Returns undefined for any other log: one that etcd has appended to, or a damaged one.
 */
export function readRestoredIdentity(wal: Buffer): Omit<MemberIdentity, 'engine'> | undefined {
  try {
    const records: WalRecord[] = []
    const end = new RecordDecoder().decode(wal, (record) => records.push(record))
    return frameBytesAt(wal, end) === 0 ? identityIn(records) : undefined
  } catch {
    return undefined
  }
}

function identityIn(records: readonly WalRecord[]): Omit<MemberIdentity, 'engine'> | undefined {
  const { checksum, metadata, snapshot, entry, state } = recordTypes
  const entries = records.filter(({ type }) => type === entry)
  const expected = [checksum, metadata, snapshot, ...entries.map(() => entry), state, snapshot]
  if (records.map(({ type }) => type).join() !== expected.join()) return undefined
  const initialMembers = entries.map(({ data }) => addedMember(data))
  const ids = new Fields(records[1]?.data)
  const memberId = ids.id(1)
  const clusterId = ids.id(2)
  const own = initialMembers.find(({ id }) => id === memberId)
  return own && { clusterId, memberId, name: own.name, initialMembers }
}

/** Decodes a raftpb.Entry that holds a raftpb.ConfChange, whose context is the member as JSON. */
function addedMember(data: Uint8Array): ClusterMember {
  const entry = new Fields(data)
  if (entry.number(1) !== confChangeEntry) throw new Error('not a membership change')
  const change = new Fields(entry.bytes(4))
  const { name, peerUrls } = parseMember(change.text(4))
  if (name === '') throw new Error('not an initial member')
  return { id: change.id(3), name, peerUrls }
}

/**
 * Streams the records of consecutive segments. Returns whether the last one ends in a torn write,
 * which etcd discards too.
 * @throws Error naming the damaged segment
 */
export async function readSegments(
  files: Pick<FileSystem, 'open'>,
  directory: string,
  names: readonly string[],
  onRecord: (record: WalRecord) => void,
): Promise<{ isTorn: boolean }> {
  const decoder = new RecordDecoder()
  for (const name of names) {
    const path = join(directory, name)
    const bad = await readingFile(files, path, (file) => readSegment(file, decoder, onRecord))
    if (bad === undefined) continue
    if (bad.mayBeTorn && name === names.at(-1)) return { isTorn: true }
    throw new Error(
      `${path} is damaged at byte ${bad.position}, or the segment before it is missing`,
    )
  }
  return { isTorn: false }
}

/** Returns the first invalid record, if any. */
async function readSegment(
  file: FileHandle,
  decoder: RecordDecoder,
  onRecord: (record: WalRecord) => void,
): Promise<{ position: number; mayBeTorn: boolean } | undefined> {
  const size = await file.size()
  for (let position = 0, wanted = 0; position < size;) {
    const bytes = await file.read(Math.max(wanted, readBytes), position)
    if (bytes.length < wanted) return { position, mayBeTorn: true }
    const end = decoder.decode(bytes, onRecord)
    position += end
    wanted = frameBytesAt(bytes, end)
    if (wanted === 0 || position === size) break
    if (position + wanted > size) return { position, mayBeTorn: true }
    if (end + wanted > bytes.length) continue
    const body = bytes.subarray(end + lengthBytes, end + wanted)
    return { position, mayBeTorn: hasUnwrittenSector(body, position + lengthBytes) }
  }
  return undefined
}

function hasUnwrittenSector(bytes: Buffer, position: number): boolean {
  for (let at = -(position % sectorBytes); at < bytes.length; at += sectorBytes) {
    if (bytes.subarray(Math.max(at, 0), at + sectorBytes).every((byte) => byte === 0)) return true
  }
  return false
}

/**
 * Each record follows its little-endian length and is padded to 8 bytes. Returns the size of all
 * three as far as `bytes` tells, or 0 for the preallocated rest of a segment.
 */
function frameBytesAt(bytes: Buffer, at: number): number {
  if (at + lengthBytes > bytes.length) return lengthBytes
  const length = bytes.readUIntLE(at, 6)
  return length && lengthBytes + Math.ceil(length / lengthBytes) * lengthBytes
}

/** A record's checksum covers the data of all records so far, across segments. */
class RecordDecoder {
  #checksum: number | undefined

  /** Returns the offset of the first record that is incomplete or invalid. */
  decode(bytes: Buffer, onRecord: (record: WalRecord) => void): number {
    for (let at = 0; ;) {
      const end = at + frameBytesAt(bytes, at)
      if (end === at || end > bytes.length) return at
      const start = at + lengthBytes
      const record = this.#verified(bytes.subarray(start, start + bytes.readUIntLE(at, 6)))
      if (record === undefined) return at
      onRecord(record)
      at = end
    }
  }

  #verified(bytes: Buffer): WalRecord | undefined {
    try {
      const record = new Fields(bytes)
      const type = record.number(1)
      const stored = record.number(2)
      const data = record.bytes(3)
      // A segment starts with the checksum of the earlier ones, which may have been purged.
      const checksum = crc32c(data, this.#checksum ?? stored)
      if (checksum !== stored) return undefined
      this.#checksum = checksum
      return { type, data }
    } catch {
      return undefined
    }
  }
}

/** The fields of a protobuf message that has only varints and byte strings, by number. */
export class Fields {
  readonly #varints: [field: number, value: bigint][] = []
  readonly #bytes = new Map<number, Uint8Array>()

  constructor(message: Uint8Array = new Uint8Array()) {
    const reader = new BinaryReader(message)
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag()
      if (type === WireType.Varint) this.#varints.push([field, BigInt(reader.uint64())])
      else this.#bytes.set(field, reader.bytes())
    }
  }

  /** The numbers of the fields that are byte strings or messages. */
  get nested(): number[] {
    return [...this.#bytes.keys()]
  }

  /** A repeated field that is not packed. */
  ids(field: number): bigint[] {
    return this.#varints.filter(([each]) => each === field).map(([, value]) => value)
  }

  id(field: number): bigint {
    return this.#varints.find(([each]) => each === field)?.[1] ?? 0n
  }

  number(field: number): number {
    return Number(this.id(field))
  }

  text(field: number): string {
    return Buffer.from(this.bytes(field)).toString()
  }

  bytes(field: number): Uint8Array {
    return this.#bytes.get(field) ?? new Uint8Array()
  }
}
