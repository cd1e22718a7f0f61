import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect } from '../../src/client/index.js'
import type { ServedMember } from '../support/served-member.js'
import { launchBrowser, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

const markup = '<img src=x onerror=alert(1)><b>bold'

let browser: Browser
let served: ServedMember

async function call(path: string, request: object) {
  const url = `${served.url}/v3/metastore/topics/${path}`
  const response = await fetch(url, { method: 'POST', body: JSON.stringify(request) })
  expect(response.status).toBe(200)
}

function append(topic: string, partition: number, values: readonly (string | Buffer)[]) {
  const records = values.map((value) => Buffer.from(value).toString('base64'))
  return call('append', { topic, partition, records })
}

beforeAll(async () => {
  browser = await launchBrowser()
  served = await serveKeys({})
  await call('create', { name: 'orders', partitions: 3, replication_factor: 1 })
})

afterAll(async () => {
  await browser?.close()
  await served?.[Symbol.asyncDispose]()
})

test('shows the latest records of all partitions or one, as text', async () => {
  await append(
    'orders',
    0,
    Array.from({ length: 150 }, (_, at) => `order ${at}`),
  )
  await append('orders', 1, [markup, Buffer.from([0, 255, 65]), `a${'é'.repeat(150)}end`])
  const options = { viewport: { width: 360, height: 700 } }
  await using visitor = await visit(browser, `${served.url}/#/topics`, options)
  const { page } = visitor
  const values = (partition: number) =>
    page.getByLabel(`Records of partition ${partition}`).locator('bdi').allTextContents()
  await page.getByText('orders').click()
  await page.getByRole('heading', { name: 'Partition 0 latest 33 of 150 records' }).waitFor()
  await page.getByRole('heading', { name: 'Partition 2 0 records' }).waitFor()
  await page.getByRole('heading', { name: 'Partition 1 3 records' }).waitFor()
  expect(await values(1)).toEqual([`a${'é'.repeat(99)}…`, '\\x00\\xffA', markup])
  await page.getByRole('button', { name: 'Show more' }).press('Enter')
  await page.getByText('éend').waitFor()
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360)

  await page.getByRole('combobox', { name: 'Partition' }).selectOption('Partition 0')
  await page.getByText('latest 100 of 150 records').waitFor()
  await append('orders', 0, ['order 150'])
  await page.getByText(/^as of \d+:\d\d:\d\d/).waitFor()
  await page.getByRole('button', { name: 'Refresh' }).click()
  await page.getByText('latest 100 of 151 records').waitFor()
  expect(await values(0)).toEqual(Array.from({ length: 100 }, (_, at) => `order ${150 - at}`))
  expect(await values(1)).toEqual([])
})

test('keeps the newest records at the byte limit, and names a partition that fails', async () => {
  await call('create', { name: 'large', partitions: 3, replication_factor: 1 })
  for (const letter of 'abcd') await append('large', 0, [letter.repeat(400_000)])
  await using visitor = await visit(browser, `${served.url}/#/topics`)
  const { page } = visitor
  await page.route('**/topics/read', (route) =>
    route.request().postDataJSON().partition === 1
      ? route.fulfill({ status: 503, json: { code: 14, message: 'etcdserver: no leader' } })
      : route.continue(),
  )
  await page.getByText('large').click()
  await page
    .getByRole('heading', { name: 'Partition 1 no quorum: the cluster has no leader' })
    .waitFor()
  await page.getByText('latest 2 of 4 records').waitFor()
  const rows = await page.locator('.records li').allTextContents()
  expect(rows.map((row) => row.slice(0, 4))).toEqual(['3ddd', '2ccc'])
})

test("shows each consumer's lag, and more than 100 consumers on request", async () => {
  await call('create', { name: 'jobs', partitions: 1, replication_factor: 1 })
  await append('jobs', 0, ['a', 'b', 'c'])
  await using client = connect(served.url)
  const consumer = client
    .namespace('app/')
    .topics.consumer('jobs', { name: markup, autoCommit: true, startOffsets: { 0: 1 } })
  await consumer.ready()
  await consumer.close()
  await using visitor = await visitWithClock(browser, `${served.url}/#/topics`)
  await visitor.page.getByText('jobs').click()
  const section = visitor.page.getByLabel('Consumers of jobs')
  await section.getByText(`${markup} in app/ lag 2`).waitFor()
  await section.getByRole('button', { name: markup }).click()
  await section.getByRole('row', { name: '0 1 3 2' }).waitFor()

  await append('jobs', 0, ['d'])
  await passTimeUntil(section.getByRole('row', { name: '0 1 4 3' }))

  const offsets = await client.get(`app/__consumers/jobs/${markup}`)
  await Promise.all(
    Array.from({ length: 100 }, (_, at) => client.put(`z/__consumers/jobs/${at}`, offsets)),
  )
  await section.getByRole('button', { name: 'Find new consumers' }).click()
  await section.getByRole('button', { name: 'Find all consumers' }).click()
  await section.getByText('99 in z/').waitFor()
  expect(await section.getByText('lag 3').count()).toBe(101)
})
