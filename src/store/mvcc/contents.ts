import { isOlder } from '../../base/version.js'
import {
  type Alarm,
  KeyValue,
  type PrefixRule,
  type PublishMember,
  type RevisionInfo,
} from '../../wire/index.js'
import { BatchMeter } from '../engine/batch-meter.js'
import { bulkLoad } from '../engine/bulk-load.js'
import type { Engine, EngineView, Row, RowChanges, RowRange } from '../engine/engine.js'
import { encodeApplyState } from './apply-state.js'
import { type AuthContents, AuthTable } from './auth/auth-table.js'
import { withRemovedNames } from './auth/kept-access.js'
import { hasOwnerFields } from './auth/owners.js'
import { KeyIndex, type KnownChanges } from './key-index/key-index.js'
import { type PrefixOwner, RestoredPrefix } from './prefix-reservation.js'
import { ChangeCensus, emptyTally, liveRows, storedChange } from './reads/change-census.js'
import type { CommittedReader } from './reads/committed-reader.js'
import { OpenReads } from './reads/open-reads.js'
import {
  chargesVersion,
  exactFormatsVersion,
  expandingSchemaVersion,
  ownersVersion,
  rulesVersion,
} from './release.js'
import { readAllInfo } from './revision-info/captured-info.js'
import { RestoredInfo } from './revision-info/restored-info.js'
import type { UncertainTimes } from './revision-info/uncertain-times.js'
import { isMarker, RevisionGaps } from './rows/revision-gaps.js'
import { readRows } from './rows/row-reader.js'
import {
  alarmPrefix,
  changeRow,
  changeRows,
  decodeMeta,
  encodeMeta,
  isTombstoneRow,
  leasePrefix,
  leaseRow,
  type Meta,
  mainOf,
  metaRow,
  removedMachinesRow,
  removedUsersRow,
  requiredVersionRow,
  revisionGapsRow,
  rowFormats,
  rowsWithPrefix,
  subOf,
  tombstoneOf,
} from './rows/rows.js'
import { TableCensus, type TableSizes } from './rows/table-census.js'
import { hasExpandingSchema, type Rule } from './rules/rule.js'
import { savedRule, stageRule } from './rules/rule-rows.js'
import { type IndexFolder, SavedIndex } from './saved-index.js'
import { type Usage, usageAt } from './space.js'
import type { Pause } from './steps.js'
import { leaseOf } from './stored-state.js'
import { AlarmTable } from './tables/alarm-table.js'
import { encodeLease, type Lease } from './tables/lease-table.js'
import { recordAttributes } from './tables/member-record.js'
import { Stage } from './writes/stage.js'

/** A change to a key. For a deletion, `keyValue` contains only the key. */
export interface Change {
  /** The revision. `sub` is the change's position within it. */
  readonly main: number
  readonly sub: number
  readonly isDeletion: boolean
  readonly keyValue: KeyValue
  /** Whether the engine that it is restored into already has its row. */
  readonly isStored?: boolean
}

/** A point-in-time view of the state for backups. Each method call starts a new iteration. */
export interface StateContents {
  /** -1 if never compacted. */
  readonly compactedRevision: number
  readonly alarms: readonly Alarm[]
  readonly auth: AuthContents
  /** In key order. */
  readonly rules: readonly PrefixRule[]
  /** Who owns the keys under `__metastore/`. Undefined if the backup does not record it. */
  readonly prefixOwner?: PrefixOwner | undefined
  /** The ancestry row, which no backup contains, if the restored cluster keeps it. */
  readonly ancestry?: PublishMember | undefined
  /** Chooses a later compacted revision once a restore knows the size of the history. */
  readonly chooseCompaction?: ((usageAt: (revision: number) => Usage) => number) | undefined
  /** Ordered by unsigned ID. */
  leases(): AsyncIterable<readonly Lease[]>
  /** All uncompacted changes, in order. The last one has the current revision. */
  changes(): AsyncIterable<readonly Change[]>
  /**
   * The known info of the revisions in {@link changes}, in order, with uncertain times negated. A
   * restore reads both at once.
   */
  revisionInfos?(): AsyncIterable<readonly RevisionInfo[]>
}

/** A snapshot of a live state. The caller must close it. */
export interface CapturedContents extends StateContents, Disposable {
  readonly appliedIndex: number
  readonly appliedTerm: number
  /** The revision of the last change. */
  readonly revision: number
  /** Upper bounds on the changes it contains. */
  readonly known: KnownChanges
  readonly leaseCount: number
  /** The size of the user names in all leases. */
  readonly leaseUserBytes: number
  revisionInfos(): AsyncIterable<readonly RevisionInfo[]>
  /** The last change of each key that exists, in key order. Reads no history. */
  liveChanges(): Iterable<Change>
  /** What a backup needs in addition, if the following log entries are to be applied to it. */
  applyState(): Promise<Buffer>
  /** Idempotent. */
  close(): void
}

