import { MetastoreError } from '../../base/errors/errors.js'
import {
  type CheckKeysRequest,
  deleteOp,
  ImportKeysRequest,
  ImportKeysResponse,
  ImportLimitsResponse,
  isAtRevision,
  type KeyChange,
  putOp,
  type RequestOp,
  TxnRequest,
  type TxnResponse,
} from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import type { CallerOptions, StoreImports } from '../store.js'
import { checkTxn } from './request-checks.js'

/** Enough to replace 10,000 keys with 10,000 others. */
const maxOperations = 20_000
/** The log entry names each key twice, and must fit in a peer message of 16 MiB. */
const maxBytes = 4 * 1024 * 1024

type ImportParts = Pick<StoreContext, 'headers' | 'proposer'>

/**
 * Proposes an import as one ordinary transaction, so permissions, the quota, watches and backups
 * need no rule of their own. Only the limits differ, and no release checks those on apply.
 */
export class Imports implements StoreImports {
  readonly #parts: ImportParts

  constructor(parts: ImportParts) {
    this.#parts = parts
  }

  limits(): ImportLimitsResponse {
    const { headers, proposer } = this.#parts
    return ImportLimitsResponse.create({
      header: headers.now(),
      maxOperations,
      maxBytes: Math.min(proposer.maxRequestBytes, maxBytes),
    })
  }

  async apply(request: ImportKeysRequest, options: CallerOptions): Promise<ImportKeysResponse> {
    const { changes, guards } = request
    this.#requireWithinLimits(request)
    const txn = TxnRequest.create({
      compare: changes.map(({ key, modRevision }) => isAtRevision(key, modRevision)).concat(guards),
      success: changes.map(operationOf),
    })
    checkTxn(txn, 2 * maxOperations)
    const sized = { ...options, isSizeChecked: true, isUndo: request.isUndo }
    const { header, succeeded } = await this.#parts.proposer.propose<TxnResponse>({ txn }, sized)
    return ImportKeysResponse.create({ header, succeeded })
  }

  async check({ changes }: CheckKeysRequest, options: CallerOptions): Promise<void> {
    this.#requireWithinLimits(ImportKeysRequest.create({ changes }))
    const txn = TxnRequest.create({ success: changes.map(operationOf) })
    checkTxn(txn, maxOperations)
    await this.#parts.proposer.rehearse({ txn }, options)
  }

  #requireWithinLimits(request: ImportKeysRequest): void {
    const { changes, guards } = request
    if (changes.length === 0) throw new MetastoreError('key-not-provided')
    const ranges = guards.filter(({ rangeEnd }) => rangeEnd.length > 0)
    if (Math.max(changes.length, guards.length) > maxOperations || ranges.length > 1) {
      throw new MetastoreError('too-many-operations')
    }
    if (ImportKeysRequest.encode(request).length > this.limits().maxBytes) {
      throw new MetastoreError('request-too-large')
    }
  }
}

function operationOf({ key, value, isDeletion, ignoreLease }: KeyChange): RequestOp {
  return isDeletion ? deleteOp({ key }) : putOp({ key, value, ignoreLease })
}
