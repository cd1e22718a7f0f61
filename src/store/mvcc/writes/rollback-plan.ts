import type { KeyValue, RollbackRequest, RollbackResponse } from '../../../wire/index.js'
import { versionCost } from '../key-index/key-index.js'
import { Comparison, isOfClient, isOverride, requireReadable } from '../reads/differences.js'
import type { KeyReader } from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import { Rejection } from '../rejection.js'
import type { Steps } from '../steps.js'
import type { Scanned } from './scan-meter.js'
import type { KeyWrite } from './write-transaction.js'

// These limits decide the outcome of a log entry, so changing them needs a new required version.
const maxKeys = 100_000
/** The size of the keys and values to put, and of the keys to delete. */
const maxMebibytes = 64

/** Limits on the skipped keys that a response names. */
const maxNamedKeys = 1000
const maxNamedBytes = 256 * 1024

/** Each log command keeps its rule forever, so that its entries replay the same way. */
export interface SkipRule {
  /** Whether a version of a key makes the rollback skip that key. */
  skips(keyValue: KeyValue | undefined): boolean
  /** Whether offsets at the target revision are exempt, as long as their topic exists. */
  readonly restoresOffsets?: boolean
  /** Whether a leased setting is exempt if the key had no lease at the target revision. */
  readonly endsOverrides?: boolean
}

/** The rule that a diff previews. */
export const currentSkipRule: SkipRule = {
  skips: isOfClient,
  restoresOffsets: true,
  endsOverrides: true,
}

export interface RollbackPlan {
  /** In key order. */
  readonly writes: KeyWrite[]
  /** Quota cost in bytes. */
  readonly cost: number
  /** The number of leased settings that it replaces. */
  readonly overrides: number
  readonly summary: Omit<RollbackResponse, 'header'>
  /** About the work of planning it again, and of {@link requireUnchanged}. It differs between members. */
  readonly scanned: Scanned
}

/**
 * Works out the writes that restore a range. The result depends only on the readable history, so it
 * is the same on every member.
 * @throws Rejection `compacted`, `future-revision`, `rollback-too-large`
 */
export function* planRollback(
  reader: KeyReader,
  readable: Readable,
  request: RollbackRequest,
  rule: SkipRule = currentSkipRule,
): Steps<RollbackPlan> {
  const writes: KeyWrite[] = []
  const totals = yield* visitWrites(reader, readable, request, rule, (write) => {
    writes.push(write)
    reader.share?.take(write.key.length + (write.value?.length ?? 0))
  })
  return { ...totals, writes }
}

/** Like {@link planRollback}, but holds no values. */
export function measureRollback(
  reader: KeyReader,
  readable: Readable,
  request: RollbackRequest,
): Steps<Omit<RollbackPlan, 'writes'>> {
  return visitWrites(reader, readable, request, currentSkipRule, () => {})
}

function* visitWrites(
  reader: KeyReader,
  readable: Readable,
  request: RollbackRequest,
  rule: SkipRule,
  visit: (write: KeyWrite) => void,
): Steps<Omit<RollbackPlan, 'writes'>> {
  const { targetRevision } = request
  requireReadable(targetRevision, readable)
  const comparison = new Comparison(reader, request)
  const skippedKeys: Buffer[] = []
  const summary = { restored: 0, recreated: 0, deleted: 0, skipped: 0, skippedKeys }
  let count = 0
  let cost = 0
  let bytes = 0
  let skippedBytes = 0
  let overrides = 0
  yield* comparison.walk((record) => {
    const diff = comparison.difference(record, targetRevision, readable.revision)
    if (diff === undefined) return true
    // A copy, so that the plan does not retain the values that it replaces.
    const key = reader.index.records.key(record)
    if (rule.endsOverrides && isOverride(diff.before, diff.after)) overrides++
    else if (rule.skips(diff.after) || skipsTarget(rule, diff.before, comparison, readable)) {
      skippedBytes += key.length
      if (++summary.skipped <= maxNamedKeys && skippedBytes <= maxNamedBytes) skippedKeys.push(key)
      return true
    }
    const value = diff.before?.value
    visit({ key, value })
    bytes += key.length + (value?.length ?? 0)
    if (++count > maxKeys) throw tooLarge(`change more than ${maxKeys} keys`)
    if (bytes > maxMebibytes * 1024 * 1024) throw tooLarge(`write more than ${maxMebibytes} MiB`)
    if (value === undefined) summary.deleted++
    else {
      summary[diff.after === undefined ? 'recreated' : 'restored']++
      cost += versionCost(key.length, value.length)
    }
    return true
  })
  return {
    cost,
    overrides,
    summary,
    scanned: withPreviewCheck(comparison.scanned, reader, request),
  }
}

