// Reads what the undo planner needs, with gRPC.

import { toByteString } from '../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import {
  type ByteString,
  defaultTransactionLimits,
  planUndo,
  type RevisedKey,
  readTopics,
  UndoError,
  type UndoPlan,
} from '../transfer/index.js'
import { HistoryService } from '../wire/generated/services.js'
import type { RevisedKey as RevisedKeyMessage } from '../wire/index.js'
import { callHistory } from './history-calls.js'
import { entryOf, type ImportStore, transferStoreOf } from './stored-entries.js'

/** @throws UndoError; MetastoreError `unimplemented`, and the errors of `History.Revision` */
export async function readUndoPlan(
  store: ImportStore,
  revision: number,
  namespace: ByteString = '',
): Promise<UndoPlan> {
  const { changes, hasTopicMetadata } = await callHistory(
    { rpc: store },
    HistoryService.revision,
    { revision },
    {},
  ).catch((error: unknown) => {
    if (!hasCode(error, 'unimplemented')) throw error
    const message =
      'undo needs a metastore server; with etcd, read ' +
      `each key with "metastore get KEY --rev ${revision - 1}" and put that value again, or delete the key if it had none, ` +
      'which also overwrites any later change to that key'
    throw new MetastoreError(error.code, message, { cause: error })
  })
  const transfer = transferStoreOf(store)
  const limits = (await transfer.readAtomicLimits()) ?? defaultTransactionLimits
  const keys = changes.map(revisedKeyOf)
  if (!keys.every(({ key }) => key.startsWith(namespace))) {
    throw new UndoError(`revision ${revision} changed keys outside this client's namespace`)
  }
  const hasTopic = await readTopics(
    transfer,
    keys.map(({ before }) => before),
  )
  return planUndo(revision, { keys, hasTopicMetadata }, limits, hasTopic)
}

function revisedKeyOf({ before, after, current }: RevisedKeyMessage): RevisedKey {
  return {
    key: toByteString((before ?? after)?.key ?? Buffer.alloc(0)),
    before: before && entryOf(before),
    after: after && entryOf(after),
    current: current && entryOf(current),
  }
}
