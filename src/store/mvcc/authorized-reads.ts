import type { Caller } from '../../base/caller.js'
import type { RangeRequest, TxnRequest } from '../../wire/index.js'
import {
  permissionsForRange,
  permissionsForReads,
  type RequiredPermission,
} from './auth/required-permissions.js'
import type { KeyValueState } from './key-value-state.js'
import type { ByteShare } from './reads/byte-budget.js'
import type { RangePosition } from './reads/range.js'

/** The methods of the state whose responses contain keys. */
export type ReadMethod = 'range' | 'rangePieces' | 'readTxn' | 'attachedKeys'

/**
 * Reads the state on behalf of a caller. Each method checks permissions in the same tick as it
 * takes its view.
 * @throws MetastoreError `permission-denied`, `user-name-empty` or the token error
 */
export class AuthorizedReads implements Pick<KeyValueState, ReadMethod> {
  readonly #state: KeyValueState
  readonly #caller: Caller

  constructor(state: KeyValueState, caller: Caller) {
    this.#state = state
    this.#caller = caller
  }

  range(request: RangeRequest, share?: ByteShare): ReturnType<KeyValueState['range']> {
    this.#require(permissionsForRange(request))
    return this.#state.range(request, share)
  }

  rangePieces(
    request: RangeRequest,
    share: ByteShare,
    from?: RangePosition,
  ): ReturnType<KeyValueState['rangePieces']> {
    this.#require(permissionsForRange(request))
    return this.#state.rangePieces(request, share, from)
  }

  readTxn(request: TxnRequest, share?: ByteShare): ReturnType<KeyValueState['readTxn']> {
    this.#require(permissionsForReads(request))
    return this.#state.readTxn(request, share)
  }

  /** Throws unless the caller can read every attached key. */
  attachedKeys(lease: bigint): Buffer[] {
    this.#state.auth.require(this.#caller, { lease, leaseAccess: 'read' })
    return this.#state.attachedKeys(lease)
  }

  #require(permissions: readonly RequiredPermission[]): void {
    this.#state.auth.require(this.#caller, ...permissions)
  }
}
