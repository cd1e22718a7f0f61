import { type FileHandle, open, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { Latencies } from '../load/latencies.js'
import type { Outcome, Step } from '../measurement.js'

/** The approximate WAL record size of a 256-byte put. */
export const writeBytes = 400
export const fileBytes = 4 * 1024 * 1024

/**
 * Measures the best latency that a WAL could achieve right now, with sequential writes and
 * fdatasync on a preallocated file. Latency includes the time spent waiting for the previous write.
 */
export function bareDiskStep(writesPerSecond: number): Step<unknown> {
  return {
    rows: [{ name: `${writesPerSecond} synced writes/s to a plain file, max latency`, unit: 'ms' }],
    measure: async (_subject, { measureSeconds }) => [
      await syncedWrites(measureSeconds, writesPerSecond),
    ],
  }
}

/** Creates a zero-filled file of {@link fileBytes} in `folder`. */
export async function preallocatedFile(folder: string): Promise<FileHandle> {
  const path = join(folder, 'bare')
  await writeFile(path, Buffer.alloc(fileBytes), { flush: true })
  return await open(path, 'r+')
}

async function syncedWrites(seconds: number, writesPerSecond: number): Promise<Outcome> {
  await using folder = await temporaryFolder('bench')
  await using file = await preallocatedFile(folder.path)
  const piece = Buffer.alloc(writeBytes, 'w')
  const latencies = new Latencies()
  const from = performance.now()
  for (let made = 0; made < writesPerSecond * seconds; made++) {
    const dueAt = from + (made * 1000) / writesPerSecond
    const earlyMs = dueAt - performance.now()
    if (earlyMs > 0) await pause(earlyMs)
    const startedAt = earlyMs > 0 ? performance.now() : dueAt
    await file.write(piece, 0, writeBytes, (made * writeBytes) % (fileBytes - writeBytes))
    await file.datasync()
    latencies.record(performance.now() - startedAt)
  }
  const latency = latencies.summary()
  return { figure: latency.maxMs, latency }
}
