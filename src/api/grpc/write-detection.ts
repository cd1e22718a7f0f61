import {
  ElectionService,
  HistoryService,
  KeysService,
  KvService,
  LockService,
  TopicsService,
} from '../../wire/generated/services.js'
import type { AppendManyResponse, ImportKeysResponse, TxnResponse } from '../../wire/index.js'

/** Whether a response says that keys or records were written. */
export type WriteTest = (response: unknown) => boolean

const always: WriteTest = () => true

/** By gRPC path. The other methods write neither keys nor records. */
export const writeTests: ReadonlyMap<string, WriteTest> = new Map<string, WriteTest>([
  [KvService.put.path, always],
  [KvService.deleteRange.path, always],
  [KvService.txn.path, (response) => hasWritten(response as TxnResponse)],
  [KeysService.import.path, (response) => (response as ImportKeysResponse).succeeded],
  [HistoryService.rollback.path, always],
  [LockService.lock.path, always],
  [LockService.unlock.path, always],
  [ElectionService.campaign.path, always],
  [ElectionService.proclaim.path, always],
  [ElectionService.resign.path, always],
  [TopicsService.append.path, always],
  [TopicsService.appendMany.path, (response) => hasAppended(response as AppendManyResponse)],
])

function hasAppended({ results }: AppendManyResponse): boolean {
  return results.some(({ errorCode }) => errorCode === '')
}

function hasWritten({ responses }: TxnResponse): boolean {
  return responses.some(({ responseRange, responseTxn }) =>
    responseTxn === undefined ? responseRange === undefined : hasWritten(responseTxn),
  )
}
