import { createHash } from 'node:crypto'
import * as v from 'valibot'
import type { FileHandle } from '../../base/disk/file-system.js'
import { emptyBuffer } from '../../base/encoding/bytes.js'
import { excerpt } from '../../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import {
  Alarm,
  AlarmMember,
  KeyValue,
  type PrefixRule,
  type RevisionInfo,
  Role,
  StoredLease,
  User,
} from '../../wire/index.js'
import type {
  AuthContents,
  CapturedContents,
  Change,
  Lease,
  PrefixOwner,
  StateContents,
} from '../mvcc/index.js'
import { BoltReader } from './bolt-reader.js'
import {
  type BoltBucket,
  type BoltFile,
  type BoltRow,
  encodeBoltFile,
  type RowLimits,
} from './bolt-writer.js'
import { readRevisionInfos, revisionInfoBucket } from './revision-info-bucket.js'
import { rowsOfRules, rulesBucketName, rulesOfRows } from './rules-bucket.js'
import { decodeSavedKeyValue } from './saved-key-value.js'

/** A member of the cluster that took the snapshot. */
export interface SnapshotMember {
  readonly id: bigint
  readonly name: string
  readonly peerUrls: readonly string[]
  readonly clientUrls: readonly string[]
  readonly isLearner: boolean
}

/** Describes the source cluster. A restore creates a new one, with its own log and members. */
export interface SnapshotOrigin {
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly members: readonly SnapshotMember[]
}

/**
 * Encodes the database that etcd would have after the same history. Numbers are big-endian.
 * Buckets:
 *
 * - `key`: revision (8), `_`, sub-revision (8) and `t` for a tombstone, mapped to an
 * mvccpb.KeyValue
 * - `lease`: ID (8) mapped to a leasepb.Lease, with a user that etcd ignores
 * - `alarm`: etcdserverpb.AlarmMember keys
 * - `auth`, `authUsers`, `authRoles`: auth status, and authpb.User and authpb.Role by name
 * - `members`: member attributes as JSON
 * - `cluster`: empty
 * - `meta`: applied index and term, compacted revision, the owner of `__metastore/`, and the removed users and machines
 * - `metastoreRevisionInfo`, which etcd ignores: see `revision-info-bucket.ts`
 * - `metastoreRules`, which etcd ignores too: see `rules-bucket.ts`
 *
 * It declares neither a storage version nor a cluster version, because etcd rejects one above its
 * own. etcd 3.6 and later take such a file for 3.5's format, and upgrade it at startup.
 */
export async function encodeSnapshot(
  contents: CapturedContents,
  origin: SnapshotOrigin,
): Promise<BoltFile> {
  const revisionInfo = await revisionInfoBucket(contents)
  const { auth } = contents
  // The format cannot limit an alarm to one stopped member, so such an alarm would block all writes
  // after a restore.
  const alarms = contents.alarms.filter(({ memberStops }) => !memberStops)
  return encodeBoltFile([
    bucket('alarm', alarms.map(rowOfAlarm)),
    bucket('auth', [
      row('authEnabled', Buffer.from([auth.isEnabled ? 1 : 0])),
      row('authRevision', number(auth.revision)),
    ]),
    bucket(
      'authRoles',
      auth.roles.map((role) => row(role.name, Role.encode(role))),
    ),
    bucket(
      'authUsers',
      auth.users.map((user) => row(user.name, User.encode(user))),
    ),
    bucket('cluster', []),
    { name: 'key', rows: each(contents.changes(), rowOfChange), most: mostChanges(contents) },
    { name: 'lease', rows: each(contents.leases(), rowOfLease), most: mostLeases(contents) },
    bucket('members', origin.members.map(rowOfMember)),
    bucket('members_removed', []),
    bucket('meta', metaRows(origin, contents)),
    ...(revisionInfo === undefined ? [] : [revisionInfo]),
    ...(contents.rules.length === 0 ? [] : [bucket(rulesBucketName, rowsOfRules(contents))]),
  ])
}

function bucket(name: string, rows: BoltRow[]): BoltBucket {
  let bytes = 0
  let keyBytes = 0
  for (const { key, value } of rows) {
    bytes += key.length + value.length
    keyBytes = Math.max(keyBytes, key.length)
  }
  const sorted = rows.sort((left, right) => Buffer.compare(left.key, right.key))
  return { name, rows: [sorted], most: { rows: rows.length, bytes, keyBytes } }
}

