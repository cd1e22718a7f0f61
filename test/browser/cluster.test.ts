import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { anonymous } from '../../src/base/caller.js'
import { metastoreVersion } from '../../src/base/version.js'
import { MetastoreCluster } from '../../src/embed/testing/metastore-cluster.js'
import { AlarmAction, AlarmType } from '../../src/wire/index.js'
import { daysFromNow, selfSigned, writeIdentity } from '../support/certificates.js'
import { bytes } from '../support/requests.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { grant, turnOnAuth } from '../support/users.js'
import { launchBrowser, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

test('the overview shows cluster health', async () => {
  await using folder = await temporaryFolder('browser')
  const identity = await selfSigned({ notAfter: daysFromNow(30.5) })
  const { cert, key } = writeIdentity(folder.path, 'north', identity)
  const urls = 'http://127.0.0.1:0,https://127.0.0.1:0'
  const tls = ['--listen-client-urls', urls, '--cert-file', cert, '--key-file', key]
  await using served = await serveKeys({ a: '1', b: '2' }, '--name', 'north', ...tls)
  await using visitor = await visit(browser, served.url)
  const { page } = visitor
  await page.getByRole('heading', { name: 'Healthy' }).waitFor()
  await page.getByText('leader: north · term').waitFor()
  await page.getByText(`metastore ${metastoreVersion}`).waitFor()
  await page.getByText('certificate for clients expires in 30 days').waitFor()
  await page.getByRole('definition').getByText('2', { exact: true }).waitFor()
  const writes = page.getByRole('figure', { name: 'Writes per second' })
  await writes.getByText('0', { exact: true }).waitFor()
  let isWriting = true
  const write = async () => {
    while (isWriting) await served.member.store.put({ key: Buffer.from('a') })
  }
  const writing = write()
  await writes.getByText(/^[1-9]/).waitFor()
  isWriting = false
  await writing
})

test('the overview plots latencies, size, leases and slow watchers', async () => {
  await using served = await serveKeys({}, '--metrics', 'extensive')
  const { store } = served.member
  await using visitor = await visitWithClock(browser, served.url)
  const plot = (name: string) => visitor.page.getByRole('figure', { name })
  await plot('Leases').getByText('0', { exact: true }).waitFor()
  await store.leaseGrant({ ttl: 600 })
  const stream = store.watch({ send: () => false })
  for (const key of ['large', 'calm']) stream.create({ key: bytes(key) })
  for (const fill of 'abc')
    await store.put({ key: bytes('large'), value: Buffer.alloc(2 ** 20, fill) })
  await passTimeUntil(plot('Leases').getByRole('img', { name: 'peak of 1 in' }))
  await passTimeUntil(plot('DB size').getByText(/^3.* MiB$/))
  await passTimeUntil(plot('Watchers').getByText('1 slow'))
  await plot('Watchers').getByText('2', { exact: true }).waitFor()
  for (const name of ['Request latency', 'Apply latency']) {
    await passTimeUntil(plot(name).getByText(/[1-9].* [mµ]s$/))
  }
  stream.close()
})

test('the overview shows an alarm while it is active', async () => {
  await using served = await serveKeys({}, '--name', 'north')
  const { store } = served.member
  const alarm = { alarm: AlarmType.NOSPACE, memberId: store.header().memberId }
  await store.alarm({ ...alarm, action: AlarmAction.ACTIVATE })
  await using visitor = await visitWithClock(browser, served.url)
  const { page } = visitor
  await page.getByRole('heading', { name: 'Needs attention' }).waitFor()
  await page.getByRole('alert').getByText('The storage quota is exceeded').waitFor()
  await page.getByRole('alert').getByText('alarm NOSPACE is active on member north').waitFor()
  await store.alarm({ ...alarm, action: AlarmAction.DEACTIVATE })
  await passTimeUntil(page.getByRole('heading', { name: 'Healthy' }))
})

test('the overview shows a remedy line by line', async () => {
  await using served = await serveKeys({})
  await using visitor = await visit(browser, 'about:blank')
  const { page } = visitor
  const remedy = 'To recover:\n1. Stop it.\n2. Run: `metastore recover`\n3. Start it.'
  const findings = [{ id: 'lost', severity: 'critical', title: 'Lost', detail: 'a', remedy }]
  await page.route('**/cluster/status', (route) =>
    route.fulfill({ json: { members: [], problems: { findings } } }),
  )
  await page.goto(served.url)
  expect(await page.getByText('To recover:').innerText()).toBe(remedy.replaceAll('`', ''))
})

test('the overview says what to do when history has filled the memory', async () => {
  await using served = await serveKeys(
    {},
    '--name',
    'north',
    '--memory-limit-bytes',
    '80000',
    '--early-compaction=off',
  )
  const put = { key: Buffer.from('k'), value: Buffer.alloc(100) }
  await Promise.allSettled(Array.from({ length: 300 }, () => served.member.store.put(put)))
  await using visitor = await visitWithClock(browser, served.url)
  const alerts = visitor.page.getByRole('alert')
  await passTimeUntil(alerts.getByText('Memory is full, and new data is rejected'))
  await passTimeUntil(alerts.getByText('Set or shorten --auto-compaction-retention'))
})

test('the overview names an unreachable member and counts its partitions', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const { name, endpoints } = await cluster.leader()
  await fetch(`http://${endpoints[0]}/v3/metastore/topics/create`, {
    method: 'POST',
    body: JSON.stringify({ name: 'orders', partitions: 3, replication_factor: 1 }),
  })
  await using visitor = await visit(browser, `http://${endpoints[0]}`)
  await visitor.page.getByText(`3 members · leader: ${name}`).waitFor()
  const lost = cluster.members.find((member) => member.name !== name)?.name ?? ''
  await cluster.kill(lost)
  await visitor.page.getByRole('alert').getByText(`${lost} is unreachable`).waitFor()
  await visitor.page.getByRole('alert').getByText('1 partition is offline').waitFor()
  await visitor.page.getByRole('heading', { name: 'Needs attention' }).waitFor()
})

