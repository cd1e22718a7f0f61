import type { AlarmRequest, TxnRequest } from '../../../wire/index.js'

/** Turns `/etcdserverpb.KV/Put` into `KV.Put`. */
export function actionOf(path: string): string {
  return path.slice(path.lastIndexOf('.') + 1).replace('/', '.')
}

/** Whether this request to a changing method only reads. */
export function onlyReads(action: string, request: unknown): boolean {
  if (request === undefined) return false
  if (action === 'Maintenance.Alarm') return !(request as Partial<AlarmRequest>).action
  return action === 'KV.Txn' && !mayWrite(request as Partial<TxnRequest>)
}

function mayWrite({ success = [], failure = [] }: Partial<TxnRequest>): boolean {
  return [success, failure].some((operations) =>
    operations.some(({ requestPut, requestDeleteRange, requestTxn }) =>
      requestTxn === undefined
        ? (requestPut ?? requestDeleteRange) !== undefined
        : mayWrite(requestTxn),
    ),
  )
}
