import { emptyBuffer, keyAfter } from '../../../base/encoding/bytes.js'
import {
  type Command,
  DeleteRangeRequest,
  RequestOp,
  TxnRequest,
  type TxnResponse,
} from '../../../wire/index.js'
import type { WriteTransaction } from '../writes/write-transaction.js'
import { kindOf, rollbackOf } from './command-rules.js'
import type { CommandResponse } from './command-spec.js'

type Range = Pick<DeleteRangeRequest, 'key' | 'rangeEnd'>
type Changes = Pick<WriteTransaction, 'eventCount' | 'keyAt'>

/** A command that makes the same changes to the same state, and does nothing else. */
export interface EffectiveCommand {
  readonly command: Command
  /** The size of its keys and values. */
  readonly contentBytes: number
}

/**
 * Reduces an applied command to the writes that it made. They are a subset of the command, so its
 * permissions, quotas and approval cover them. Returns undefined for a kind that has nothing to remove.
 */
export function effectiveCommand(
  command: Command,
  response: CommandResponse,
  changes: Changes,
): EffectiveCommand | undefined {
  if (command.txn !== undefined) {
    const writes = new TxnWrites(changes)
    writes.add(command.txn, response as TxnResponse)
    const txn = TxnRequest.create({ success: writes.operations })
    // These limits look at both branches, so a part of a transaction can fail where the whole passed.
    const header = command.header && {
      ...command.header,
      limitsScan: undefined,
      limitsCost: undefined,
    }
    return { command: { ...command, header, txn }, contentBytes: writes.contentBytes }
  }
  const request = command.deleteRange ?? rollbackOf(command)?.request
  const kind = request && kindOf(command)
  if (request === undefined || kind === undefined) return undefined
  const range = narrowed(request, changes, 0, changes.eventCount)
  return { command: { ...command, [kind]: { ...request, ...range } }, contentBytes: sizeOf(range) }
}

/** Collects the puts and the effective deletions of the branches that were taken. */
class TxnWrites {
  readonly operations: RequestOp[] = []
  contentBytes = 0
  readonly #changes: Changes
  #nextChange = 0

  constructor(changes: Changes) {
    this.#changes = changes
  }

  add(request: TxnRequest, { succeeded, responses }: TxnResponse): void {
    for (const [at, operation] of (succeeded ? request.success : request.failure).entries()) {
      const { requestPut, requestDeleteRange, requestTxn } = operation
      const { responseDeleteRange, responseTxn } = responses[at] ?? {}
      if (requestTxn && responseTxn) this.add(requestTxn, responseTxn)
      else if (requestPut) {
        this.operations.push(operation)
        this.contentBytes += requestPut.key.length + requestPut.value.length
        this.#nextChange++
      } else if (requestDeleteRange && responseDeleteRange?.deleted) {
        const { deleted } = responseDeleteRange
        const range = narrowed(requestDeleteRange, this.#changes, this.#nextChange, deleted)
        const deletion = DeleteRangeRequest.create(range)
        this.operations.push(RequestOp.create({ requestDeleteRange: deletion }))
        this.contentBytes += sizeOf(range)
        this.#nextChange += deleted
      }
    }
  }
}

/** The range of `count` sorted changes from `first` on, unless `range` itself is shorter to encode. */
function narrowed(range: Range, changes: Changes, first: number, count: number): Range {
  const rangeEnd = count === 1 ? emptyBuffer : keyAfter(changes.keyAt(first + count - 1))
  const exact = { key: changes.keyAt(first), rangeEnd }
  return sizeOf(exact) < sizeOf(range) ? exact : { key: range.key, rangeEnd: range.rangeEnd }
}

function sizeOf({ key, rangeEnd }: Range): number {
  return key.length + rangeEnd.length
}