test('the overview shows how far continuous backup is behind', async () => {
  await using served = await serveKeys({})
  await using visitor = await visit(browser, served.url)
  const { page } = visitor
  await page.route('**/cluster/status', async (route) => {
    const { members } = await (await route.fetch()).json()
    const archive = { failing: true, archived_revision: '7', lag_ms: '90000', gaps: '1' }
    await route.fulfill({ json: { members: [{ ...members[0], archive }] } })
  })
  await page.reload()
  expect(await page.getByText('Continuous backup:').innerText()).toContain(
    '1 min 30 s behind · revision 7 · no writer · failing on default · 1 gap',
  )
})

test.each([
  [{ encrypted: true }, ['Backups are encrypted']],
  [{ encrypted: false }, ['Backups are not encrypted']],
  [{}, []],
])('the overview describes the backups %j as %j', async (backups, texts) => {
  await using served = await serveKeys({})
  await using visitor = await visit(browser, served.url)
  const { page } = visitor
  await page.route('**/cluster/status', async (route) => {
    const { members } = await (await route.fetch()).json()
    await route.fulfill({ json: { members: [{ ...members[0], backups, archive: {} }] } })
  })
  await page.reload()
  await page.getByText('Continuous backup:').waitFor()
  expect(await page.getByText('Backups are').allInnerTexts()).toEqual(texts)
})

test('the overview is not healthy while it cannot get the problems', async () => {
  await using served = await serveKeys({})
  await using visitor = await visit(browser, served.url)
  await visitor.page.route('**/cluster/status', (route) => route.abort())
  await visitor.page.reload()
  await visitor.page.getByRole('heading', { name: 'Health unknown' }).waitFor()
})

test('a draft survives a server restart', async () => {
  await using folder = await temporaryFolder('browser')
  const before = await serveKeys({ key: 'old' }, '--data-dir', folder.path)
  await using visitor = await visit(browser, `${before.url}/#/keys/key`)
  const { page } = visitor
  const value = page.getByRole('textbox', { name: 'Value of key' })
  await value.fill('typed meanwhile')
  await before[Symbol.asyncDispose]()
  const alert = page.getByRole('alert').getByText('Connection problem')
  await alert.waitFor()
  const flags = ['--data-dir', folder.path, '--listen-client-urls', before.url]
  await using after = await serveKeys({}, ...flags)
  await alert.waitFor({ state: 'detached' })
  expect(await value.innerText()).toBe('typed meanwhile')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('status').getByText('Saved.').waitFor()
  const { kvs } = await after.member.store.range({ key: Buffer.from('key') })
  expect(String(kvs[0]?.value)).toBe('typed meanwhile')
})

