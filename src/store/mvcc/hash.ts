import { crc32c } from '../../base/encoding/crc32c.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { KeyValue } from '../../wire/index.js'
import type { EngineView, Row, RowRange } from '../engine/engine.js'
import { ChangeCensus, emptyTally } from './reads/change-census.js'
import type { CommittedReader } from './reads/committed-reader.js'
import type { Readable } from './reads/range.js'
import { readRows } from './rows/row-reader.js'
import {
  alarmPrefix,
  authRow,
  changeRows,
  isTombstoneRow,
  leasePrefix,
  mainOf,
  rolePrefix,
  rowsWithPrefix,
  rulePrefix,
  settingsRevisionPrefix,
  subOf,
  userPrefix,
} from './rows/rows.js'
import { TableCensus, type TableSizes } from './rows/table-census.js'
import type { Pause } from './steps.js'

export interface StateHash {
  readonly hash: number
  /** The revision that was hashed. */
  readonly hashRevision: number
  /** The current revision when the hash began. */
  readonly revision: number
  readonly compactedRevision: number
}

const bytesPerTurn = 256 * 1024
const startOfHash = crc32c(Buffer.from('key'))
const maxPendingBytes = 16 * 1024
/** A longer value is hashed where it is. */
const maxCopiedBytes = 1024
/** A change's name in etcd: revision (8), `_`, sub-revision (8) and `t` for a deletion. */
const maxNameBytes = 18
const separator = '_'.charCodeAt(0)
const deletionMark = 't'.charCodeAt(0)

/**
 * Computes HashKV at revision `asked` (0 for the current one): a CRC-32C over `key`, then each
 * change's revision and key-value pair in etcd's encoding. It covers all changes above the
 * compacted revision, and older ones that are live at the hashed revision. If no key is live, etcd
 * hashes what compaction left instead.
 * @throws MetastoreError `future-revision`, `compacted`
 */
export async function hashAt(
  reader: CommittedReader,
  { revision, compactedRevision }: Readable,
  asked: number,
  pause: Pause,
): Promise<StateHash> {
  if (asked > revision) throw new MetastoreError('future-revision')
  if (asked > 0 && asked < compactedRevision) throw new MetastoreError('compacted')
  const hashRevision = asked === 0 ? revision : asked
  const scan = new ChangeHash(reader, hashRevision, compactedRevision, pause)
  const { hash, isAnyLive } = await scan.run(hashRevision)
  const isOfRest = !isAnyLive && compactedRevision > 0
  return {
    hash: isOfRest ? (await scan.run(compactedRevision)).hash : hash,
    hashRevision,
    revision,
    compactedRevision,
  }
}

/**
 * The hash that etcd stores on compaction: the newly compacted revision, hashed before its rows are
 * removed. `reader` must be at the previous compacted revision.
 */
export async function hashOfCompaction(
  reader: CommittedReader,
  revision: number,
  compaction: { readonly revision: number; readonly previousRevision: number },
  pause: Pause,
): Promise<StateHash> {
  const { revision: hashRevision, previousRevision: compactedRevision } = compaction
  const scan = new ChangeHash(reader, hashRevision, compactedRevision, pause)
  // Wait for other hashes before starting the scan, since an open scan keeps LevelDB from deleting
  // files.
  await pause()
  const { hash } = await scan.run(hashRevision)
  return { hash, hashRevision, revision, compactedRevision }
}

/**
 * Hashes all replicated state: {@link hashAt} at the current revision, extended with the current
 * and compacted revisions, leases (ID, TTL and checkpoint), alarms, roles, users and rules.
 */