function row(key: string | Buffer, value: string | Buffer): BoltRow {
  return { key: Buffer.from(key), value: Buffer.from(value) }
}

async function* each<From, To>(
  chunks: AsyncIterable<readonly From[]>,
  convert: (item: From) => To,
): AsyncGenerator<To[], void> {
  for await (const chunk of chunks) yield chunk.map(convert)
}

function number(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(8)
  bytes.writeBigInt64BE(BigInt(value))
  return bytes
}

function rowOfAlarm({ memberId, kind }: Alarm): BoltRow {
  return row(AlarmMember.encode({ memberId, alarm: kind }), '')
}

const separator = '_'.charCodeAt(0)
const deletionMark = 't'.charCodeAt(0)
const revisionBytes = 17

/** Maximum size of a varint field: one tag byte and ten value bytes. */
const longestFieldBytes = 11

/** The key and value each need a tag and a length, which grows by at most one byte per 128. */
function mostChanges({ known, revision }: CapturedContents): RowLimits {
  const keyBytes = revisionBytes + 1
  // A key's create revision and version never exceed the current revision.
  const numberBytes = 1 + Math.ceil(Math.log2(revision + 1) / 7)
  const fieldBytes = 2 * 2 + 3 * numberBytes
  const leaseBytes = known.leased * longestFieldBytes
  const contentBytes = Math.ceil(known.bytes * (1 + 1 / 128))
  const bytes = known.changes * (keyBytes + fieldBytes) + leaseBytes + contentBytes
  return { rows: known.changes, bytes, keyBytes }
}

function mostLeases({ leaseCount, leaseUserBytes }: CapturedContents): RowLimits {
  const keyBytes = 8
  const fields = leaseUserBytes === 0 ? 3 : 4
  const bytes = leaseCount * (keyBytes + fields * longestFieldBytes) + leaseUserBytes
  return { rows: leaseCount, bytes, keyBytes }
}

function rowOfChange({ main, sub, isDeletion, keyValue }: Change): BoltRow {
  return { key: encodeRevision(main, sub, isDeletion), value: keyValue.encoded }
}

function encodeRevision(main: number, sub: number, isDeletion = false): Buffer {
  const key = Buffer.allocUnsafe(revisionBytes + (isDeletion ? 1 : 0))
  key.writeUInt32BE(Math.floor(main / 0x1_0000_0000), 0)
  key.writeUInt32BE(main >>> 0, 4)
  key[8] = separator
  key.writeUInt32BE(0, 9)
  key.writeUInt32BE(sub, 13)
  if (isDeletion) key[revisionBytes] = deletionMark
  return key
}

function rowOfLease({ id, ttlSeconds, remainingSeconds = 0, user }: Lease): BoltRow {
  const key = Buffer.allocUnsafe(8)
  key.writeBigInt64BE(id)
  const stored = { id, ttl: ttlSeconds, remainingTtl: remainingSeconds, user }
  return { key, value: StoredLease.encode(stored) }
}

/** JSON.stringify cannot write 64-bit IDs as numbers. */
function rowOfMember({ id, isLearner, name, peerUrls, clientUrls }: SnapshotMember): BoltRow {
  const learner = isLearner ? { isLearner } : {}
  const rest = JSON.stringify({ peerURLs: peerUrls, ...learner, name, clientURLs: clientUrls })
  return row(id.toString(16), `{"id":${id},${rest.slice(1)}`)
}

const memberSchema = v.object({
  name: v.optional(v.string(), ''),
  peerURLs: v.nullish(v.array(v.string()), []),
  clientURLs: v.nullish(v.array(v.string()), []),
  isLearner: v.optional(v.boolean(), false),
  isPromote: v.optional(v.boolean(), false),
})

/** Parses etcd's JSON for a member, a part of one, or a change to one. A removal has none. */
export function parseMember(json: string): Omit<SnapshotMember, 'id'> & { isPromote: boolean } {
  const { peerURLs, clientURLs, ...rest } = v.parse(memberSchema, JSON.parse(json || '{}'))
  return { peerUrls: peerURLs, clientUrls: clientURLs, ...rest }
}