test('a logged-in user sees only readable keys', async () => {
  await using served = await serveKeys({ 'a/1': 'for Ann', 'b/1': 'for others' })
  await turnOnAuth(served.member.store)
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('wrong')
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByRole('alert').getByText('invalid username or password').waitFor()
  await page.getByLabel('Password').fill('hers')
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByText('You have read access to:').waitFor()
  await page.getByRole('button', { name: 'a…' }).click()
  await page.getByRole('treeitem', { name: 'a/ 1' }).click()
  await page.getByRole('treeitem', { name: '1', exact: true }).click()
  await page.getByRole('textbox', { name: 'Value of a/1' }).getByText('for Ann').waitFor()
  await page.reload()
  await page.getByRole('textbox', { name: 'Value of a/1' }).waitFor()
  await page.getByRole('link', { name: 'Changes' }).click()
  await page.getByRole('link', { name: 'Created a/1' }).waitFor()
  expect(await page.getByText('b/1').count()).toBe(0)
  await page.goBack()
  await page.getByRole('button', { name: 'Log out' }).click()
  await page.getByRole('heading', { name: 'Log in' }).waitFor()
  expect(await page.getByText('for Ann').isVisible()).toBe(false)
})

test('leases show their remaining TTL and their values', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  await store.leaseGrant({ id: 0x77n, ttl: 300 })
  const key = Buffer.from('leaders/jobs/77')
  await store.put({ key, value: Buffer.from('worker-7'), lease: 0x77n })
  await using visitor = await visit(browser, `${served.url}/#/leases`)
  const { page } = visitor
  await page.getByText('leaders/jobs', { exact: true }).waitFor()
  await page.getByRole('link', { name: 'worker-7' }).waitFor()
  const meter = page.getByRole('meter')
  const first = Number(await meter.getAttribute('value'))
  expect(first).toBeGreaterThan(200)
  await expect.poll(async () => Number(await meter.getAttribute('value'))).toBeLessThan(first)
  await page.getByRole('button', { name: 'Revoke' }).dblclick()
  expect((await store.leaseLeases()).leases).toHaveLength(1)
  await page.getByRole('button', { name: 'Revoke lease' }).click()
  await page.getByText('No leases.').waitFor()
  expect((await store.range({ key })).kvs).toEqual([])
})

test('a lock lists its holder and waiters in order despite many leases', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  await Promise.all(Array.from({ length: 120 }, () => store.leaseGrant({ ttl: 300 })))
  for (const lease of [0xcn, 0xan, 0xbn]) {
    await store.leaseGrant({ id: lease, ttl: 600 })
    await store.put({ key: bytes(`printer/${lease.toString(16)}`), lease })
  }
  await using visitor = await visitWithClock(browser, `${served.url}/#/leases`)
  const { page } = visitor
  await page.getByText('1–50 of 123').waitFor()
  const places = page.getByRole('list', { name: 'Queue for printer' }).getByRole('listitem')
  expect(await places.allTextContents()).toEqual([
    'holder lease c',
    'waiting lease a',
    'waiting lease b',
  ])
  await store.leaseRevoke({ id: 0xcn })
  await passTimeUntil(places.filter({ hasText: 'holder lease a' }))
})

test('a user sees only leases and elections on readable keys', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  for (const id of [1n, 2n]) await store.leaseGrant({ id, ttl: 600 })
  const leases = { 'a/1': 1n, 'half/1': 1n, 'secret/1': 1n, 'secret/2': 2n }
  for (const [key, lease] of Object.entries(leases)) {
    await store.put({ key: bytes(key), value: bytes('worker'), lease })
  }
  await turnOnAuth(store)
  await grant(store, 'a', 'half/1')
  await using visitor = await visit(browser, `${served.url}/#/leases`)
  const { page } = visitor
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('hers')
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByRole('link', { name: 'half/1' }).waitFor()
  const queues = page.getByRole('list', { name: 'Keys of' })
  expect(await queues.allTextContents()).toEqual(['worker'])
  expect(await page.getByRole('meter').count()).toBe(1)
  expect(await page.getByText('secret').count()).toBe(0)
})

