import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { MetastoreCluster } from '../../src/embed/testing/metastore-cluster.js'
import { bytes } from '../support/requests.js'
import { launchBrowser, passTimeUntil, post, serveKeys, visit, visitWithClock } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })
const put = (url: string, key: string, value: string) =>
  post(url, 'kv/put', { key: btoa(key), value: btoa(value) })

/** Returns the keys of `app/` as `name=value@version`. */
async function stored(url: string): Promise<string[]> {
  const { kvs } = await post(url, 'kv/range', { key: btoa('app/'), range_end: btoa('app0') })
  return kvs.map(
    ({ key, value, version }: Record<'key' | 'value' | 'version', string>) =>
      `${atob(key).slice(4)}=${atob(value)}@${version}`,
  )
}

/** Returns the URL of a follower, and a function that replaces the leader with another member. */
async function followerOf(cluster: MetastoreCluster) {
  const { name } = await cluster.leader()
  const follower = cluster.members.find((member) => member.name !== name)
  const changeLeader = async () => {
    await cluster.kill(name)
    await cluster.leader()
  }
  return { url: `http://${follower?.endpoints[0]}`, changeLeader }
}

test('edits through two members conflict, and each user sees the result', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const [first = '', second = '', third = ''] = cluster.endpoints.map((each) => `http://${each}`)
  await put(third, 'app/port', '80')
  await using one = await visit(browser, `${first}/#/keys/app%2Fport`)
  await using other = await visit(browser, `${second}/#/keys/app%2Fport`)
  const value = (page: Page) => page.getByRole('textbox', { name: 'Value of app/port' })
  await value(one.page).fill('81')
  await value(other.page).fill('82')
  await button(one.page, 'Save').click()
  await other.page.getByText('This key was modified while you were editing.').waitFor()
  expect(await stored(third)).toEqual(['port=81@2'])
  await button(other.page, 'Overwrite').click()
  await value(one.page).getByText('82').waitFor()
  expect(await stored(third)).toEqual(['port=82@3'])
})

describe('a leader change during a save', () => {
  async function editPort(url: string) {
    await put(url, 'app/port', '80')
    const visitor = await visit(browser, `${url}/#/keys/app%2Fport`)
    const value = visitor.page.getByRole('textbox', { name: 'Value of app/port' })
    await value.fill('81')
    return Object.assign(visitor, { value })
  }

  test('keeps the draft if the write is lost with the old leader', async () => {
    await using cluster = await MetastoreCluster.create(3)
    const { name, endpoints } = await cluster.leader()
    const { url } = await followerOf(cluster)
    await using visitor = await editPort(`http://${endpoints[0]}`)
    const { page, value } = visitor
    await page.route(
      '**/kv/txn',
      (route) => {
        cluster.partition([name])
        return route.continue()
      },
      { times: 1 },
    )
    await button(page, 'Save').click()
    await page.getByText('Not confirmed:').waitFor()
    await put(url, 'other', 'written by the next leader')
    cluster.heal()
    await page.getByText('Not saved so far: the key is unchanged.').waitFor()
    expect([await value.innerText(), await stored(url)]).toEqual(['81', ['port=80@1']])
    await button(page, 'Save').click()
    await page.getByText('Saved.').waitFor()
    expect(await stored(url)).toEqual(['port=81@2'])
  })

  test('applies the write once if it is forwarded to a leader that is gone', async () => {
    await using cluster = await MetastoreCluster.create(3)
    const { name } = await cluster.leader()
    const { url } = await followerOf(cluster)
    await using visitor = await editPort(url)
    const { page } = visitor
    await page.route('**/kv/txn', (route) => cluster.kill(name).then(() => route.continue()), {
      times: 1,
    })
    await button(page, 'Save').click()
    await page.getByText('Saved.').waitFor()
    expect(await stored(url)).toEqual(['port=81@2'])
  })

  test('reports a write whose response is lost with the leader, and keeps later typing', async () => {
    await using cluster = await MetastoreCluster.create(3)
    const { url, changeLeader } = await followerOf(cluster)
    await using visitor = await editPort(url)
    const { page, value } = visitor
    await page.route(
      '**/kv/txn',
      async (route) => {
        await route.fetch()
        await value.fill('82')
        await changeLeader()
        await route.abort()
      },
      { times: 1 },
    )
    await button(page, 'Save').click()
    await page.getByText('Saved 1 key in revision 3.').waitFor()
    expect([await value.innerText(), await stored(url)]).toEqual(['82', ['port=81@2']])
    await button(page, 'Save').click()
    await page.getByText('version 3').waitFor()
    expect(await stored(url)).toEqual(['port=82@3'])
  })
})

