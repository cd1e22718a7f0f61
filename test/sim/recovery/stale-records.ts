// A restore names the topics whose records are older than its keys, and no others.

import { vi } from 'vitest'
import { RecordRuns } from '../../../src/archive/writer/record-run.js'
import * as missing from '../../../src/topics/backup/missing-records.js'
import type { ExplorerBug } from '../run/exploration.js'
import { isWhole } from './procedures.js'
import type { Stage } from './step.js'

const staleMs = 15_000

/** Each restores a cluster that has lost every disk, and returns its warnings. */
const restores: readonly ((stage: Stage) => Promise<readonly string[]>)[] = [
  async ({ site, operator }) => {
    const [{ result }] = await operator.recover([site.names[0]], { from: 'backup' })
    return result?.warnings ?? []
  },
  async ({ site }) => {
    for (const name of site.names) site.launch(name)
    await site.settle(20_000)
    return site.names.flatMap((name) =>
      site.cluster
        .logs(site.machine(name).name)
        .slice(site.launches.get(name).logged)
        .flatMap(({ fields }) => (fields.warning ? String(fields.warning) : [])),
    )
  },
]

/**
 * Keys go on while no records reach the backup, and then every disk is lost. After an odd count, the backup
 * has rejected records. Otherwise there were none. The count also chooses the restore.
 */
export async function restoreStale(stage: Stage, count: string): Promise<void> {
  const { site, oracle } = stage
  const { backup } = site
  if (!site.has('backup') || backup.access !== 'working' || backup.losses > 0) return
  if (oracle.ledger.mayMissFork || !(await isWhole(stage))) return
  await site.wait(3000)
  await oracle.records.reread(oracle.groups)
  await site.wait(3000)
  await backup.audit()
  if ((await site.findings(site.names[0]))?.length !== 0) return
  backup.rejectsRecords = Number(count) % 2 === 1
  if (backup.rejectsRecords) await oracle.observe()
  await site.wait(staleMs)
  await site.attempt(site.store(site.names[0])?.put({ key: Buffer.from('later') }), 1000)
  await site.wait(3000)
  for (const name of site.names) oracle.wipe(name)
  backup.rejectsRecords = false
  await backup.audit()
  const unsaved = [...oracle.records.appends].filter(
    ([record, { offset, atMs }]) =>
      offset !== undefined && atMs > site.nowMs - staleMs - 6000 && !backup.hasRecord(record),
  )
  const stale = new Set(unsaved.map(([, { request }]) => request.topic))
  const warnings = await restores[site.has('auto') && Number(count) % 4 >= 2 ? 1 : 0](stage)
  const named = new Map(
    [...warnings.join().matchAll(/(\w+) \(by (\d+) s\)/g)].map(([, topic, by]) => [topic, +by]),
  )
  for (const topic of stale) {
    if (!(named.get(topic) * 1000 >= staleMs))
      oracle.report(14, 'a restore is silent about stale records', `${topic}: ${warnings}`)
  }
  if (stale.size === 0 && named.size > 0)
    oracle.report(14, 'a restore takes a quiet topic for stale', `${warnings}`)
}

export const staleBugs: readonly ExplorerBug[] = [
  ...['recover', '--restore-if-empty'].map((command, at) => ({
    name: `${command} ignores the age of records`,
    steps: `1 backup auto topics: restore-stale ${[1, 3][at]}`,
    violation: 'rule 14, a restore is silent about stale records',
    inject: ignoreLags,
  })),
  {
    name: 'the backup does not confirm quiet partitions',
    steps: '3 backup topics: restore-stale 2',
    violation: 'rule 14, a restore takes a quiet topic for stale',
    inject: () => vi.spyOn(RecordRuns.prototype, 'needsConfirmation').mockReturnValue(false),
  },
]

function ignoreLags(): Disposable {
  const { describeMissingRecords } = missing
  return vi
    .spyOn(missing, 'describeMissingRecords')
    .mockImplementation((topics, spans) => describeMissingRecords(topics, spans, undefined))
}