interface LogPosition {
  readonly index: number
  readonly term: number
}

interface Tables {
  readonly leaseCount: number
  readonly leaseUserBytes: number
  readonly alarms: readonly Alarm[]
  readonly auth: AuthTable
  readonly rules: readonly Rule[]
  readonly isReserved: boolean
  readonly infoSizes: TableSizes
  readonly importsSince: number | undefined
  readonly uncertain: UncertainTimes
}

/**
 * Call in the same tick as `meta` was read. The result owns `reader`. `pause` yields to the event
 * loop.
 */
export function captureContents(
  reader: CommittedReader,
  { appliedIndex, appliedTerm, revision, compactedRevision }: Meta,
  { leaseCount, leaseUserBytes, alarms, auth, rules, isReserved, infoSizes, ...marks }: Tables,
  pause: Pause,
): CapturedContents {
  const { index } = reader
  const savedRules = rules.map((rule) => savedRule(reader, rule))
  const view = reader.hold()
  const allChanges = new ChangeCensus(reader, revision, compactedRevision)
  // Omit a compacted deletion only if the preceding put is gone too, or the key would be
  // resurrected.
  const deletionsFrom = index.past.canSweep(compactedRevision) ? 0 : compactedRevision
  return {
    appliedIndex,
    appliedTerm,
    revision,
    compactedRevision,
    known: index.known,
    leaseCount,
    leaseUserBytes,
    alarms,
    auth: withRemovedNames(auth.contents, view),
    rules: savedRules,
    prefixOwner: isReserved ? 'topics' : 'users',
    async *leases() {
      const census = new TableCensus({ [leasePrefix]: leaseCount })
      for await (const rows of read(view, rowsWithPrefix(leasePrefix), pause)) {
        for (const { key } of rows) census.add(key)
        yield rows.map(leaseOf)
      }
      census.verify()
    },
    async *changes() {
      const tally = emptyTally()
      for await (const rows of read(view, changeRows(0, revision + 1), pause)) {
        for (const row of rows) allChanges.add(tally, row)
        yield rows
          .map(changeOf)
          .filter(({ isDeletion, main }) => !isDeletion || main >= deletionsFrom)
      }
      await allChanges.verify(tally, pause)
    },
    liveChanges: () => liveChanges(index, view, revision),
    revisionInfos: () => readAllInfo(view, infoSizes, marks, pause),
    applyState: () =>
      encodeApplyState(view, { [leasePrefix]: leaseCount, [alarmPrefix]: alarms.length }, pause),
    close: () => reader.close(),
    [Symbol.dispose]: () => reader.close(),
  }
}

function* liveChanges(
  index: KeyIndex,
  view: EngineView,
  revision: number,
): Generator<Change, void> {
  for (const rows of liveRows(index, revision)) {
    for (const key of rows) yield changeOf({ key, value: storedChange(view, key) })
  }
}

function changeOf({ key, value }: Row): Change {
  const keyValue = KeyValue.fromEncoded(value)
  return { main: mainOf(key), sub: subOf(key), isDeletion: isTombstoneRow(value), keyValue }
}

async function* read(
  view: EngineView,
  range: RowRange,
  pause: Pause,
): AsyncGenerator<readonly Row[], void> {
  for await (const rows of readRows(view, { ...range, priority: 'background' })) {
    yield rows
    await pause()
  }
}

/**
 * Restores a backup into an empty engine at log position `index` and `term`. If `folder` is given,
 * also saves the key index there so that the first startup need not scan all rows. Resolves once
 * everything is durable.
 */
export async function restoreContents(
  engine: Engine,
  contents: StateContents,
  position: LogPosition,
  folder?: IndexFolder,
): Promise<void> {
  const keys = await loadContents(engine, contents, position, position.index)
  const meta = decodeMeta(engine.get(metaRow))
  const parts = { engine, index: keys, reads: new OpenReads(), committed: () => meta, folder }
  const pause = () => Promise.resolve()
  await new SavedIndex(parts).save(pause, () => true)
}