function memberOfRow({ key, value }: BoltRow): SnapshotMember {
  const { name, peerUrls, clientUrls, isLearner } = parseMember(value.toString())
  return { id: BigInt(`0x${key}`), name, peerUrls, clientUrls, isLearner }
}

/** The rows of the `meta` bucket that only metastore writes and reads. */
const prefixOwnerName = 'metastorePrefixOwner'
const removedUsersName = 'metastoreRemovedUsers'
const removedMachinesName = 'metastoreRemovedMachines'
/** Identifies metastore's earlier backups: etcd writes `auto_leave` too, and omits an empty list. */
const ownConfState = /^\{"voters":\[[\d,]*\],"learners":\[[\d,]*\]\}$/

/** In a snapshot that etcd wrote, all keys are user keys, whatever they look like. */
function prefixOwnerIn(meta: readonly BoltRow[]): PrefixOwner | undefined {
  const recorded = valueNamed(meta, prefixOwnerName)?.toString()
  if (recorded !== undefined) return recorded === 'topics' ? 'topics' : 'users'
  return isOwnSnapshot(meta) ? undefined : 'users'
}

function isOwnSnapshot(meta: readonly BoltRow[]): boolean {
  return ownConfState.test(valueNamed(meta, 'confState')?.toString() ?? '')
}

function metaRows(
  origin: SnapshotOrigin,
  { compactedRevision, prefixOwner, auth }: CapturedContents,
): BoltRow[] {
  const idsOf = (isLearner: boolean) =>
    origin.members.filter((member) => member.isLearner === isLearner).map(({ id }) => id)
  const compacted = encodeRevision(Math.max(compactedRevision, 0), 0)
  return [
    row('confState', `{"voters":[${idsOf(false)}],"learners":[${idsOf(true)}]}`),
    row('consistent_index', number(origin.appliedIndex)),
    ...(prefixOwner === undefined ? [] : [row(prefixOwnerName, prefixOwner)]),
    ...(auth.removedNames === undefined ? [] : [row(removedUsersName, auth.removedNames)]),
    ...(auth.removedMachines === undefined ? [] : [row(removedMachinesName, auth.removedMachines)]),
    row('term', number(origin.appliedTerm)),
    ...(compactedRevision < 0
      ? []
      : [row('finishedCompactRev', compacted), row('scheduledCompactRev', compacted)]),
  ]
}

/** A streamed snapshot ends with a SHA-256. A database copied from a stopped etcd does not. */
const checksumBytes = 32
/** etcd detects the checksum from the file size, which is otherwise a multiple of this. */
const sectorBytes = 512

/** Read size for checksumming. */
const hashedBytes = 1024 * 1024

export interface SnapshotSummary {
  readonly revision: number
  /** Number of uncompacted key changes. */
  readonly changes: number
  readonly leases: number
  /** Without the checksum. */
  readonly sizeBytes: number
}

/** An etcd snapshot or database file. */
export class EtcdSnapshot implements StateContents {
  /** Whether the file ends with a SHA-256 of the database. */
  readonly hasChecksum: boolean
  /** Revision of the last change. */
  readonly revision: number
  readonly compactedRevision: number
  readonly alarms: readonly Alarm[]
  readonly auth: AuthContents
  readonly prefixOwner: PrefixOwner | undefined
  /** Undefined before etcd 3.6, and in metastore's own snapshots. */
  readonly storageVersion: string | undefined
  readonly savedBy: 'metastore' | 'etcd'
  /** etcd's consistent index. */
  readonly appliedIndex: number
  /** 0 before etcd 3.5. */
  readonly appliedTerm: number
  readonly #file: FileHandle
  readonly #bolt: BoltReader
  #rules: readonly PrefixRule[] = []

