import { join } from 'node:path'
import { expect, test } from 'vitest'
import { metricsPage, metricsPagePath } from '../../scripts/generate/metrics-page.js'
import { familiesIn, metricFamilies } from '../../scripts/generate/monitoring/metric-families.js'
import { serveHttp } from '../api/http/http-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { read } from './pages.js'

// Needs Linux, because other systems lack some of the process metrics.
test('the metrics page is up to date (run `npm run generate`)', async () => {
  expect(read(metricsPagePath)).toBe(await metricsPage())
})

test('a member with a backup, a topic and a quota exports only listed metrics and labels', async () => {
  await using folder = await temporaryFolder('metrics-page')
  await using member = await serveHttp(
    `--data-dir=${join(folder.path, 'data')}`,
    `--backup-directory=${join(folder.path, 'backups')}`,
    '--backup-continuous',
    '--metrics=extensive',
  )
  for (const [path, request] of Object.entries({
    'metastore/topics/create': { name: 'orders', partitions: 1 },
    'metastore/rules/change': { prefix: 'a/', set_quota: { bytes: 100_000, writes_per_second: 9 } },
    'kv/put': { key: 'a/b' },
  })) {
    const { status, text } = await member.post(`/v3/${path}?utf8=1`, request)
    expect(status, text).toBe(200)
  }
  const scrape = async () => (await member.get('/metrics')).text
  await expect.poll(scrape).toMatch(/^metastore_archive_revision /m)

  const text = await scrape()
  const exported = familiesIn(text)
  expect(exported).toHaveLength(text.match(/^# TYPE /gm).length)
  expect(text).toContain('metastore_prefix_quota_bytes{prefix="a/"}')
  const listed = await metricFamilies()
  expect(listed).toEqual(
    exported.map((family) => ({ ...family, labels: expect.arrayContaining(family.labels ?? []) })),
  )
})
