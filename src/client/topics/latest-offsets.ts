import { type CancelSignal, withLinkedSource } from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { PartitionReader } from './partition-reader.js'

/** Outlasts an election, so that an ordinary leader change leaves no start undecided. */
const leaderWaitMs = 5000

export interface LatestOffsets {
  readonly known: Map<number, number>
  /** The offline partitions. Each promise resolves once its partition is back. */
  readonly late: Map<number, Promise<number>>
}

/** Finds the end of each partition, but waits only briefly for those without a leader. */
export async function latestOffsets(
  reader: PartitionReader,
  clock: Clock,
  partitions: readonly number[],
  signal: CancelSignal,
): Promise<LatestOffsets> {
  const known = new Map<number, number>()
  const late = new Map<number, Promise<number>>()
  const find = async (partition: number): Promise<number> => {
    const offset = await reader.endOffset(partition, signal)
    known.set(partition, offset)
    late.delete(partition)
    return offset
  }
  for (const partition of partitions) late.set(partition, find(partition))
  const untilRestIsOffline = async (stop: CancelSignal): Promise<void> => {
    for (;;) {
      await pause(clock, leaderWaitMs, stop)
      const online = await reader.firstOffsets(stop)
      if (![...late.keys()].some((partition) => online.has(partition))) return
    }
  }
  await withLinkedSource(signal, (stop) =>
    Promise.race([Promise.all(late.values()), untilRestIsOffline(stop)]).finally(() =>
      stop.abort(undefined),
    ),
  )
  return { known: new Map(known), late: new Map(late) }
}