  private constructor(
    file: FileHandle,
    bolt: BoltReader,
    hasChecksum: boolean,
    small: SmallBuckets,
    lastChange: BoltRow | undefined,
  ) {
    this.#file = file
    this.#bolt = bolt
    this.hasChecksum = hasChecksum
    // An empty store is at revision 1.
    this.revision = lastChange === undefined ? 1 : decodeRevision(lastChange.key).main
    this.alarms = small.alarm.map(({ key }) => {
      const { memberId, alarm } = AlarmMember.decode(key)
      return Alarm.create({ memberId, kind: alarm })
    })
    const removedNames = valueNamed(small.meta, removedUsersName)
    const removedMachines = valueNamed(small.meta, removedMachinesName)
    this.auth = {
      isEnabled: valueNamed(small.auth, 'authEnabled')?.[0] === 1,
      revision: Number(valueNamed(small.auth, 'authRevision')?.readBigInt64BE() ?? 1n),
      users: small.authUsers.map(({ key, value }) => storedUnder(key, User.decode(value))),
      roles: small.authRoles.map(({ key, value }) => storedUnder(key, Role.decode(value))),
      ...(removedNames && { removedNames }),
      ...(removedMachines && { removedMachines }),
    }
    this.compactedRevision = Math.max(
      ...['finishedCompactRev', 'scheduledCompactRev'].map((name) => {
        const compacted = valueNamed(small.meta, name)
        return compacted === undefined ? -1 : decodeRevision(compacted).main
      }),
    )
    this.prefixOwner = prefixOwnerIn(small.meta)
    this.storageVersion = valueNamed(small.meta, 'storageVersion')?.toString()
    this.savedBy = isOwnSnapshot(small.meta) ? 'metastore' : 'etcd'
    this.appliedIndex = Number(valueNamed(small.meta, 'consistent_index')?.readBigUInt64BE() ?? 0)
    this.appliedTerm = Number(valueNamed(small.meta, 'term')?.readBigUInt64BE() ?? 0)
  }

  /** The caller closes `file`. @throws MetastoreError `data-corrupt`, `program-too-old` */
  static async open(file: FileHandle): Promise<EtcdSnapshot> {
    const size = await file.size()
    const hasChecksum = size % sectorBytes === checksumBytes
    const bolt = await BoltReader.open(file, hasChecksum ? size - checksumBytes : size)
    if (!bolt.bucketNames.includes('key')) {
      throw new MetastoreError('data-corrupt', 'not an etcd database (no "key" bucket)')
    }
    const small: Record<string, BoltRow[]> = {}
    for (const name of smallBuckets) small[name] = await allRows(bolt, name)
    const lastChange = await bolt.lastRow('key')
    const snapshot = readable(
      'metadata buckets',
      () => new EtcdSnapshot(file, bolt, hasChecksum, small as SmallBuckets, lastChange),
    )
    if (snapshot.savedBy === 'metastore' && bolt.bucketNames.includes(rulesBucketName)) {
      const revision = Math.max(snapshot.revision, snapshot.compactedRevision)
      snapshot.#rules = rulesOfRows(await allRows(bolt, rulesBucketName), revision)
    }
    return snapshot
  }

  /** Empty in a snapshot that etcd has saved. */
  get rules(): readonly PrefixRule[] {
    return this.#rules
  }

