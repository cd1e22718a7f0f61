import { abortable, writeCanceledError } from '../../base/async/cancel-signal.js'
import { hasCode } from '../../base/errors/errors.js'
import { isPromise } from '../../base/runtime/realm.js'
import type { ProposeOptions, RaftNode } from '../../consensus/driver/index.js'
import { type Command, CommandHeader, type TxnRequest } from '../../wire/index.js'
import type { ReadBudget } from '../kv/read-budget.js'
import { type MemberVersions, makeRequire } from '../membership/members.js'
import { chargesVersion, scanLimitVersion } from '../mvcc/release.js'
import { requireBoundedKeeping } from '../mvcc/writes/kept-values.js'
import { requireLegacyScan } from '../mvcc/writes/legacy-scan-limit.js'
import { requireBoundedScan, type ScanEstimate } from '../mvcc/writes/scan-limit.js'
import type { Scanned } from '../mvcc/writes/scan-meter.js'
import { shapeOf, type TxnShape } from '../mvcc/writes/txn-shape.js'
import type { ReplicatedState } from '../replicated-state.js'

/**
 * A transaction with no more than this cannot multiply the writes that the proposer has yet to apply
 * by much. Locks, imports and Kubernetes stay below it, so they do not rule out a downgrade.
 */
const few = { ranges: 8, values: 256, keptValues: 10 }

/** About how much apply gets done per millisecond. */
const perMs = { keys: 10_000, values: 500, readBytes: 1024 * 1024, writtenBytes: 200 * 1024 }

/** What applying a command takes beyond what its size suggests. */
export interface ApplyCost {
  readonly durationMs: number
  /** The stored values that it writes again. */
  readonly copiedBytes: number
  /** Set if apply should check the limits again: the oldest release whose check is suitable. */
  readonly checkedSince?: typeof scanLimitVersion | typeof chargesVersion | undefined
}

export interface CostParts {
  readonly node: Pick<RaftNode, 'readIndex'>
  readonly reads: Pick<ReadBudget, 'run'>
  readonly state: Pick<ReplicatedState, 'keyValues'>
}

const nothing: Scanned = { keys: 0, values: 0, bytes: 0 }
const free = costOfWork(nothing, 0)

export function costOfWork({ keys, values, bytes }: Scanned, copiedBytes: number): ApplyCost {
  const readMs = keys / perMs.keys + values / perMs.values + bytes / perMs.readBytes
  return { durationMs: readMs + copiedBytes / perMs.writtenBytes, copiedBytes }
}

/**
 * Estimates a put or a transaction, and keeps one that exceeds a limit out of the log, which also
 * protects members of earlier releases. Deletions and lease revocations are free: each key that
 * they remove took a put. Returns a promise only if it has to wait.
 * @throws MetastoreError `scan-too-large`, `request-too-large`, and the errors of a permission check
 * and of a read index, all through the promise
 */
export function estimateCost(
  parts: CostParts,
  command: Command,
  options: ProposeOptions,
): ApplyCost | Promise<ApplyCost> {
  const { put, txn } = command
  if (put?.ignoreValue) return costOfWork(nothing, parts.state.keyValues.sizeOf(put.key, 0))
  if (txn === undefined) return free
  const estimate = { parts, command, txn, shape: shapeOf(txn), options }
  const cost = hasMany(estimate.shape) ? currentCost(estimate) : likelyCost(estimate)
  return isPromise(cost) ? abortable(cost, options.signal, writeCanceledError) : cost
}

/** Has apply check the limits again, because writes ahead in the log can add keys and enlarge values. */
export function flagLimits(
  versions: Pick<MemberVersions, 'isRequired' | 'canRequire'>,
  command: Command,
  { checkedSince }: ApplyCost,
): void {
  if (checkedSince === undefined) return
  const version = versions.isRequired(chargesVersion) ? chargesVersion : checkedSince
  if (!versions.canRequire(version)) return
  const flag = version === chargesVersion ? { limitsCost: true } : { limitsScan: true }
  command.header = CommandHeader.create({ ...command.header, ...flag })
  makeRequire(command, version)
}

interface Estimate {
  readonly parts: CostParts
  readonly command: Command
  readonly txn: TxnRequest
  readonly shape: TxnShape
  readonly options: ProposeOptions
}

function hasMany({ ranges, values, keptValues }: TxnShape): boolean {
  return ranges > few.ranges || values > few.values || keptValues > few.keptValues
}

/** This member may lag, so only {@link currentCost} rejects. */
function likelyCost(estimate: Estimate): ApplyCost | Promise<ApplyCost> {
  try {
    const cost = localCost(estimate)
    return isPromise(cost) ? cost.catch(() => currentCost(estimate)) : cost
  } catch {
    return currentCost(estimate)
  }
}

async function currentCost(estimate: Estimate): Promise<ApplyCost> {
  const { parts, command, shape, options } = estimate
  await parts.node.readIndex(options)
  // The outcome tells how many keys there are, and the flag rules out a downgrade.
  parts.state.keyValues.auth.admit(command, { skipsLeases: true })
  const checkedSince = hasMany(shape) ? await oldestCheck(estimate) : undefined
  return { ...(await localCost(estimate)), checkedSince }
}

function localCost({ parts, txn, shape, options }: Estimate): ApplyCost | Promise<ApplyCost> {
  const { keyValues } = parts.state
  const { kept, read } = requireBoundedKeeping(txn, keyValues.sizeOf)
  if (shape.ranges + shape.values === 0) return costOfWork({ ...nothing, bytes: read }, kept)
  const withScans = (scans: ScanEstimate): ApplyCost =>
    costOfWork({ ...scans, bytes: scans.bytes + scans.returnedBytes + read }, kept)
  const scans = parts.reads.run(
    (share) => keyValues.compare(requireBoundedScan, txn, share),
    options,
  )
  return isPromise(scans) ? scans.then(withScans) : withScans(scans)
}

/** The check of 0.11.0 keeps a downgrade possible, but overlooks kept values and rejects some cheap scans. */
async function oldestCheck(estimate: Estimate): Promise<ApplyCost['checkedSince']> {
  const { parts, txn, shape, options } = estimate
  const { keyValues } = parts.state
  if (shape.keptValues > few.keptValues) return chargesVersion
  try {
    await parts.reads.run((share) => keyValues.compare(requireLegacyScan, txn, share), options)
    return scanLimitVersion
  } catch (error) {
    if (hasCode(error, 'scan-too-large')) return chargesVersion
    throw error
  }
}