/** Writes a backup's rows at `enginePosition`, and returns their key index. */
export async function loadContents(
  engine: Engine,
  contents: StateContents,
  position: LogPosition,
  enginePosition: number,
): Promise<KeyIndex> {
  const infos = new RestoredInfo(engine, contents.revisionInfos?.())
  const keys = new KeyIndex()
  try {
    const batches = restoredRows(engine, contents, infos, position, keys)
    await bulkLoad(engine, batches, enginePosition)
  } finally {
    await infos.close()
  }
  return keys
}

/** Converts a backup to batches of rows, and adds its changes to `keys`. */
async function* restoredRows(
  engine: Engine,
  contents: StateContents,
  infos: RestoredInfo,
  { index, term }: LogPosition,
  keys: KeyIndex,
): AsyncGenerator<RowChanges, void> {
  const stage = new Stage(engine)
  const meter = new BatchMeter()
  const takeBatch = () => {
    infos.commit(stage)
    return stage.take()
  }
  const prefix = new RestoredPrefix()
  let { compactedRevision } = contents
  let gaps = new RevisionGaps()
  // An empty store is at revision 1.
  let revision = 1
  for await (const changes of contents.changes()) {
    for (const { main, sub, isDeletion, keyValue, isStored } of changes) {
      const { key } = keyValue
      if (isMarker(keyValue) && main > compactedRevision) {
        gaps = gaps.with({ last: Math.max(revision, compactedRevision), next: main, index: 0 })
      }
      revision = main
      const stored = isDeletion ? tombstoneOf(key) : keyValue
      const { encoded, createRevision, version, lease, valueBytes } = stored
      if (!isStored) stage.set(changeRow(main, sub), encoded)
      prefix.add(key, isDeletion)
      keys.restore(key, { main, sub, createRevision, version, lease, valueBytes })
      if (meter.fills(encoded.length)) yield takeBatch()
    }
    await infos.add(changes)
  }
  let size = 0
  let hasLeaseUsers = false
  for await (const leases of contents.leases()) {
    size += leases.length
    for (const lease of leases) {
      hasLeaseUsers ||= lease.user !== undefined
      const value = encodeLease(lease)
      stage.set(leaseRow(lease.id), value)
      if (meter.fills(value.length)) yield takeBatch()
    }
  }
  compactedRevision =
    contents.chooseCompaction?.((at) => usageAt(keys, { size }, at, engine.kind)) ??
    compactedRevision
  const alarms = new AlarmTable()
  for (const alarm of contents.alarms) alarms.raise(stage, alarm)
  // This table only writes rows, so it needs no lease keys.
  const { attached } = new KeyIndex()
  new AuthTable(() => attached).restore(stage, contents.auth)
  if (contents.auth.removedNames) stage.set(removedUsersRow, contents.auth.removedNames)
  if (contents.auth.removedMachines) stage.set(removedMachinesRow, contents.auth.removedMachines)
  if (contents.ancestry) recordAttributes(stage, contents.ancestry)
  prefix.finish(stage, contents.prefixOwner)
  if (gaps.latest !== undefined) stage.set(revisionGapsRow, gaps.encode())
  // etcd may have removed the last change, if that was a deletion.
  revision = Math.max(revision, compactedRevision)
  await infos.finish(stage, revision)
  for (const rule of contents.rules) {
    // No approval could hold for a prefix that has changed in the future.
    stageRule(stage, { ...rule, changedRevision: Math.min(rule.changedRevision, revision) })
  }
  const needs = needsOf(contents, hasLeaseUsers)
  const version = [needs?.version, infos.requiredVersion].reduce((newest, each) =>
    newest === undefined || (each !== undefined && isOlder(newest, each)) ? each : newest,
  )
  if (version !== undefined) stage.set(requiredVersionRow, Buffer.from(version))
  const meta = { appliedIndex: index, appliedTerm: term, revision, compactedRevision }
  stage.set(metaRow, encodeMeta(meta, needs?.rowFormat ?? infos.rowFormat))
  yield takeBatch()
}

/** The release and the row format that restored leases, users and rules need, if any. */
function needsOf(
  { auth, rules }: StateContents,
  hasLeaseUsers: boolean,
): { readonly version: string; readonly rowFormat: number } | undefined {
  if (hasLeaseUsers) return { version: chargesVersion, rowFormat: rowFormats.withLeaseUsers }
  if (hasOwnerFields(auth)) return { version: ownersVersion, rowFormat: rowFormats.withOwners }
  if (hasExpandingSchema(rules)) {
    return { version: expandingSchemaVersion, rowFormat: rowFormats.withExpandingSchemas }
  }
  if (rules.length === 0) return undefined
  const isExact = rules.some(({ schema }) => schema?.exactFormats)
  return { version: isExact ? exactFormatsVersion : rulesVersion, rowFormat: rowFormats.withRules }
}
