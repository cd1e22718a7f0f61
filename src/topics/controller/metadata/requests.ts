import { prefixRange } from '../../../base/encoding/bytes.js'
import {
  Compare,
  CompareResult,
  CompareTarget,
  deleteOp,
  isAtRevision,
  putOp,
  type RangeRequest,
  type RequestOp,
  rangeOp,
  type TxnRequest,
} from '../../../wire/index.js'
import {
  allHostsOf,
  brokerKey,
  encodeTopic,
  type TopicMetadata,
  topicKey,
} from './metadata-schema.js'

export function txn(
  conditions: readonly Compare[],
  operations: readonly RequestOp[],
): Partial<TxnRequest> {
  return { compare: conditions, success: operations }
}

/**
 * Writes the metadata unless it changed since it was read or one of its brokers was unregistered.
 */
export function putTopic(topic: TopicMetadata): Partial<TxnRequest> {
  const key = topicKey(topic.name)
  const brokers = allHostsOf(topic).map((id) => exists(brokerKey(id)))
  return txn([isAtRevision(key, topic.modRevision), ...brokers], [put(key, encodeTopic(topic))])
}

export function exists(key: Buffer): Compare {
  const target = CompareTarget.CREATE
  return Compare.create({ key, target, createRevision: 0, result: CompareResult.GREATER })
}

export function hasValue(key: Buffer, value: Buffer): Compare {
  return Compare.create({ key, target: CompareTarget.VALUE, value, result: CompareResult.EQUAL })
}

/** Checks that the key's version is at most `version`. */
export function writtenAtMost(key: Buffer, version: number): Compare {
  const target = CompareTarget.VERSION
  return Compare.create({ key, target, version: version + 1, result: CompareResult.LESS })
}

/** Checks that no key with `prefix` was modified after `revision`. */
export function allModifiedUpTo(prefix: string, revision: number): Compare {
  return Compare.create({
    ...prefixRange(prefix),
    target: CompareTarget.MOD,
    modRevision: revision + 1,
    result: CompareResult.LESS,
  })
}

/** Reads all keys that start with `prefix`. */
export function range(prefix: string, options: Partial<RangeRequest> = {}): RequestOp {
  return rangeOp({ ...options, ...prefixRange(prefix) })
}

export function put(key: Buffer, value: Buffer, lease = 0n): RequestOp {
  return putOp({ key, value, lease })
}

export function remove(key: Buffer): RequestOp {
  return deleteOp({ key })
}

export function removeAll(prefix: string): RequestOp {
  return deleteOp(prefixRange(prefix))
}
