import {
  type ByteString,
  emptyBuffer,
  fromByteString,
  orderedId,
  orderedNumber,
  prefixEnd,
  readOrderedNumber,
  toByteString,
} from '../../base/bytes.js'
import { invariant, MetastoreError } from '../../base/errors.js'
import { currentFormat } from '../../base/formats.js'
import { KeyValue } from '../../wire/index.js'

/**
 * Names of the rows that an engine holds for the key-value state:
 *
 *     a<kind8><member8>  an alarm that stands
 *     d                  the earlier level of etcd's API that the cluster is to go down to
 *     e                  whether users and roles count, and how often they have changed
 *     g<lease8>          a granted lease: its seconds, and those left at a checkpoint
 *     h<main8><sub8>     a change of a key: the KeyValue that was put, or one with the key alone, which was deleted
 *     i                  the file with the saved index of keys; absent: there is none
 *     m                  applied index, term, revisions
 *     n<member8>         what a member told the cluster about itself
 *     o                  where a state that was received as a whole came from
 *     p                  who owns the keys under `__metastore/`; see `prefix-reservation.ts`
 *     r                  the oldest version of metastore that understands the state; absent: all do
 *     s                  the storage quota; absent: there is none
 *     t<name>            a role
 *     u<name>            a user
 *     v                  the cluster's version
 *     x<member8>         a member that was removed, whose id never comes back
 */
export const alarmPrefix = 'a'
const changePrefix = 'h'
export const leasePrefix = 'g'
const memberPrefix = 'n'
const removedMemberPrefix = 'x'
export const savedIndexRow = 'i'
export const metaRow = 'm'
export const snapshotMetadataRow = 'o'
export const prefixOwnerRow = 'p'
export const requiredVersionRow = 'r'
export const quotaRow = 's'
export const clusterVersionRow = 'v'
export const downgradeRow = 'd'
export const authRow = 'e'
export const rolePrefix = 't'
export const userPrefix = 'u'

/**
 * Change number `sub` of the request that made revision `main`: the prefix, and both as {@link orderedNumber}. The name is
 * made in one piece, because V8 has to copy a joined string before it can compare it.
 */
export function changeRow(main: number, sub: number): ByteString {
  const high = Math.floor(main / 0x1_0000_0000)
  // biome-ignore format: one line for four bytes
  return String.fromCharCode(
    changePrefix.charCodeAt(0),
    high >>> 24, (high >>> 16) & 255, (high >>> 8) & 255, high & 255,
    main >>> 24, (main >>> 16) & 255, (main >>> 8) & 255, main & 255,
    0, 0, 0, 0,
    sub >>> 24, (sub >>> 16) & 255, (sub >>> 8) & 255, sub & 255,
  )
}

/** The changes of the revisions from `from` on, before `end`. */
export function changeRows(from: number, end: number): { gte: ByteString; lt: ByteString } {
  return { gte: changeRow(Math.max(from, 0), 0), lt: changeRow(Math.max(end, 0), 0) }
}

export function isChangeRow(row: ByteString): boolean {
  return row.startsWith(changePrefix)
}

export function mainOf(row: ByteString): number {
  return readOrderedNumber(row, 1)
}

export function subOf(row: ByteString): number {
  return readOrderedNumber(row, 9)
}

export function leaseRow(lease: bigint): ByteString {
  return leasePrefix + orderedId(lease)
}

export function readLeaseRow(row: ByteString): bigint {
  return BigInt.asIntN(64, fromByteString(row.slice(1, 9)).readBigUInt64BE())
}

export function memberRow(member: bigint): ByteString {
  return memberPrefix + orderedId(member)
}

export function removedMemberRow(member: bigint): ByteString {
  return removedMemberPrefix + orderedId(member)
}

/** `kind`: a value of AlarmType. */
export function alarmRow(kind: number, member: bigint): ByteString {
  return alarmPrefix + orderedNumber(kind) + orderedId(member)
}

export function userRow(name: string): ByteString {
  return userPrefix + toByteString(Buffer.from(name))
}

export function roleRow(name: string): ByteString {
  return rolePrefix + toByteString(Buffer.from(name))
}

/** The rows that start with `prefix`. */
export function rowsWithPrefix(prefix: ByteString): {
  gte: ByteString
  lt: ByteString | undefined
} {
  return { gte: prefix, lt: prefixEnd(prefix) }
}

/** The row of a deletion holds the key alone. */
export function tombstoneOf(key: Buffer): KeyValue {
  return KeyValue.of({
    key,
    value: emptyBuffer,
    createRevision: 0,
    modRevision: 0,
    version: 0,
    lease: 0n,
  })
}

export function isTombstone({ modRevision }: KeyValue): boolean {
  return modRevision === 0
}

/** The layout of rows that this code reads and writes. */
const rowsFormatVersion = currentFormat('rows')

/** What the state is at: written in the same commit as the rows it speaks of. */
export interface Meta {
  /** The last log entry whose effect is in the rows. */
  readonly appliedIndex: number
  readonly appliedTerm: number
  /** The current revision; a fresh store is at 1. */
  readonly revision: number
  /** Revisions below are gone; -1: nothing was ever compacted. */
  readonly compactedRevision: number
}

const freshMeta: Meta = { appliedIndex: 0, appliedTerm: 0, revision: 1, compactedRevision: -1 }

const encodedLength = 1 + 4 * 8

export function encodeMeta(meta: Meta): Buffer {
  const bytes = Buffer.allocUnsafe(encodedLength)
  bytes[0] = rowsFormatVersion
  bytes.writeDoubleLE(meta.appliedIndex, 1)
  bytes.writeDoubleLE(meta.appliedTerm, 9)
  bytes.writeDoubleLE(meta.revision, 17)
  bytes.writeDoubleLE(meta.compactedRevision, 25)
  return bytes
}

/** @throws MetastoreError `data-directory-unusable` */
export function decodeMeta(bytes: Buffer | undefined): Meta {
  if (bytes === undefined) return freshMeta
  const version = bytes[0] as number
  if (version !== rowsFormatVersion) {
    const advice =
      version > rowsFormatVersion
        ? 'upgrade metastore'
        : 'use the metastore version that wrote them'
    throw new MetastoreError(
      'data-directory-unusable',
      `the stored rows have format version ${version}, but this release reads version ${rowsFormatVersion}: ${advice}`,
    )
  }
  invariant(bytes.length === encodedLength, `the meta row is ${bytes.length} bytes long`)
  return {
    appliedIndex: bytes.readDoubleLE(1),
    appliedTerm: bytes.readDoubleLE(9),
    revision: bytes.readDoubleLE(17),
    compactedRevision: bytes.readDoubleLE(25),
  }
}