export async function hashOfAll(
  reader: CommittedReader,
  readable: Readable,
  tableSizes: TableSizes,
  pause: Pause,
): Promise<StateHash> {
  const view = reader.hold()
  const pairs = await hashAt(reader, readable, 0, pause)
  const { revision, compactedRevision } = readable
  const revisions = Buffer.from(`meta ${revision} ${compactedRevision} lease`, 'latin1')
  let hash = crc32c(revisions, pairs.hash)
  const census = new TableCensus({ ...tableSizes, [authRow]: view.get(authRow) ? 1 : 0 })
  const access = [authRow, rolePrefix, userPrefix]
  for (const prefix of [leasePrefix, alarmPrefix, ...access, rulePrefix, settingsRevisionPrefix]) {
    await eachRow(view, rowsWithPrefix(prefix), pause, ({ key, value }) => {
      census.add(key)
      hash = crc32c(value, crc32c(Buffer.from(key, 'latin1'), hash))
    })
  }
  census.verify()
  return { ...pairs, hash }
}

/** A checksum over the changes up to a revision. */
class ChangeHash {
  readonly #reader: CommittedReader
  readonly #view: EngineView
  readonly #revision: number
  readonly #compactedRevision: number
  readonly #pause: Pause
  readonly #census: ChangeCensus

  constructor(reader: CommittedReader, revision: number, compactedRevision: number, pause: Pause) {
    this.#reader = reader
    this.#view = reader.hold()
    this.#revision = revision
    this.#compactedRevision = compactedRevision
    this.#pause = pause
    this.#census = new ChangeCensus(reader, revision, compactedRevision)
  }

  /** Compacted changes are included only if they are live at `livingAt`. */
  async run(livingAt: number): Promise<{ hash: number; isAnyLive: boolean }> {
    const checksum = new ChangeChecksum()
    // It matters only after a compaction, and costs an index lookup per change until one is found.
    let isAnyLive = this.#compactedRevision <= 0
    const tally = emptyTally()
    await eachRow(this.#view, changeRows(0, this.#revision + 1), this.#pause, (row) => {
      this.#census.add(tally, row)
      const isCompacted = mainOf(row.key) <= this.#compactedRevision
      const isLive = (isCompacted || !isAnyLive) && this.#isLive(row, livingAt)
      isAnyLive ||= isLive
      if (isLive || !isCompacted) checksum.add(row, isTombstoneRow(row.value))
    })
    await this.#census.verify(tally, this.#pause)
    return { hash: checksum.value(), isAnyLive }
  }

  #isLive({ key: row, value }: Row, revision: number): boolean {
    const { index } = this.#reader
    const record = index.find(KeyValue.fromEncoded(value).key)
    const version = index.versionAt(record, revision)
    if (version < 0) return false
    return index.main(record, version) === mainOf(row) && index.sub(record, version) === subOf(row)
  }
}

/** The CRC-32C of changes in etcd's encoding. Collects short ones, because long inputs are faster. */
class ChangeChecksum {
  readonly #pending = Buffer.allocUnsafe(maxPendingBytes)
  #length = 0
  #hash = startOfHash

  add({ key: row, value }: Row, isDeletion: boolean): void {
    const pending = this.#pending
    if (this.#length + maxNameBytes + maxCopiedBytes > maxPendingBytes) this.value()
    const start = this.#length
    for (let at = 0; at < 8; at++) {
      pending[start + at] = row.charCodeAt(1 + at)
      pending[start + 9 + at] = row.charCodeAt(9 + at)
    }
    pending[start + 8] = separator
    this.#length += maxNameBytes - 1
    if (isDeletion) pending[this.#length++] = deletionMark
    if (value.length > maxCopiedBytes) this.#hash = crc32c(value, this.value())
    else {
      pending.set(value, this.#length)
      this.#length += value.length
    }
  }

  value(): number {
    this.#hash = crc32c(this.#pending, this.#hash, 0, this.#length)
    this.#length = 0
    return this.#hash
  }
}

/** Visits each row in order, periodically yielding to the event loop. */
async function eachRow(
  view: EngineView,
  range: RowRange,
  pause: Pause,
  visit: (row: Row) => void,
): Promise<void> {
  for await (const rows of readRows(view, { ...range, priority: 'background' })) {
    let bytes = 0
    for (const row of rows) {
      if (bytes >= bytesPerTurn) {
        bytes = 0
        await pause()
      }
      visit(row)
      bytes += row.value.length
    }
    await pause()
  }
}
