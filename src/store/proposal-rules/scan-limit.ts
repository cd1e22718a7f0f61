import { abortable, writeCanceledError } from '../../base/async/cancel-signal.js'
import { isPromise } from '../../base/runtime/realm.js'
import type { ProposeOptions, RaftNode } from '../../consensus/driver/index.js'
import { type Command, CommandHeader, type TxnRequest } from '../../wire/index.js'
import type { ReadBudget } from '../kv/read-budget.js'
import { type MemberVersions, makeRequire } from '../membership/members.js'
import { scanLimitVersion } from '../mvcc/release.js'
import { requireBoundedScan, scansOf } from '../mvcc/writes/scan-limit.js'
import type { ReplicatedState } from '../replicated-state.js'

/**
 * A transaction with no more scans than this cannot multiply the keys that the proposer has yet to
 * apply by much. Locks, imports and Kubernetes stay below it, so they do not rule out a downgrade.
 */
const fewScans = { ranges: 8, values: 256 }

type Check = () => void | Promise<void>

export interface ScanCheckParts {
  readonly node: Pick<RaftNode, 'readIndex'>
  readonly reads: Pick<ReadBudget, 'run'>
  readonly state: Pick<ReplicatedState, 'keyValues'>
}

/**
 * Keeps a transaction that scans too much out of the log, which also protects members of earlier
 * releases. Returns undefined if the command can be proposed right away.
 * @throws MetastoreError `scan-too-large`, and the errors of a permission check and of a read index
 */
export function checkScan(
  parts: ScanCheckParts,
  command: Command,
  options: ProposeOptions,
): Promise<void> | undefined {
  const { txn } = command
  if (txn === undefined) return undefined
  const { ranges, values } = scansOf(txn)
  if (ranges + values === 0) return undefined
  const check: Check = () =>
    parts.reads.run(
      (share) => parts.state.keyValues.compare(requireBoundedScan, txn, share),
      options,
    )
  const checkCurrent = async (): Promise<void> => {
    await parts.node.readIndex(options)
    // The outcome tells how many keys there are, and the flag rules out a downgrade.
    parts.state.keyValues.auth.admit(command, { skipsLeases: true })
    await check()
  }
  const checked = hasManyScans(txn) ? checkCurrent() : checkLocal(check, checkCurrent)
  return checked && abortable(checked, options.signal, writeCanceledError)
}

/** This member may lag, so only `checkCurrent` rejects. */
function checkLocal(check: Check, checkCurrent: () => Promise<void>): Promise<void> | undefined {
  try {
    const checked = check()
    return isPromise(checked) ? checked.catch(checkCurrent) : undefined
  } catch {
    return checkCurrent()
  }
}

/** Has apply check the limit again, because writes ahead in the log can add keys to the ranges. */
export function flagScanLimit(
  versions: Pick<MemberVersions, 'canRequire'>,
  command: Command,
): void {
  if (command.txn === undefined || !hasManyScans(command.txn)) return
  if (!versions.canRequire(scanLimitVersion)) return
  command.header = CommandHeader.create({ ...command.header, limitsScan: true })
  makeRequire(command, scanLimitVersion)
}

function hasManyScans(txn: TxnRequest): boolean {
  const { ranges, values } = scansOf(txn)
  return ranges > fewScans.ranges || values > fewScans.values
}
