import {
  type ByteString,
  emptyBuffer,
  fromByteString,
  orderedId,
  orderedNumber,
  prefixEnd,
  readOrderedNumber,
  toByteString,
} from '../../../base/encoding/bytes.js'
import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { currentFormat } from '../../../base/formats.js'
import { KeyValue } from '../../../wire/index.js'

/**
 * Row keys of the key-value state:
 *
 *     a<kind8><member8>  an active alarm
 *     b<prefix>          the schema and quota of a prefix: a PrefixRule without its revision
 *     c<prefix>          for a prefix with a schema, `PrefixRule.changed_revision` (8 bytes)
 *     d                  the downgrade target version
 *     e                  whether auth is enabled, and the auth revision
 *     g<lease8>          a lease: its TTL, checkpointed remaining TTL, grant index and user
 *     h<main8><sub8>     a key change: the KeyValue, or only the key for a deletion
 *     i                  describes the saved key index file, if any
 *     j<block8>          the revision info of 128 revisions; see `revision-info/info-block.ts`
 *     k<main8>           the reason given for a revision
 *     l                  the first revision with info, and the number of `j` and `k` rows; uncertain times
 *     m                  applied index, term, revisions
 *     n<member8>         a member's published attributes
 *     o                  metadata of the installed snapshot
 *     p                  who owns the keys under `__metastore/`; see `prefix-reservation.ts`
 *     q                  the names of removed users; see `auth/removed-users.ts`
 *     r                  the minimum metastore version that can read the state, if any
 *     s                  the storage quota, if any
 *     t<name>            a role
 *     u<name>            a user
 *     v                  the cluster's version
 *     w                  the revisions that recoveries have skipped; see `revision-gaps.ts`
 *     x<member8>         a removed member, whose ID is never reused: its name if `y` has it, or empty
 *     y                  the names and peer URLs of removed members; see `tables/removed-machines.ts`
 */
export const alarmPrefix = 'a'
export const rulePrefix = 'b'
export const settingsRevisionPrefix = 'c'
const changePrefix = 'h'
export const leasePrefix = 'g'
export const memberPrefix = 'n'
export const removedMemberPrefix = 'x'
export const savedIndexRow = 'i'
export const infoBlockPrefix = 'j'
export const reasonPrefix = 'k'
export const infoSummaryRow = 'l'
export const metaRow = 'm'
export const snapshotMetadataRow = 'o'
export const prefixOwnerRow = 'p'
export const removedUsersRow = 'q'
export const requiredVersionRow = 'r'
export const quotaRow = 's'
export const clusterVersionRow = 'v'
export const revisionGapsRow = 'w'
export const removedMachinesRow = 'y'
export const downgradeRow = 'd'
export const authRow = 'e'
export const rolePrefix = 't'
export const userPrefix = 'u'

/** An empty store is at revision 1, which has no changes. */
export const firstChangeRevision = 2

/**
 * The row key for revision `main`, sub-revision `sub`: the prefix followed by two
 * {@link orderedNumber}s. Built in one call because V8 must flatten a concatenated string before
 * comparing it.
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

/** The row range for revisions in [from, end). */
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

export function infoBlockRow(block: number): ByteString {
  return infoBlockPrefix + orderedNumber(block)
}

export function reasonRow(revision: number): ByteString {
  return reasonPrefix + orderedNumber(revision)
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

/** A tombstone contains only the key. */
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

const keyTag = 10
const createRevisionTag = 16
const modRevisionTag = 24

/** Like {@link isTombstone} for a stored change, but parses no put whose key is short. */
export function isTombstoneRow(value: Buffer): boolean {
  const keyBytes = value[1] as number
  let at = 2 + keyBytes
  if (value[0] === keyTag && keyBytes < 128 && value[at++] === createRevisionTag) {
    while ((value[at] as number) >= 128) at++
    // Stored rows are canonical, so they omit a zero.
    if (value[at + 1] === modRevisionTag) return false
  }
  return isTombstone(KeyValue.fromEncoded(value))
}

/** The format says what the rows may contain, so it rises only with the first such row. */
export const rowFormats = {
  withoutInfo: 3,
  withInfo: 4,
  withGlitches: 5,
  withRules: 6,
  withLeaseUsers: 7,
  withExpandingSchemas: 7,
  withOwners: 7,
} as const
const newestFormat = currentFormat('rows')

/** The state's position, committed atomically with the rows it describes. */
export interface Meta {
  /** The last log entry whose effect is in the rows. */
  readonly appliedIndex: number
  readonly appliedTerm: number
  /** The current revision; a fresh store is at 1. */
  readonly revision: number
  /** The oldest readable revision, or -1 if never compacted. */
  readonly compactedRevision: number
}

const freshMeta: Meta = { appliedIndex: 0, appliedTerm: 0, revision: 1, compactedRevision: -1 }

const encodedLength = 1 + 4 * 8

export function encodeMeta(meta: Meta, format: number): Buffer {
  const bytes = Buffer.allocUnsafe(encodedLength)
  bytes[0] = format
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
  if (!(version >= rowFormats.withoutInfo && version <= newestFormat)) {
    const advice =
      version > newestFormat ? 'upgrade metastore' : 'use the metastore version that wrote them'
    throw new MetastoreError(
      'data-directory-unusable',
      `the stored rows have format version ${version}, but this release reads versions ${rowFormats.withoutInfo} to ${newestFormat}: ${advice}`,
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
