import { execFileSync } from 'node:child_process'
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { archivedThrough } from '../../support/archive-progress.js'
import type { Setup } from '../group.js'
import { fillOf } from '../load/jobs.js'
import type { Measurement, RunTime, Step } from '../measurement.js'

const liveKeys = 10_000
/** With `--seconds 10`, this is a week of one write per second. */
const revisionsPerSecond = 60_480

/** Compares an automatic restore, which keeps the history and first waits 8 s for a live writer, with `snapshot restore` and a start, which drop it. */
export function historyRestoreStep({ measureSeconds }: RunTime, flagsOf): Step<Setup> {
  const revisions = Math.round(revisionsPerSecond * measureSeconds)
  const name = `restore with a history of ${revisions.toLocaleString('en-US')} revisions`
  return {
    rows: ['dropped', 'kept'].flatMap((history) => [
      { name: `${name}, ${history}: until it serves`, unit: 'ms' },
      { name: `${name}, ${history}: disk`, unit: 'MiB' },
    ]),
    measure: (setup) => measure(setup, revisions, flagsOf(setup.folder)),
  }
}

async function measure(
  { subject, folder, generator }: Setup,
  revisions: number,
  flags: readonly string[],
): Promise<Measurement[]> {
  const data = join(folder, 'data')
  const filled = await subject.start(folder)
  await generator.measure(
    filled.port,
    fillOf({ kind: 'scattered puts', keys: liveKeys }, revisions),
  )
  await filled.stop()
  // The history is all in the snapshot. Replaying log entries would slow both restores alike.
  const archiving = await subject.start(folder, { flags })
  await archivedThrough(archiving.endpoint)
  await archiving.stop()

  const timed = async (start: () => ReturnType<typeof subject.start>) => {
    await rm(data, { recursive: true })
    const startMs = performance.now()
    const server = await start()
    const tookMs = performance.now() - startMs
    await server.stop()
    const kib = Number.parseInt(execFileSync('du', ['-sk', data], { encoding: 'utf8' }), 10)
    return [{ figure: tookMs }, { figure: kib / 1024 }]
  }
  const snapshot = (await readdir(join(folder, 'archive'))).findLast((name) => name.endsWith('.db'))
  const dropped = await timed(async () => {
    await subject.restore(join(folder, 'archive', snapshot), data)
    return subject.start(folder)
  })
  const kept = await timed(() => subject.start(folder, { flags: [...flags, '--restore-if-empty'] }))
  return [...dropped, ...kept]
}
