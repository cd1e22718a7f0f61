import { hostname } from 'node:os'
import * as v from 'valibot'
import { expect, test } from 'vitest'
import { parseReport } from '../../../src/settings/fleet/instance-report.js'
import { waitFor } from '../../support/wait-for.js'

export const Shop = v.object({ zip: v.string(), color: v.optional(v.string()) })

/** Resolves with the only report under `instances/`, once it passes `isReady`. */
export async function reportOf(client, isReady = (_report) => true) {
  let report: unknown
  await waitFor('the report', async () => {
    const all = await client.list('instances/')
    const entries = all.filter(({ key }) => !key.includes('.rollout/'))
    report = entries.length === 1 ? parseReport(entries[0].value).report : undefined
    return report !== undefined && Boolean(isReady(report))
  })
  return report
}

/** The only rollout state key under `instances/`, as it is stored. */
export async function recordOf(client) {
  const [entry] = await client.list('instances/.rollout/')
  return entry && JSON.parse(entry.value)
}

export const runs = (revision) => (report) => report.running?.revision === revision
export const rejects = (revision) => (report) => report.rejected?.revision === revision

/** The behavior of a configuration's report that depends on the server. */
export function testReportCases(clientOf) {
  test('a report follows a change, a rejection and its repair, and is deleted on close', async () => {
    const client = clientOf().namespace('reported/')
    const first = await client.put('shop/zip', 'AB1')
    const config = await client.config('shop', Shop, { report: 'instances', onError: () => {} })
    expect(await reportOf(client)).toMatchObject({
      host: hostname(),
      pid: process.pid,
      prefixes: [expect.stringMatching(/reported\/shop\/$/)],
      running: { marks: [{ keys: 1, modRevision: first }] },
    })
    const good = await client.put('shop/zip', 'AB1')
    await reportOf(client, runs(good))

    const bad = await client.put('shop/zip', '99999')
    const later = await client.put('shop/color', 'red')
    expect(await reportOf(client, rejects(later))).toMatchObject({
      running: { revision: good },
      rejected: {
        key: expect.stringMatching(/reported\/shop\/zip$/),
        reason: `the value does not match the schema: expected string (since revision ${bad})`,
      },
    })
    await reportOf(client, rejects(await client.put('shop/color', 'red')))

    const repaired = await client.put('shop/zip', 'AB2')
    expect((await reportOf(client, runs(repaired))).rejected).toBeUndefined()
    await client.delete('shop/color')
    await reportOf(client, ({ running }) => running.marks[0].keys === 1)
    await config.close()
    expect(await client.list('instances/')).toEqual([])
  })
}
