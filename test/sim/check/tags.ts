import { type Command, type RequestOp, rollbackOf } from '../../../src/wire/index.js'

/*
 * Each client operation carries a unique tag that identifies it wherever it appears. A put has the
 * tag in its value, and a delete has it in a range end that covers no additional key.
 */

const mark = '#'

export function taggedValue(tag: string, padding: number): Buffer {
  return Buffer.from(`${tag}${mark}${'x'.repeat(padding)}`, 'latin1')
}

/**
 * Returns a unique range end that covers only `key`, which works because no key in a run contains a
 * zero byte.
 */
export function taggedEnd(key: string, tag: string): Buffer {
  return Buffer.from(`${key}\0${tag}${mark}`, 'latin1')
}

/** Undefined if the command is not from a client, or may legitimately be applied more than once. */
export function tagOf(command: Command): string | undefined {
  const { put, deleteRange, txn, leaseGrant } = command
  if (rollbackOf(command)) return command.stamp?.reason
  if (put !== undefined) return tagOfValue(put.value)
  if (deleteRange !== undefined) return tagOfEnd(deleteRange.rangeEnd)
  if (leaseGrant !== undefined) return `lease ${leaseGrant.id}`
  const [first] = txn?.success ?? []
  return first === undefined ? undefined : tagOfOperation(first)
}

function tagOfOperation({ requestPut, requestDeleteRange }: RequestOp): string | undefined {
  if (requestPut !== undefined) return tagOfValue(requestPut.value)
  return requestDeleteRange && tagOfEnd(requestDeleteRange.rangeEnd)
}

function tagOfValue(value: Buffer): string {
  return value.toString('latin1').split(mark, 1)[0] ?? ''
}

function tagOfEnd(end: Buffer): string {
  return (end.toString('latin1').split('\0')[1] ?? '').split(mark, 1)[0] ?? ''
}
