import { type CancelSignal, withLinkedSource } from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { topicsFolder } from '../../domain/keys/topic-names.js'
import { type StoreCalls, Watch } from '../concurrency/index.js'

/** A watch can miss a change, for example across a restore. */
const recountIntervalMs = 30_000
const rewatchDelayMs = 1000

export interface PollOptions {
  readonly store: StoreCalls
  readonly clock: Clock
  readonly topic: string
  /** Undefined polls all partitions, including those that are added later. */
  readonly partitions: readonly number[] | undefined
  readonly signal: CancelSignal
  countPartitions(signal: CancelSignal): Promise<number>
  /** Waits for one batch and handles it. It is then called again for that partition. */
  poll(partition: number, signal: CancelSignal): Promise<void>
}

/** Polls a topic's partitions until `signal` aborts. Throws the first error of any callback. */
export function pollPartitions(options: PollOptions): Promise<void> {
  return withLinkedSource(options.signal, async (stop) => {
    if (stop.aborted) return
    const stopped = new Promise<void>((resolve) => stop.addEventListener('abort', resolve))
    const fail = (error: unknown): void => stop.abort(error)
    let count = 0
    const work = async (partition: number): Promise<void> => {
      while (!stop.aborted) await options.poll(partition, stop)
    }
    const add = (partitions: readonly number[]): void => {
      count += partitions.length
      for (const partition of partitions) work(partition).catch(fail)
    }
    const growTo = (total: number): void =>
      add(Array.from({ length: total - count }, (_, index) => count + index))
    if (options.partitions !== undefined) add(options.partitions)
    else followCount(options, stop, growTo).catch(fail)
    await stopped
    if (!options.signal.aborted) throw stop.reason
  })
}

/** Reports the partition count now, and whenever the topic's metadata changes. */
async function followCount(
  { store, clock, topic, countPartitions }: PollOptions,
  signal: CancelSignal,
  report: (count: number) => void,
): Promise<void> {
  const key = Buffer.from(`${topicsFolder}${topic}`)
  while (!signal.aborted) {
    const watch = new Watch(store, { key }, { signal })
    const timer = clock.schedule(recountIntervalMs, () => watch.close())
    try {
      report(await countPartitions(signal))
      await watch.next().catch(() => pause(clock, rewatchDelayMs, signal))
    } finally {
      timer.cancel()
      watch.close()
    }
  }
}