test('an import in parts writes each key once although the leader changes', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const { url, changeLeader } = await followerOf(cluster)
  await using visitor = await visit(browser, `${url}/#/keys`)
  const { page } = visitor
  const json = { max_operations: '128', max_bytes: '1000000' }
  await page.route('**/keys/import-limits', (route) => route.fulfill({ json }))
  let parts = 0
  await page.route('**/kv/txn', async (route) => {
    const isPart = route.request().postData()?.includes('request_put')
    if (isPart && ++parts === 2) await changeLeader()
    await route.continue()
  })
  const names = Array.from({ length: 300 }, (_, at) => `key${100 + at}`)
  const buffer = bytes(JSON.stringify(Object.fromEntries(names.map((name) => [name, 'new']))))
  await button(page, 'Import…').click()
  await page.getByLabel('Folder or prefix').fill('app/')
  await page.getByLabel('File (').setInputFiles({ name: 'a.json', mimeType: 'text/plain', buffer })
  await button(page, 'Apply 300 changes').click()
  await page.getByText('Imported 300 changes.').waitFor()
  expect(cluster.members).toHaveLength(2)
  expect(await stored(url)).toEqual(names.map((name) => `${name}=new@1`))
})

test('a rollback that one leader previewed is applied and undone by the next', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const { url, changeLeader } = await followerOf(cluster)
  const { header } = await put(url, 'app/port', '80')
  await put(url, 'app/port', '81')
  await put(url, 'app/extra', 'x')
  await using visitor = await visit(browser, `${url}/#/keys`)
  const { page } = visitor
  await page.route('**/history/rollback', (route) => changeLeader().then(() => route.continue()), {
    times: 1,
  })
  await button(page, 'Roll back…').click()
  await page.getByLabel('Folder or prefix').fill('app/')
  await page.getByLabel('Time or revision').fill(header.revision)
  await button(page, 'Roll back 1 key and delete 1').click()
  await page.getByText(`Rolled back 2 keys to revision ${header.revision}.`).waitFor()
  await button(page, 'Undo').click()
  await page.getByText('Rollback undone.').waitFor()
  expect(cluster.members).toHaveLength(2)
  expect(await stored(url)).toEqual(['extra=x@1', 'port=81@4'])
})

/** Forwards requests to `target`. While it is cut, their responses are lost without any error. */
async function unreliableLink(target: string) {
  const proxy = createServer((incoming, outgoing) => {
    const { method, url: path, headers } = incoming
    const forwarded = request(target, { method, path, headers, agent: false }, (response) => {
      if (link.isCut) response.resume()
      else response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers))
    })
    incoming.pipe(forwarded).on('error', () => outgoing.destroy())
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const link = {
    url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    isCut: false,
    [Symbol.dispose]: () => proxy.close().closeAllConnections(),
  }
  return link
}

test('on a cut network, a save has an unknown outcome, and the draft survives', async () => {
  await using served = await serveKeys({ 'app/port': '80' })
  using link = await unreliableLink(served.url)
  await using visitor = await visitWithClock(browser, `${link.url}/#/keys/app%2Fport`)
  const { page } = visitor
  const value = page.getByRole('textbox', { name: 'Value of app/port' })
  // The first save also loads the code that checks the syntax.
  await value.fill('81')
  await button(page, 'Save').click()
  await page.getByText('version 2').waitFor()
  await value.fill('82')
  link.isCut = true
  await button(page, 'Save').click()
  await expect.poll(() => stored(served.url)).toEqual(['port=82@3'])
  await passTimeUntil(page.getByRole('alert').getByText('Connection problem'))
  await passTimeUntil(page.getByText(/Save failed: .*the outcome is unknown/))
  expect(await value.innerText()).toBe('82')
  link.isCut = false
  await passTimeUntil(page.getByText('Saved 1 key in revision 4.'))
  await passTimeUntil(page.getByText('version 3'))
  await passTimeUntil(page.locator('body', { hasNotText: 'Connection problem' }))
  expect(await button(page, 'Save').count()).toBe(0)
  expect(await stored(served.url)).toEqual(['port=82@3'])
})
