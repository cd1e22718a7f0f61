import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Browser, Page } from 'playwright-core'
import { MetastoreCluster } from '../../src/embed/testing/metastore-cluster.js'
import { encodeReport, stateOf } from '../../src/settings/fleet/instance-report.js'
import { launchBrowser, visit } from './browser.js'

/** The picture in the README. */
const readmePicture = fileURLToPath(new URL('../../docs/guides/web-ui.webp', import.meta.url))

const web = { host: 'web.example', port: 8080, workers: 4, cache: { seconds: 60 } }
const seed = {
  'config/web': JSON.stringify({ ...web, workers: 2 }, null, 2),
  'config/database': 'host: db.example\nport: 5432\npool:\n  size: 20\n',
  'config/mail': 'smtp://mail.example:587',
  'features/dark-mode': 'true',
  'features/new-checkout': '10 %',
  'services/billing/1': '10.0.0.11:9000',
  'services/billing/2': '10.0.0.12:9000',
  'services/search/1': '10.0.0.21:9200',
  'shop/web/cache/seconds': '60',
  'shop/web/currencies': '["EUR","GBP","USD"]',
  'shop/web/db/password': 'correct horse',
  'shop/web/db/pool': '20',
  'shop/web/db/url': 'postgres://db.example:5432/shop',
  'shop/web/log-level': 'info',
  'shop/web/port': '8080',
  motd: 'Welcome!',
}

interface View {
  readonly name: string
  readonly link: string
  /** Text that appears once the view has loaded. */
  readonly text: string
}

const values = { name: 'folder', link: '#/keys/shop/web/', text: '8080' }
const views: readonly View[] = [
  { name: 'overview', link: '#/', text: 'Healthy' },
  { name: 'key', link: '#/keys/config%2Fweb', text: '"workers": 4' },
  { name: 'history', link: '#/history/config%2Fweb', text: '"workers": 3' },
  values,
  { name: 'instances', link: '#/keys/shop/instances/', text: 'View revision' },
  { name: 'keys', link: '#/keys', text: 'config/' },
  { name: 'changes', link: '#/changes', text: 'motd' },
  { name: 'leases', link: '#/leases', text: 'worker-1' },
  { name: 'topics', link: '#/topics', text: 'orders' },
  { name: 'top', link: '#/top', text: 'config/' },
  { name: 'users', link: '#/users', text: 'billing' },
]
const widths = { phone: 390, tablet: 820, desktop: 1280 }

const [folder] = process.argv.slice(2)
const cluster = await MetastoreCluster.create(3, { seed })
const browser = await launchBrowser()
try {
  if (folder === undefined) await drawForReadme(browser, cluster)
  else await drawAll(browser, cluster, folder)
} finally {
  await browser.close()
  await cluster.close()
}

/** Captures the README screenshot. Used when no argument is given. */
async function drawForReadme(browser: Browser, cluster: MetastoreCluster): Promise<void> {
  await addWork(cluster)
  const options = { viewport: { width: 1120, height: 560 } }
  await using visitor = await visit(browser, urlOf(cluster, '#/keys'), options)
  const { page } = visitor
  await page.getByRole('treeitem', { name: 'shop/' }).click()
  await page.getByRole('treeitem', { name: 'web/' }).click()
  await page.getByRole('region', { name: 'Folder shop/web/' }).getByText(values.text).waitFor()
  const devtools = await page.context().newCDPSession(page)
  const { data } = await devtools.send('Page.captureScreenshot', { format: 'webp', quality: 80 })
  await writeFile(readmePicture, Buffer.from(data, 'base64'))
}

/** Captures every view into `folder`, at three widths, in light and dark mode. */
async function drawAll(browser: Browser, cluster: MetastoreCluster, folder: string): Promise<void> {
  await mkdir(folder, { recursive: true })
  await using visitor = await visit(browser, 'about:blank')
  const { page } = visitor
  await page.clock.install()
  await page.goto(urlOf(cluster, ''))
  await addLoad(page, cluster)
  await addWork(cluster)
  await addInstances(cluster)
  for (const colorScheme of ['light', 'dark'] as const) {
    await page.emulateMedia({ colorScheme })
    for (const [device, width] of Object.entries(widths)) {
      await page.setViewportSize({ width, height: 844 })
      for (const view of views) {
        await show(page, cluster, view)
        await page.screenshot({ path: join(folder, `${view.name}-${device}-${colorScheme}.png`) })
      }
    }
  }
}

