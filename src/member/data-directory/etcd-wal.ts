import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import * as v from 'valibot'
import { crc32c } from '../../base/encoding/crc32c.js'
import type { ClusterMember, MemberIdentity } from './data-directory.js'

const recordTypes = { metadata: 1n, entry: 2n, state: 3n, checksum: 4n, snapshot: 5n } as const
const confChangeEntry = 1n
const lengthBytes = 8

const memberSchema = v.object({ name: v.string(), peerURLs: v.array(v.string()) })

/**
 * Reads the identity from the start of a WAL that `etcdutl snapshot restore` wrote. Such a log has
 * one entry per member, the hard state and a snapshot marker, so the database beside it holds all
 * the data. Returns undefined for any other log: one that etcd has appended to, or a damaged one.
 */
export function readRestoredIdentity(wal: Buffer): Omit<MemberIdentity, 'engine'> | undefined {
  try {
    return identityIn(readRecords(wal))
  } catch {
    return undefined
  }
}

interface WalRecord {
  readonly type: bigint
  readonly data: Uint8Array
}

function identityIn(records: readonly WalRecord[]): Omit<MemberIdentity, 'engine'> | undefined {
  const { checksum, metadata, snapshot, entry, state } = recordTypes
  const entries = records.filter(({ type }) => type === entry)
  const expected = [checksum, metadata, snapshot, ...entries.map(() => entry), state, snapshot]
  if (records.map(({ type }) => type).join() !== expected.join()) return undefined
  const initialMembers = entries.map(({ data }) => addedMember(data))
  const ids = new Fields(records[1]?.data)
  const [memberId, clusterId] = [ids.number(1), ids.number(2)]
  const own = initialMembers.find(({ id }) => id === memberId)
  return own && { clusterId, memberId, name: own.name, initialMembers }
}

/** Decodes a raftpb.Entry that holds a raftpb.ConfChange, whose context is the member as JSON. */
function addedMember(data: Uint8Array): ClusterMember {
  const entry = new Fields(data)
  if (entry.number(1) !== confChangeEntry) throw new Error('not a membership change')
  const change = new Fields(entry.bytes(4))
  const json: unknown = JSON.parse(Buffer.from(change.bytes(4)).toString())
  const { name, peerURLs } = v.parse(memberSchema, json)
  return { id: change.number(3), name, peerUrls: peerURLs }
}

/**
 * Each walpb.Record follows its little-endian length and is padded to 8 bytes. Its checksum covers
 * the data of all records so far. The preallocated rest of the file is zero.
 */
function readRecords(wal: Buffer): WalRecord[] {
  const records: WalRecord[] = []
  let checksum = 0
  for (let at = 0; at < wal.length && wal.readBigUInt64LE(at) !== 0n; ) {
    const length = wal.readUInt32LE(at)
    at += lengthBytes
    const record = new Fields(wal.subarray(at, at + length))
    const data = record.bytes(3)
    checksum = crc32c(data, checksum)
    if (BigInt(checksum) !== record.number(2)) throw new Error('checksum mismatch')
    records.push({ type: record.number(1), data })
    at += Math.ceil(length / lengthBytes) * lengthBytes
  }
  return records
}

/** The fields of a protobuf message that has only varints and byte strings, by number. */
class Fields {
  readonly #numbers = new Map<number, bigint>()
  readonly #bytes = new Map<number, Uint8Array>()

  constructor(message: Uint8Array = new Uint8Array()) {
    const reader = new BinaryReader(message)
    while (reader.pos < reader.len) {
      const [field, type] = reader.tag()
      if (type === WireType.Varint) this.#numbers.set(field, BigInt(reader.uint64()))
      else this.#bytes.set(field, reader.bytes())
    }
  }

  number(field: number): bigint {
    return this.#numbers.get(field) ?? 0n
  }

  bytes(field: number): Uint8Array {
    return this.#bytes.get(field) ?? new Uint8Array()
  }
}
