// Requests that several jobs send.
import { KvService } from '../../../src/wire/generated/services.js'
import { PutRequest, RequestOp } from '../../../src/wire/index.js'
import { sendAll } from '../rows/direct-calls.js'
import { changed, chunks, type Entry } from './inputs.js'
import type { Task } from './job.js'
import type { Rpc } from './rpc.js'

const inFlight = 16
export const batchLength = 100

/** Like `Promise.all(items.map(send))`, with a limited number of requests in flight. */
export async function each<Item, Result>(
  items: readonly Item[],
  send: (item: Item, index: number) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  await sendAll(items.length, inFlight, async (index) => {
    results[index] = await send(items[index], index)
  })
  return results
}

/** `prefix` must end with a slash. */
export function rangeOf(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) }
}

export function putOf([key, value]: Entry, lease = 0n): PutRequest {
  return PutRequest.create({ key: Buffer.from(key), value: Buffer.from(value), lease })
}

/** Writes in transactions, and returns the last revision. */
export async function write(rpc: Rpc, entries: readonly Entry[], lease = 0n): Promise<number> {
  const responses = await each(chunks(entries, batchLength), (batch) =>
    rpc.call(KvService.txn, {
      success: batch.map((entry) => RequestOp.create({ requestPut: putOf(entry, lease) })),
    }),
  )
  return Math.max(...responses.map(({ header }) => header.revision))
}

export async function read(rpc: Rpc, prefix: string): Promise<Entry[]> {
  const { kvs } = await rpc.call(KvService.range, rangeOf(prefix))
  return kvs.map(({ key, value }) => [`${key}`, `${value}`])
}

export async function revisionOf(rpc: Rpc): Promise<number> {
  return (await rpc.call(KvService.range, { key: Buffer.of(0) })).header.revision
}

export function fill({ admin, entries }: Task): Promise<number> {
  return write(admin, entries)
}

/** Returns the revision at which the keys had the task's values. */
export async function fillAndChange(task: Task): Promise<number> {
  const revision = await fill(task)
  await write(task.admin, changed(task.entries))
  return revision
}

/** Returns the revision of the first write. */
export async function fillFrom(task: Task): Promise<number> {
  const before = await revisionOf(task.admin)
  await fill(task)
  return before + 1
}

/** Returns the first `count` items, and stops the iteration. */
export async function take<Item>(items: AsyncIterable<Item>, count: number): Promise<Item[]> {
  const taken: Item[] = []
  for await (const item of items) if (taken.push(item) === count) break
  return taken
}

/** Requests pages until `next` returns no further request. */
export async function pages<In, Out>(
  send: (fields: In) => Promise<Out>,
  first: In,
  next: (response: Out) => Partial<In> | false,
): Promise<Out[]> {
  const responses = [await send(first)]
  for (let more = next(responses[0]); more; more = next(responses.at(-1))) {
    responses.push(await send({ ...first, ...more }))
  }
  return responses
}