test('leases show their user and its limit, and deleting the user revokes them', async () => {
  await using served = await serveKeys({}, '--quota-backend-bytes', '64000')
  const { store } = served.member
  await turnOnAuth(store)
  for (const user of ['ann', 'root']) {
    await store.leaseGrant({ ttl: 600 }, { caller: { ...anonymous, user } })
  }
  await using visitor = await visit(browser, `${served.url}/#/leases`)
  const { page } = visitor
  const click = (name: string) => page.getByRole('button', { name }).last().click()
  await page.getByLabel('User').fill('root')
  await page.getByLabel('Password').fill('secret')
  await click('Log in')
  await page.getByText('by ann').waitFor()
  await page.getByRole('row', { name: 'ann' }).getByText('1 of 100').waitFor()
  await page.getByRole('link', { name: 'Users' }).click()
  await click('Edit user ann')
  await click('Delete user')
  await page.getByRole('alert').getByText('revokes its 1 lease').waitFor()
  await click('Delete user')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  const { leases } = await store.leased({ limit: 9, withoutBrokers: true })
  expect(leases.map(({ user }) => user)).toEqual(['root'])
})

test('remote access is read-only until editing is enabled', async () => {
  await using served = await serveKeys({ a: '1' }, '--host-whitelist', 'db.example')
  const url = served.url.replace('127.0.0.1', 'db.example')
  await using visitor = await visit(browser, `${url}/#/keys/a`)
  const { page } = visitor
  const value = page.getByRole('textbox', { name: 'Value of a' })
  await value.waitFor()
  expect(await page.getByRole('button', { name: /New key|Delete/ }).count()).toBe(0)
  await value.press('x')
  expect(await value.innerText()).toBe('1')
  await page.getByRole('button', { name: 'Read-only' }).click()
  await page.getByRole('button', { name: 'Delete' }).waitFor()
  await page.getByRole('button', { name: 'New key' }).waitFor()
})

test('the phone layout shows one pane without overflow', async () => {
  await using served = await serveKeys({ 'config/port': '8080', 'config/long': 'x'.repeat(2000) })
  const phone = { viewport: { width: 360, height: 640 }, hasTouch: true, isMobile: true }
  await using visitor = await visit(browser, `${served.url}/#/keys`, phone)
  const { page } = visitor
  await page.getByRole('treeitem', { name: 'config/ 2' }).tap()
  await page.getByRole('link', { name: 'long' }).tap()
  await page.getByRole('textbox', { name: 'Value of config/long' }).waitFor()
  expect(await page.getByRole('tree').isVisible()).toBe(false)
  await page.getByRole('link', { name: 'Back to all keys' }).tap()
  await page.getByRole('treeitem', { name: 'port' }).waitFor()
  for (const name of ['Overview', 'Keys', 'Changes', 'Leases', 'Topics', 'Top', 'Users']) {
    await page.getByRole('link', { name, exact: true }).tap()
    const widths = await page.evaluate('[document.documentElement.scrollWidth, innerWidth]')
    expect([name, widths]).toEqual([name, [360, 360]])
  }
  await page.setViewportSize({ width: 740, height: 800 })
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(740)
})

