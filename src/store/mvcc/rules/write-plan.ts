import {
  type ByteString,
  emptyBuffer,
  fromByteString,
  prefixEnd,
} from '../../../base/encoding/bytes.js'
import { FieldHash } from '../../../base/encoding/field-hash.js'
import { type Command, PutRequest, type RequestOp } from '../../../wire/index.js'
import { rollbackOf } from '../commands/command-rules.js'
import { versionCost } from '../key-index/key-index.js'
import { KeySet, keysOf } from '../key-set.js'
import { type KeyReader, otherWork } from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import type { Steps } from '../steps.js'
import { planRollback } from '../writes/rollback-plan.js'
import { chosenOperations } from '../writes/txn.js'
import { type Edit, PendingWrites } from './pending-writes.js'
import { byteLimitOf, type Rule } from './rule.js'
import { RuleIndex } from './rule-index.js'

export interface SchemaEdits {
  readonly rule: Rule
  /** The new value of each setting, in key order, or undefined if the key stops being one. Never empty. */
  readonly edits: ReadonlyMap<ByteString, ByteString | undefined>
}

export interface WritePlan {
  /** The revision that the plan is based on. */
  readonly revision: number
  /** In prefix order. If it is empty, the command needs no approval. */
  readonly schemas: readonly SchemaEdits[]
  /** Covers `schemas`: each prefix, schema digest and edit. Empty if `schemas` is. */
  readonly digest: Buffer
  /** The bytes that the command adds to each prefix with a byte quota, if more than 0. */
  readonly growth: ReadonlyMap<ByteString, number>
  /** A setting under a schema that the command would attach to a lease, which is not allowed. */
  readonly leasedSetting?: ByteString | undefined
}

type Write = Partial<Pick<RequestOp, 'requestPut'>> & {
  readonly requestDeleteRange?: { readonly key: Buffer; readonly rangeEnd: Buffer } | undefined
}

/**
 * Works out what a command would do to the prefixes of `rules`, and changes nothing. The proposer
 * and apply both run it, so changing its result needs a new required version.
 * @throws Rejection the errors of `planRollback`
 */
export function* planWrite(
  reader: KeyReader,
  readable: Readable,
  { command, rules }: { readonly command: Command; readonly rules: readonly Rule[] },
): Steps<WritePlan> {
  const { revision } = readable
  const index = new RuleIndex(rules)
  const pending = new PendingWrites(reader, revision)
  const growth = new Map<ByteString, number>()
  for (const { requestPut, requestDeleteRange } of yield* writesOf(reader, readable, command)) {
    if (requestPut !== undefined) {
      const enclosing = index.ofKey(requestPut.key)
      const value = enclosing.length === 0 ? undefined : yield* pending.put(requestPut)
      if (value === undefined) continue
      const cost = versionCost(requestPut.key.length, value.length)
      for (const rule of enclosing) {
        if (byteLimitOf(rule) > 0) growth.set(rule.prefix, (growth.get(rule.prefix) ?? 0) + cost)
      }
    } else if (requestDeleteRange !== undefined) {
      yield* pending.delete(keysOf(requestDeleteRange.key, requestDeleteRange.rangeEnd))
    }
  }
  const checked = index.all.filter(({ schema }) => schema !== undefined)
  if (checked.length === 0) return { revision, schemas: [], digest: emptyBuffer, growth }
  const keys = new KeySet(checked.map(({ prefix }) => ({ start: prefix, end: prefixEnd(prefix) })))
  const schemas = yield* bySchema(reader, new RuleIndex(checked), yield* pending.edits(keys))
  const leasedSetting = yield* pending.leasedSetting(keys)
  return { revision, schemas, digest: yield* digestOf(reader, schemas), growth, leasedSetting }
}

/** The operations that the command would run, in order. */
function* writesOf(reader: KeyReader, readable: Readable, command: Command): Steps<Write[]> {
  if (command.put !== undefined) return [{ requestPut: command.put }]
  if (command.deleteRange !== undefined) return [{ requestDeleteRange: command.deleteRange }]
  if (command.txn !== undefined) return yield* chosenOperations(reader, readable, command.txn)
  const rollback = rollbackOf(command)
  if (rollback === undefined) return []
  const { writes } = yield* planRollback(reader, readable, rollback.request, rollback.skipRule)
  return writes.map(({ key, value }) =>
    value === undefined
      ? { requestDeleteRange: { key, rangeEnd: emptyBuffer } }
      : { requestPut: PutRequest.create({ key, value }) },
  )
}

function* bySchema(
  reader: KeyReader,
  index: RuleIndex,
  all: readonly Edit[],
): Steps<SchemaEdits[]> {
  const edits = new Map(index.all.map((rule) => [rule, new Map<Edit[0], Edit[1]>()]))
  for (const [at, [key, value]] of all.entries()) {
    if (at > 0 && at % reader.keysPerTurn === 0) yield* otherWork(reader)
    for (const rule of index.ofKey(fromByteString(key))) edits.get(rule)?.set(key, value)
  }
  return [...edits].flatMap(([rule, edits]) => (edits.size === 0 ? [] : { rule, edits }))
}

function* digestOf(reader: KeyReader, schemas: readonly SchemaEdits[]): Steps<Buffer> {
  if (schemas.length === 0) return emptyBuffer
  const hash = new FieldHash()
  let count = 0
  for (const { rule, edits } of schemas) {
    hash.add(rule.prefix).add(rule.schemaDigest).addCount(edits.size)
    for (const [key, value] of edits) {
      if (++count % reader.keysPerTurn === 0) yield* otherWork(reader)
      hash.add(key).add(value)
    }
  }
  return hash.digest()
}
