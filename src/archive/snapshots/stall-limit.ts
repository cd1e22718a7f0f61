import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock, Timer } from '../../base/time/clock.js'

/** Long enough for one part of a multipart upload over a slow link, with retries. */
export const maxStallMs = 10 * 60_000

/**
 * Passes a snapshot on to a backup target, but closes it if the target takes nothing for
 * {@link maxStallMs}: an open snapshot keeps the engine from freeing space. `work` should stop when
 * its signal aborts. The snapshot is closed even if it does not.
 */
export async function withStallLimit<Item, Result>(
  source: AsyncIterable<Item>,
  clock: Clock,
  work: (items: AsyncIterable<Item>, stalled: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const stalled = new AbortController()
  const iterator = source[Symbol.asyncIterator]()
  let timer: Timer | undefined
  const close = async () => {
    timer?.cancel()
    await iterator.return?.()
  }
  const giveUp = () => {
    const message = `the backup target accepted no data for ${maxStallMs / 60_000} minutes`
    stalled.abort(new MetastoreError('backup-unreachable', message))
    close().catch(() => {})
  }
  async function* items(): AsyncGenerator<Item, void> {
    for (let next = await iterator.next(); !next.done; next = await iterator.next()) {
      timer = clock.schedule(maxStallMs, giveUp)
      yield next.value
      timer.cancel()
      stalled.signal.throwIfAborted()
    }
  }
  try {
    return await work(items(), stalled.signal)
  } finally {
    await close()
  }
}
