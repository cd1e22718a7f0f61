import { rangeOf } from '../../base/encoding/bytes.js'
import { quote } from '../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { isRecordKey } from '../../domain/keys/client-keys.js'
import { isAtRevision, type KeyValue, putOp, rangeOp, type TxnResponse } from '../../wire/index.js'
import { readPages } from '../concurrency/index.js'
import type { InstancesStore } from './follow-instances.js'
import { reportFolderOf } from './state/fleets.js'
import { retried } from './state/reconcile.js'
import { rolloutsFolder } from './state/rollout-keys.js'
import { encodeRecord, parseRecord, type RolloutRecord } from './state/rollout-record.js'

/** How often a record is written, while instances keep changing it. */
const maxAttempts = 10

/** Lifts the rejections in the rollout records under a prefix, and returns those records. */
export async function liftRejections(
  store: InstancesStore,
  prefix: string,
): Promise<RolloutRecord[]> {
  const lifted: RolloutRecord[] = []
  for await (const { kvs, revision } of readPages((each) => store.range(each), rangeOf(prefix))) {
    for (const entry of kvs.filter(({ key }) => isRecordKey(key.toString()))) {
      const record = await lift(store, entry, revision)
      if (record !== undefined) lifted.push(record)
    }
  }
  return lifted
}

async function lift(
  store: InstancesStore,
  first: KeyValue,
  readAt: number,
): Promise<RolloutRecord | undefined> {
  const { key } = first
  let entry: KeyValue | undefined = first
  let revision = readAt
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    if (entry === undefined) return undefined
    const parsed = parseRecord(entry.value.toString(), entry.modRevision)
    if (!('record' in parsed) || parsed.record === undefined) return undefined
    const record = retried(parsed.record, revision + 1)
    if (record === parsed.record) return undefined
    const { succeeded, responses, header }: TxnResponse = await store
      .txn({
        compare: [isAtRevision(key, entry.modRevision)],
        success: [
          putOp({ key, value: Buffer.from(encodeRecord(record)), ignoreLease: entry.lease !== 0n }),
        ],
        failure: [rangeOp({ key })],
      })
      .catch((error: unknown) => explainDenial(error, key.toString()))
    if (succeeded) return record
    entry = responses[0]?.responseRange?.kvs[0]
    revision = header?.revision ?? revision
  }
  throw new Error(`${quote(key.toString())} keeps changing; run the command again`)
}

function explainDenial(error: unknown, key: string): never {
  if (!hasCode(error, 'permission-denied')) throw error
  const folder = quote(rolloutsFolder(reportFolderOf(key)))
  const message = `permission denied: --retry requires write access to ${folder}`
  throw new MetastoreError(error.code, message, { cause: error })
}