  /**
   * Verifies the whole snapshot and returns a summary. `onChanges` receives the number of changes
   * read so far.
   * @throws MetastoreError `data-corrupt`
   */
  async check(onChanges?: (changes: number) => void): Promise<SnapshotSummary> {
    let changes = 0
    let leases = 0
    for await (const some of this.changes()) {
      changes += some.length
      onChanges?.(changes)
    }
    for await (const some of this.leases()) leases += some.length
    for await (const _verified of this.revisionInfos());
    await this.cluster()
    await this.checkChecksum()
    return { revision: this.revision, changes, leases, sizeBytes: this.#bolt.sizeBytes }
  }

  /**
   * Verifies the checksum, if any. Read changes and leases first, since their errors locate the
   * corruption.
   * @throws MetastoreError `data-corrupt`
   */
  async checkChecksum(): Promise<void> {
    if (!this.hasChecksum) return
    const size = (await this.#file.size()) - checksumBytes
    const hash = createHash('sha256')
    for (let at = 0; at < size; at += hashedBytes) {
      hash.update(await this.#file.read(Math.min(hashedBytes, size - at), at))
    }
    if (hash.digest().equals(await this.#file.read(checksumBytes, size))) return
    throw new MetastoreError('data-corrupt', 'damaged: SHA-256 checksum mismatch')
  }

  /** The SHA-256 at the end of the file, if any. Not verified. */
  async checksum(): Promise<Buffer | undefined> {
    if (!this.hasChecksum) return undefined
    return this.#file.read(checksumBytes, (await this.#file.size()) - checksumBytes)
  }

  /** The members and the cluster version that etcd has stored. @throws MetastoreError `data-corrupt` */
  async cluster(): Promise<{ members: SnapshotMember[]; version: string | undefined }> {
    const rows = await allRows(this.#bolt, 'members')
    const version = valueNamed(await allRows(this.#bolt, 'cluster'), 'clusterVersion')?.toString()
    return { members: readable('members', () => rows.map(memberOfRow)), version }
  }

  leases(): AsyncGenerator<Lease[], void> {
    return each(this.#bolt.rows('lease'), ({ value }) => {
      const { id, ttl, remainingTtl, user } = readable('lease', () => StoredLease.decode(value))
      const remainingSeconds = remainingTtl === 0 ? undefined : remainingTtl
      return { id, ttlSeconds: ttl, remainingSeconds, user: user || undefined }
    })
  }

  revisionInfos(): AsyncGenerator<RevisionInfo[], void> {
    const { compactedRevision } = this
    const revision = Math.max(this.revision, compactedRevision)
    return readRevisionInfos(this.#bolt, { revision, compactedRevision })
  }

  changes(): AsyncGenerator<Change[], void> {
    return each(this.#bolt.rows('key'), ({ key, value }) => {
      const { main, sub, isDeletion } = decodeRevision(key)
      try {
        return { main, sub, isDeletion, keyValue: decodeSavedKeyValue(value) }
      } catch (error) {
        throw unreadable(`revision ${main}`, error)
      }
    })
  }
}

const smallBuckets = ['alarm', 'auth', 'authRoles', 'authUsers', 'meta'] as const
type SmallBuckets = Record<(typeof smallBuckets)[number], BoltRow[]>

async function allRows(bolt: BoltReader, name: string): Promise<BoltRow[]> {
  const rows: BoltRow[] = []
  for await (const some of bolt.rows(name)) rows.push(...some)
  return rows
}

function valueNamed(rows: readonly BoltRow[], name: string): Buffer | undefined {
  return rows.find(({ key }) => key.toString() === name)?.value
}

function decodeRevision(key: Buffer): Omit<Change, 'keyValue'> {
  const isDeletion = key.length === revisionBytes + 1 && key[revisionBytes] === deletionMark
  if (key.length === revisionBytes || isDeletion) {
    const main = key.readUInt32BE(0) * 0x1_0000_0000 + key.readUInt32BE(4)
    const isSubShort = key.readUInt32BE(9) === 0
    if (isSubShort && main <= Number.MAX_SAFE_INTEGER) {
      return { main, sub: key.readUInt32BE(13), isDeletion }
    }
  }
  throw new MetastoreError('data-corrupt', `invalid revision key ${excerpt(key.toString('hex'))}`)
}

/**
 * Bumps the revision, so clients cannot confuse new revisions with those the old cluster wrote after
 * the snapshot. Like etcd, adds a change with an empty key at that revision, and by default marks
 * all history compacted. If any is kept, that change records a gap.
 */
export function raiseRevision(
  contents: StateContents,
  revision: number,
  compactedRevision = revision,
): StateContents {
  const fields = { key: emptyBuffer, value: emptyBuffer, lease: 0n }
  const keyValue = KeyValue.of({ ...fields, createRevision: 0, modRevision: 0, version: 0 })
  return {
    alarms: contents.alarms,
    auth: contents.auth,
    rules: contents.rules,
    prefixOwner: contents.prefixOwner,
    compactedRevision,
    leases: () => contents.leases(),
    async *revisionInfos() {
      yield* contents.revisionInfos?.() ?? []
    },
    async *changes() {
      yield* contents.changes()
      yield [{ main: revision, sub: 0, isDeletion: false, keyValue }]
    },
  }
}

/** A user or role is stored under its name. A damaged name could give its access to somebody else. */
function storedUnder<T extends { readonly name: Buffer }>(key: Buffer, record: T): T {
  if (!record.name.equals(key)) throw new Error('a user or role is stored under another name')
  return record
}

/** Runs `read`, wrapping any error as `data-corrupt`. */
function readable<T>(what: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw unreadable(what, error)
  }
}

function unreadable(what: string, error: unknown): MetastoreError {
  const message = `cannot decode ${what}: ${messageOf(error)}`
  return new MetastoreError('data-corrupt', message, { cause: error })
}