test('users and roles created in the web UI can log in', async () => {
  await using served = await serveKeys({ 'a/1': 'for Ann' })
  await using visitor = await visit(browser, `${served.url}/#/users`)
  const { page } = visitor
  const dialog = page.getByRole('dialog')
  const hear = (text: string) => dialog.getByRole('status').getByText(text).waitFor()
  const confirm = (name: string) => dialog.getByRole('button', { name }).click()
  const done = () => dialog.getByRole('button', { name: 'Done' }).click()
  await page.getByRole('button', { name: 'New role' }).click()
  await dialog.getByLabel('Name').fill('readers')
  await dialog.getByRole('button', { name: 'Create' }).click()
  await dialog.getByLabel('Permission type').selectOption('read')
  await dialog.getByLabel('Key', { exact: true }).fill('a/')
  await dialog.getByRole('button', { name: 'Add' }).click()
  await dialog.getByRole('button', { name: 'Remove a/…' }).waitFor()
  await dialog.locator('input:invalid').press('Enter')
  await dialog.getByLabel('Match type').selectOption('all keys')
  await dialog.getByRole('button', { name: 'Add' }).click()
  await confirm('Grant all keys')
  await dialog.getByRole('button', { name: 'Remove all keys' }).click()
  await confirm('Remove permission')
  await hear('Access remains: its users keep read access to a/… through role readers.')
  await done()
  for (const [name, role] of [
    ['ann', 'readers'],
    ['root', 'root'],
  ] as const) {
    await page.getByRole('button', { name: 'New user' }).click()
    await dialog.getByLabel('Name').fill(name)
    await dialog.getByLabel('Password').fill('first')
    await dialog.getByRole('button', { name: 'Create' }).click()
    await dialog.getByRole('checkbox', { name: role }).check()
    if (role === 'root') await confirm('Grant root')
    await hear(`Granted role ${role} to ${name}.`)
    await done()
  }
  await page.getByRole('button', { name: 'New user' }).click()
  await dialog.getByLabel('Name').fill('ann')
  await dialog.getByLabel('Password').fill('other')
  await dialog.getByRole('button', { name: 'Create' }).click()
  await hear('Failed: a user with this name already exists.')
  await page.keyboard.press('Escape')
  await page.getByRole('button', { name: 'Edit user ann' }).click()
  await dialog.getByLabel('New password').fill('second')
  await dialog.getByRole('button', { name: 'Change' }).click()
  await confirm('Change password')
  await hear('Password changed.')
  await done()
  await page.getByRole('button', { name: 'Enable authentication' }).click()
  await confirm('Enable authentication')
  await page.getByLabel('User', { exact: true }).fill('ann')
  await page.getByLabel('Password').fill('second')
  await page.getByRole('button', { name: 'Log in' }).click()
  await page.getByRole('definition').getByText('a/…').waitFor()
  expect(await page.getByRole('button', { name: 'New user' }).count()).toBe(0)
})

test("reusing a deleted user's name needs a confirmation where certificates log in", async () => {
  await using folder = await temporaryFolder('browser')
  const { cert, key } = writeIdentity(folder.path, 'north', await selfSigned({}))
  const urls = 'http://127.0.0.1:0,https://127.0.0.1:0'
  const tls = ['--cert-file', cert, '--key-file', key, '--trusted-ca-file', cert]
  await using served = await serveKeys({}, '--listen-client-urls', urls, ...tls)
  await using visitor = await visit(browser, `${served.url}/#/users`)
  const { page } = visitor
  const click = (name: string) => page.getByRole('button', { name }).last().click()
  const warning = page.getByRole('alert').getByText('a new name')
  const create = async () => {
    await click('New user')
    await page.getByLabel('Name').fill('ann')
    await page.getByLabel('Password').fill('first')
    await click('Create')
  }
  await create()
  await click('Delete user')
  await page.getByRole('alert').getByText('lose all access').waitFor()
  await click('Delete user')
  await page.getByText('No users.').waitFor()
  await create()
  await warning.waitFor()
  await click('Cancel')
  await warning.waitFor({ state: 'detached' })
  expect((await served.member.store.auth.users()).users).toEqual([])
  await click('Create')
  await click('Reuse name')
  await page.getByRole('heading', { name: 'User ann' }).waitFor()
})

test('a topic shows partition leaders, record counts and lag', async () => {
  await using served = await serveKeys({}, '--name', 'north')
  const call = (path: string, request: object) =>
    fetch(`${served.url}/v3/metastore/topics/${path}`, {
      method: 'POST',
      body: JSON.stringify(request),
    })
  await call('create', { name: 'orders', partitions: 2, replication_factor: 1 })
  await call('append', { topic: 'orders', partition: 1, records: [btoa('first'), btoa('second')] })
  await using visitor = await visit(browser, `${served.url}/#/topics`)
  const { page } = visitor
  await page.getByText('single copy').waitFor()
  await page.getByText('2 partitions, 1 replica each').click()
  await page.getByRole('row', { name: '0 north north 0' }).waitFor()
  await page.getByRole('row', { name: '1 north north 2' }).waitFor()
  await page.route('**/partitions/quorum', async (route) => {
    const body = await (await route.fetch()).json()
    const [leader] = body.replicas
    leader.followers = [{ broker_id: leader.broker_id, lag: '1234' }]
    await route.fulfill({ json: body })
  })
  await page.getByText('north (1,234 entries behind)').waitFor()
})

