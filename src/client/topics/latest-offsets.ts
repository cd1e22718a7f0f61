import { type CancelSignal, withLinkedSource } from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { PartitionReader } from './partition-reader.js'
import type { Position } from './position.js'

/** Outlasts an election, so that an ordinary leader change leaves no start undecided. */
const leaderWaitMs = 5000

export interface LatestOffsets {
  readonly known: Map<number, Position>
  /** The offline partitions. Each promise resolves once its partition is back. */
  readonly late: Map<number, Promise<Position>>
}

/** Finds the end of each partition, but waits only briefly for those without a leader. */
export async function latestOffsets(
  reader: PartitionReader,
  clock: Clock,
  partitions: readonly number[],
  signal: CancelSignal,
): Promise<LatestOffsets> {
  const known = new Map<number, Position>()
  const late = new Map<number, Promise<Position>>()
  const find = async (partition: number): Promise<Position> => {
    const end = await reader.end(partition, signal)
    known.set(partition, end)
    late.delete(partition)
    return end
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
