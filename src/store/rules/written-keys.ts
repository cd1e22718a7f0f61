import { isBookkeeping } from '../../domain/keys/client-keys.js'
import { isCoordinationEntry } from '../../domain/keys/coordination-keys.js'
import type { Command, DeleteRangeRequest, PutRequest, TxnRequest } from '../../wire/index.js'
import { rollbackOf } from '../mvcc/commands/command-rules.js'
import { KeySet, keysOf } from '../mvcc/key-set.js'
import { isOfClient } from '../mvcc/reads/differences.js'
import { type KeyReader, otherWork, readKey } from '../mvcc/reads/key-reader.js'
import type { Readable } from '../mvcc/reads/range.js'
import type { Steps } from '../mvcc/steps.js'

type Write = PutRequest | Pick<DeleteRangeRequest, 'key' | 'rangeEnd'>

const noEnd = new Uint8Array()

/** The keys that a command could change, whichever branches it takes. */
export function writtenKeys(command: Command): KeySet {
  const keys = new KeySet()
  for (const write of writesOf(command)) {
    keys.add(keysOf(write.key, 'rangeEnd' in write ? write.rangeEnd : noEnd))
  }
  return keys
}

/** Whether a command could change only clients' keys, and leave only coordination keys and bookkeeping. */
export function* writesOnlyClientKeys(
  reader: KeyReader,
  { revision }: Readable,
  command: Command,
): Steps<boolean> {
  if (rollbackOf(command) !== undefined) return false
  let count = 0
  for (const write of writesOf(command)) {
    if (++count % reader.keysPerTurn === 0) yield* otherWork(reader)
    const stored = readKey(reader, write.key, revision)
    if ('rangeEnd' in write) {
      if (write.rangeEnd.length > 0 || !isOfClient(stored)) return false
      continue
    }
    if (stored !== undefined && !isOfClient(stored)) return false
    const { value } = write.ignoreValue && stored ? stored : write
    const { lease } = write.ignoreLease && stored ? stored : write
    const after = { key: write.key, value, lease }
    if (!(lease === 0n ? isBookkeeping(after) : isCoordinationEntry(after))) return false
  }
  return true
}

/** The puts and deletions in all branches of a command, or the range of a rollback. */
export function writesOf(command: Command): Iterable<Write> {
  if (command.txn !== undefined) return writesOfTxn(command.txn)
  const write = command.put ?? command.deleteRange ?? rollbackOf(command)?.request
  return write === undefined ? [] : [write]
}

function* writesOfTxn({ success, failure }: TxnRequest): Generator<Write> {
  for (const { requestPut, requestDeleteRange, requestTxn } of [...success, ...failure]) {
    const write = requestPut ?? requestDeleteRange
    if (write !== undefined) yield write
    if (requestTxn !== undefined) yield* writesOfTxn(requestTxn)
  }
}
