import { Alarm, KeyValue, SetQuota } from '../../wire/index.js'
import type { Engine, Row } from '../engine/engine.js'
import { type AuthContents, readAuth } from './auth/auth-table.js'
import type { KeyIndex } from './key-index/key-index.js'
import { firstVersion, type Release, requireVersion } from './release.js'
import { readStoredInfo, type StoredInfo } from './revision-info/info-table.js'
import { readChanges } from './rows/change-sequence.js'
import { RevisionGaps } from './rows/revision-gaps.js'
import { readRows, readTable } from './rows/row-reader.js'
import {
  alarmPrefix,
  changeRows,
  decodeMeta,
  leasePrefix,
  type Meta,
  mainOf,
  metaRow,
  quotaRow,
  readLeaseRow,
  requiredVersionRow,
  subOf,
} from './rows/rows.js'
import { readStoredRules, type StoredRules } from './rules/rule-rows.js'
import { decodeLease, type Lease } from './tables/lease-table.js'

/** The applied index, the revisions and the quota after an entry. Readers see them once the entry is committed. */
export interface AppliedMeta extends Meta {
  readonly quota: SetQuota
}

/** The in-memory state other than the key index. */
export interface StoredState {
  readonly applied: AppliedMeta
  /** The oldest version of metastore that understands the rows. */
  readonly requiredVersion: string
  readonly leases: readonly Lease[]
  readonly alarms: readonly Alarm[]
  readonly auth: AuthContents
  readonly rules: StoredRules
  readonly info: StoredInfo
  readonly gaps: RevisionGaps
}

/** @throws MetastoreError `program-too-old`, `data-directory-unusable`, `data-corrupt` */
export async function readStoredState(
  rows: Pick<Engine, 'view'>,
  release: Release,
): Promise<StoredState> {
  using view = rows.view()
  const requiredVersion = view.get(requiredVersionRow)?.toString() ?? firstVersion
  requireVersion(release.version, requiredVersion, 'the stored state')
  const quota = view.get(quotaRow)
  const meta = decodeMeta(view.get(metaRow))
  return {
    applied: {
      ...meta,
      quota: quota === undefined ? SetQuota.create() : SetQuota.decode(quota),
    },
    requiredVersion,
    leases: await readTable(view, leasePrefix, leaseOf),
    alarms: await readTable(view, alarmPrefix, ({ value }) => Alarm.decode(value)),
    auth: await readAuth(view),
    rules: await readStoredRules(view),
    info: readStoredInfo(view, meta.revision),
    gaps: RevisionGaps.read(view),
  }
}

/**
 * At startup, replays changes after `savedRevision` into the index. Changes beyond `meta.revision`
 * belong to an entry interrupted by a crash; they are deleted, and the entry is reapplied from the
 * log.
 */
export async function recoverChanges(
  engine: Engine,
  index: KeyIndex,
  savedRevision: number,
  meta: Meta,
): Promise<void> {
  using view = engine.view()
  const unsaved = readChanges(view, {
    fromRevision: savedRevision + 1,
    toRevision: meta.revision,
    compactedRevision: meta.compactedRevision,
    priority: 'start',
    // A store that was restored from an incomplete backup must still open.
    allowsLostRows: true,
  })
  const unfinished = changeRows(meta.revision + 1, Number.MAX_SAFE_INTEGER)
  for await (const rows of unsaved) {
    for (const row of rows) indexChange(index, row)
  }
  for await (const rows of readRows(view, { ...unfinished, priority: 'start' })) {
    engine.commit(new Map(rows.map(({ key }) => [key, undefined])), meta.appliedIndex)
    if (engine.congested) await engine.flush()
  }
}

/** Adds a stored change to the key index. Call in revision order. */
export function indexChange(index: KeyIndex, row: Row): void {
  const { key, createRevision, version, lease, valueBytes } = KeyValue.fromEncoded(row.value)
  const main = mainOf(row.key)
  index.restore(key, { main, sub: subOf(row.key), createRevision, version, lease, valueBytes })
}

export function leaseOf({ key, value }: Row): Lease {
  return decodeLease(readLeaseRow(key), value)
}