test('top ranks prefixes and clients for root, as text', async () => {
  const markup = '<img src=x onerror=alert(1)>'
  await using served = await serveKeys({
    '/registry/pods/a': 'x'.repeat(5000),
    [`/registry/${markup}/1`]: '',
    [`/registry/${markup}/2`]: '',
  })
  const { store } = served.member
  await turnOnAuth(store)
  await using visitor = await visitWithClock(browser, `${served.url}/#/top`)
  const { page } = visitor
  const logIn = async (name: string, password: string) => {
    await page.getByLabel('User').fill(name)
    await page.getByLabel('Password').fill(password)
    await page.getByRole('button', { name: 'Log in' }).click()
  }
  await logIn('ann', 'hers')
  await page.getByText('Log in as a user with the root role to see prefixes.').waitFor()
  await page.getByRole('button', { name: 'Log out' }).click()
  await logIn('root', 'secret')
  const prefixes = page.getByRole('region', { name: 'Prefixes' })
  const links = () => prefixes.getByRole('link').allTextContents()
  await expect.poll(links).toEqual(['/registry/pods/', `/registry/${markup}/`])
  await prefixes.getByRole('button', { name: 'Keys' }).press('Enter')
  await expect.poll(links).toEqual([`/registry/${markup}/`, '/registry/pods/'])

  // The focused link keeps the focus when a refresh moves its row.
  await prefixes.getByRole('link', { name: '/registry/pods/' }).focus()
  for (const name of 'bcd') await store.put({ key: bytes(`/registry/pods/${name}`) })
  await passTimeUntil(prefixes.getByRole('row').nth(1).getByText('/registry/pods/'))
  await passTimeUntil(
    page.getByRole('region', { name: 'Clients' }).getByText('root', { exact: true }),
  )
  await page.keyboard.press('Enter')
  await prefixes.getByRole('link', { name: '/registry/pods/a' }).waitFor()
  const ancestors = page.getByRole('navigation', { name: 'Prefix' }).getByRole('link')
  expect(await ancestors.allTextContents()).toEqual(['All keys', '/registry/', 'pods/'])
})

test('a revocation in the web UI names the access that remains', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  await turnOnAuth(store)
  for (const [role, key] of [
    ['team', 'a1'],
    ['spare', 'a2'],
    ['next', 'b'],
  ]) {
    await store.auth.change({ roleAdd: { name: role } })
    await grant(store, role, key)
    await store.auth.change({ userGrantRole: { user: 'ann', role } })
  }
  await using visitor = await visit(browser, `${served.url}/#/users`)
  const { page } = visitor
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click()
  const question = page.getByRole('dialog', { name: /\?$/ })
  const hear = (text: string) => page.getByRole('status').getByText(text).waitFor()
  const remains = 'Access remains: ann keeps read/write access to a… through role a.'
  await page.getByLabel('User', { exact: true }).fill('root')
  await page.getByLabel('Password').fill('secret')
  await page.keyboard.press('Enter')
  await press('Edit user ann')
  for (const [name, outcome] of [
    ['team', remains],
    ['next', 'Revoked role next from ann.'],
  ]) {
    await page.getByRole('checkbox', { name }).click()
    await press('Revoke role')
    await hear(outcome)
  }
  await press('Done')
  await press('Edit role spare')
  await press('Delete role')
  expect(await question.textContent()).toContain(remains)
  await page.keyboard.press('Escape')
  await press('Remove a2')
  await press('Remove permission')
  await hear(remains)
  await press('Done')
  await press('Edit role a')
  await press('Remove a…')
  await press('Remove permission')
  await hear('Removed a….')
})
