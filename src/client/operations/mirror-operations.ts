// Converts the source's keys and events to the operations that a mirror sends.

import {
  deleteOp,
  type Event,
  EventType,
  type KeyValue,
  putOp,
  type RequestOp,
} from '../../wire/index.js'

/** Keeps the compare of a range deletion well below metastore's limit on scans in a write. */
const maxRunLength = 1_000_000

export interface MirrorOperation extends RequestOp {
  /** Set on a put whose key the mirror has copied before, so that the destination should have it. */
  readonly replacesCopy?: boolean
}

/** The put names the source's lease, which `MirrorLeases` replaces. */
export function putOf({ key, value, lease }: KeyValue, replacesCopy: boolean): MirrorOperation {
  return { ...putOp({ key, value, lease }), replacesCopy }
}

export function operationOf({ type, kv }: Event): MirrorOperation {
  return type === EventType.PUT ? putOf(kv, kv.version > 1) : deleteOp({ key: kv.key })
}

/** Sorts changes by key and groups consecutive deletions. Each put is its own group. */
export function runsOf(changes: readonly Event[]): Event[][] {
  const runs: Event[][] = []
  const sorted = changes.toSorted((left, right) => Buffer.compare(left.kv.key, right.kv.key))
  for (const change of sorted) {
    const last = runs.at(-1)
    const isNext = change.type === EventType.DELETE && last?.[0]?.type === EventType.DELETE
    if (isNext && last.length < maxRunLength) last.push(change)
    else runs.push([change])
  }
  return runs
}