/** The check walks the keys again, and may read every version that was replaced since the preview. */
function withPreviewCheck(
  scanned: Scanned,
  { index: { past } }: KeyReader,
  { ifUnchangedSince }: RollbackRequest,
): Scanned {
  if (ifUnchangedSince === 0) return scanned
  return {
    keys: 2 * scanned.keys,
    values: scanned.values + past.endAt(Number.POSITIVE_INFINITY) - past.endAt(ifUnchangedSince),
    bytes: scanned.bytes + past.replacedBytes - past.replacedBytesAt(ifUnchangedSince),
  }
}

/** Whether a key's version at the target revision must not be written again. */
function skipsTarget(
  { skips, restoresOffsets }: SkipRule,
  target: KeyValue | undefined,
  comparison: Comparison,
  { revision }: Readable,
): boolean {
  return skips(target) && !(restoresOffsets && comparison.isRestorable(target, revision))
}

function tooLarge(excess: string): Rejection {
  const message = `rollback is too large: it would ${excess}; roll back smaller prefixes one at a time`
  return new Rejection('rollback-too-large', message)
}

/**
 * Checks `ifUnchangedSince`. Only the state machine can call this: the index must not change
 * meanwhile.
 * @throws Rejection `compacted`, `future-revision`, `rollback-conflict`
 */
export function* requireUnchanged(
  reader: KeyReader,
  readable: Readable,
  request: RollbackRequest,
  rule: SkipRule,
): Steps<void> {
  const { targetRevision, ifUnchangedSince } = request
  if (ifUnchangedSince === 0) return
  requireReadable(targetRevision, readable)
  requireReadable(ifUnchangedSince, readable)
  const { records } = reader.index
  const comparison = new Comparison(reader, request)
  const changed: number[] = []
  yield* comparison.walk((record) => {
    if (records.main(record) > ifUnchangedSince) changed.push(record)
    return true
  })
  for (const record of changed) {
    if (yield* isClientChurn(reader, readable, comparison, record, request, rule)) continue
    // It names no key, because the user may lack read permission.
    throw new Rejection(
      'rollback-conflict',
      `keys have changed since the preview: the preview is of revision ${ifUnchangedSince}, and a key changed at revision ${records.main(record)}; review the new diff and try again`,
    )
  }
}

/**
 * Whether a key that changed after the preview belonged to a client whenever it existed since,
 * and the rollback does nothing to it that the preview did not show.
 */
function* isClientChurn(
  { index }: KeyReader,
  readable: Readable,
  comparison: Comparison,
  record: number,
  { targetRevision, ifUnchangedSince }: RollbackRequest,
  rule: SkipRule,
): Steps<boolean> {
  const { records, past } = index
  function* read(version: number): Steps<KeyValue | undefined> {
    yield* comparison.pace()
    return comparison.read(record, version)
  }
  const target = yield* read(index.versionAt(record, targetRevision))
  if (skipsTarget(rule, target, comparison, readable)) return true
  const exists = records.createRevision(record) > 0
  const mayOverride = rule.endsOverrides === true && target !== undefined
  if (exists && (mayOverride || records.lease(record) === 0n)) {
    const current = yield* read(index.versionAt(record, records.main(record)))
    if (!rule.skips(current) || (mayOverride && isOverride(target, current))) return false
  }
  // The preview showed the key as skipped, but now it would be re-created.
  if (!exists && target !== undefined && index.versionAt(record, ifUnchangedSince) >= 0)
    return false
  let version = past.lastPut(records.past(record), records.main(record))
  while (version > 0 && past.until(version) > ifUnchangedSince) {
    if (!rule.skips(yield* read(version))) return false
    version = past.lastPut(version, past.main(version) - 1)
  }
  return true
}