async function show(page: Page, cluster: MetastoreCluster, { link, text }: View): Promise<void> {
  await page.goto(urlOf(cluster, link))
  await page.getByText(text).first().waitFor()
}

/** Generates minutes of load for the plots by fast-forwarding the page's clock. */
async function addLoad(page: Page, { members }: MetastoreCluster): Promise<void> {
  const client = members[0]?.client
  for (let round = 0; round < 60; round++) {
    const measured = page.waitForResponse('**/metrics')
    const reads = 20 + 12 * Math.sin(round / 7) + (round % 5)
    await Promise.all(Array.from({ length: reads }, () => client?.get('motd')))
    if (round % 3 > 0) await client?.put('jobs/nightly', `step ${round}`)
    await page.clock.runFor(2000)
    await measured
  }
}

function urlOf({ endpoints }: MetastoreCluster, link: string): string {
  return `http://${endpoints[0]}/${link}`
}

/** Adds sample changes, leases, locks and users. */
async function addWork(cluster: MetastoreCluster): Promise<void> {
  const { client, store } = await cluster.leader()
  await client.delete('features/new-checkout')
  await client.put('sessions/ann', 'here', { ttlSeconds: 1800 })
  for (const [id, name, worker] of [
    [0x694d7a1c03e2b851n, 'leaders/nightly-job', 'worker-1'],
    [0x1f0b66d2c94a7e52n, 'leaders/nightly-job', 'worker-2'],
    [0x32c85e907ab1d453n, 'locks/migration', ''],
    [0x5ae3019bf6427c54n, 'locks/migration', ''],
  ] as const) {
    await store.leaseGrant({ id, ttl: 600 })
    const key = Buffer.from(`${name}/${id.toString(16)}`)
    await store.put({ key, value: Buffer.from(worker), lease: id })
  }
  const call = (path: string, request: object, headers = {}) =>
    fetch(urlOf(cluster, `v3/${path}`), { method: 'POST', body: JSON.stringify(request), headers })
  await call('metastore/topics/create', { name: 'orders', partitions: 3, replication_factor: 3 })
  await call('auth/role/add', { name: 'billing' })
  const keys = { key: btoa('services/billing/'), range_end: btoa('services/billing0') }
  await call('auth/role/grant', { name: 'billing', perm: { permType: 'READWRITE', ...keys } })
  for (const [name, role] of Object.entries({
    root: 'root',
    ann: 'billing',
    mia: 'root',
    raj: 'root',
  })) {
    await call('auth/user/add', { name, password: 'secret' })
    await call('auth/user/grant', { user: name, role })
  }
  // Changes have an author only while authentication is enabled.
  await call('auth/enable', {})
  let authorization = ''
  for (const [name, workers, reason] of [
    ['raj', 3, 'Handle the holiday traffic'],
    ['mia', 4, 'Queue is still growing'],
  ] as const) {
    const response = await call('auth/authenticate', { name, password: 'secret' })
    authorization = (await response.json()).token
    const value = btoa(JSON.stringify({ ...web, workers }, null, 2))
    const headers = { authorization, 'grpc-metadata-metastore-reason': encodeURIComponent(reason) }
    await call('kv/put', { key: btoa('config/web'), value }, headers)
    // Both users write some of the folder's keys, so that it shows several authors.
    for (const [key, text] of Object.entries(seed)) {
      if (!key.startsWith(name === 'raj' ? 'shop/web/' : 'shop/web/db/')) continue
      await call('kv/put', { key: btoa(key), value: btoa(text) }, { authorization })
    }
  }
  await call('auth/disable', {}, { authorization })
}

/** Adds the reports of instances that are current, behind and rejecting. */
async function addInstances(cluster: MetastoreCluster): Promise<void> {
  const { client } = await cluster.leader()
  const read = async () => {
    const { revision, entries } = await client.range('shop/web/')
    return stateOf({ revision, layers: [entries] })
  }
  const old = await read()
  await client.put('shop/web/db/pool', '500')
  const now = await read()
  const reason = 'must be at most 100'
  const rejected = { ...now, key: 'shop/web/db/pool', reason, cause: now.revision }
  const states = [{ running: now }, { running: old }, { running: old, rejected }]
  for (const [at, state] of states.entries()) {
    const report = { host: `web-${at + 1}`, pid: 4100 + at, prefixes: ['shop/web/'], ...state }
    await client.put(`shop/instances/${report.host}`, encodeReport(report), { ttlSeconds: 1800 })
  }
}
