import type { AlarmRequest, RangeRequest, TxnRequest } from '../../../wire/index.js'

/** Turns `/etcdserverpb.KV/Put` into `KV.Put`. */
export function actionOf(path: string): string {
  return path.slice(path.lastIndexOf('.') + 1).replace('/', '.')
}

/**
 * Whether this read downloads the store or a partition. Every page of ExportRecords counts, because
 * an export can start at any offset.
 */
export function isDownload(action: string, request: unknown): boolean {
  if (action === 'Maintenance.Snapshot' || action === 'Topics.ExportRecords') return true
  if (action !== 'KV.Range' && action !== 'KV.RangeStream') return false
  const { key, rangeEnd, keysOnly, countOnly } = (request ?? {}) as Partial<RangeRequest>
  return isUnbounded(key) && isUnbounded(rangeEnd) && !keysOnly && !countOnly
}

function isUnbounded(bound: Uint8Array | undefined): boolean {
  return bound?.length === 1 && bound[0] === 0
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
