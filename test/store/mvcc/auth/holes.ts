import { AuthService } from '../../../../src/store/auth/auth-service.js'
import { LeaseService } from '../../../../src/store/lease/lease-service.js'
import { AuthTable } from '../../../../src/store/mvcc/auth/auth-table.js'
import { AuthorizedReads } from '../../../../src/store/mvcc/index.js'
import type { KeyRange } from '../../../../src/store/mvcc/key-set.js'
import { KeySet } from '../../../../src/store/mvcc/key-set.js'
import { HubStream } from '../../../../src/store/watch/watch-stream.js'
import { Command, RequestOp, TxnRequest } from '../../../../src/wire/index.js'
import { patch, patchAll } from '../../../sim/check/patch.js'

type Admit = AuthTable['admit']
type Method = (this: unknown, ...args: unknown[]) => unknown

/** Rewrites a transaction operation, or returns undefined to remove it. */
type Edit = (operation: RequestOp) => RequestOp | undefined

/** Hides part of a command from the apply-time permission check. */
function unseen(see: (txn: TxnRequest) => TxnRequest): () => () => void {
  return () =>
    patch<Admit>(AuthTable.prototype, 'admit', (admit) => {
      return function (this: AuthTable, { header, put, deleteRange, txn, ...others }, options) {
        const operation = RequestOp.create({ requestPut: put, requestDeleteRange: deleteRange })
        const whole = txn ?? TxnRequest.create({ success: [operation] })
        const isTxn = put !== undefined || deleteRange !== undefined || txn !== undefined
        const command = Command.create(isTxn ? { txn: see(whole) } : others)
        return admit.call(this, { ...command, header }, options)
      }
    })
}

/** Like {@link unseen}, for the operations of a transaction and its nested transactions. */
function unseenOperations(edit: Edit): () => () => void {
  const editAll = (operations: readonly RequestOp[]): RequestOp[] =>
    operations.flatMap((operation) => {
      const { requestTxn } = operation
      const inner = requestTxn && { ...operation, requestTxn: see(requestTxn) }
      return edit(inner ?? operation) ?? []
    })
  const see = (txn: TxnRequest): TxnRequest => {
    return { ...txn, success: editAll(txn.success), failure: editAll(txn.failure) }
  }
  return unseen(see)
}

/** Disables the apply-time check for the given command types. */
function unseenCommands(...kinds: readonly (keyof Command)[]): () => () => void {
  return () =>
    patch<Admit>(AuthTable.prototype, 'admit', (admit) => {
      return function (this: AuthTable, command, options) {
        if (kinds.every((kind) => command[kind] === undefined)) admit.call(this, command, options)
      }
    })
}

/** Disables the permission check of a method. */
function unchecked(prototype: object, name: string): () => () => void {
  return () =>
    patch<Method>(prototype, name, (original) => {
      return function (...args) {
        const checkAgain = patch(AuthTable.prototype, 'require', () => () => {})
        let result: unknown
        try {
          result = original.apply(this, args)
        } finally {
          if (!(result instanceof Promise)) checkAgain()
        }
        return result instanceof Promise ? result.finally(checkAgain) : result
      }
    })
}

/**
 * One mutation per permission check. Each disables its check and returns a function that restores
 * it.
 */
export const holes: Readonly<Record<string, () => () => void>> = {
  'a put': unseenOperations((each) => (each.requestPut === undefined ? each : undefined)),
  'prevKv of a put': unseenOperations(({ requestPut: put, ...each }) => {
    return { ...each, requestPut: put && { ...put, prevKv: false } }
  }),
  'the lease of a put': unseenOperations(({ requestPut: put, ...each }) => {
    return { ...each, requestPut: put && { ...put, lease: 0n } }
  }),
  'a delete': unseenOperations((each) => {
    return each.requestDeleteRange === undefined ? each : undefined
  }),
  'prevKv of a delete': unseenOperations(({ requestDeleteRange: deletion, ...each }) => {
    return { ...each, requestDeleteRange: deletion && { ...deletion, prevKv: false } }
  }),
  'a range in a write transaction': unseenOperations((each) => {
    return each.requestRange === undefined ? each : undefined
  }),
  'a nested transaction': unseenOperations((each) => {
    return each.requestTxn === undefined ? each : undefined
  }),
  'a compare': unseen((txn) => ({ ...txn, compare: [] })),
  'the failure branch': unseen((txn) => ({ ...txn, failure: [] })),
  'a lease revocation': unseenCommands('leaseRevoke'),
  'a compaction': unseenCommands('compaction'),
  // Checked twice, because a password may need hashing first.
  'an auth change': () =>
    patchAll(unseenCommands('changeAuth'), unchecked(AuthService.prototype, 'change')),
  'a range': unchecked(AuthorizedReads.prototype, 'range'),
  'a streamed range': unchecked(AuthorizedReads.prototype, 'rangePieces'),
  'a read-only transaction': unchecked(AuthorizedReads.prototype, 'readTxn'),
  'a lease renewal': unchecked(LeaseService.prototype, 'keepAlive'),
  'the keys of a lease': unchecked(LeaseService.prototype, 'timeToLive'),
  'the lease list': unchecked(LeaseService.prototype, 'list'),
  'a user': unchecked(AuthService.prototype, 'user'),
  'a role': unchecked(AuthService.prototype, 'role'),
  'a new watch': unchecked(HubStream.prototype, 'create'),
  'a watch after an auth change': () => {
    return patch(HubStream.prototype, 'permissionsChanged', () => () => {})
  },
  'the range end': () =>
    patch<(this: KeySet, range: KeyRange) => boolean>(KeySet.prototype, 'covers', (covers) => {
      return function ({ start }) {
        return covers.call(this, { start, end: `${start}\0` })
      }
    }),
}
