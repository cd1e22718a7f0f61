import { X509Certificate } from 'node:crypto'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { connectFrom } from '../../src/client/connect-from.js'
import { createMetastore } from '../support/embedded-server.js'
import { type Instance, installShop, members, type Shop } from './shop-example.js'

let shop: Shop

beforeAll(async () => {
  shop = await installShop()
})
afterAll(() => shop.remove())

const at = (path: string) => join(shop.project.path, path)
const eventually = (read: () => unknown) => expect.poll(read, { timeout: 40_000 })

async function succeeds(running: ReturnType<Shop['run']>): Promise<string> {
  const { code, output } = await running
  expect(code, output).toBe(0)
  return output
}

describe.concurrent('on a developer machine', () => {
  test('its types check', () => shop.project.run('npm', 'run', 'typecheck'))

  test('its tests pass', async ({ expect }) => {
    expect(await shop.project.run('npm', 'test')).toMatch(/Test Files +2 passed \(2\)/)
  })
})

test.each([
  ['the tarball', 'true'],
  ['node_modules', 'cd node_modules/metastore-server/examples/shop; mv .npmignore .gitignore'],
])('git ignores the cache in a copy from %s', async (_, prepare) => {
  await succeeds(shop.run(`${prepare}; git init -q; git check-ignore settings.cache`))
})

test('one command runs it, and Ctrl-C stops it', async () => {
  const dev = await shop.startService('exec npm run dev')
  onTestFinished(async () => void (await dev.kill()))
  expect(await dev.get('/quote')).toMatchObject({ cents: 8000, currency: 'EUR' })
  const settings = readFileSync(at('settings.yaml'), 'utf8')
  onTestFinished(() => writeFileSync(at('settings.yaml'), settings))
  writeFileSync(at('settings.yaml'), settings.replace(/^staging:\n.*/m, 'staging:'))
  await succeeds(shop.run(/again: (.*)/.exec(dev.output)[1]))
  expect(await dev.get('/quote'), 'with an empty layer').toMatchObject({ cents: 10_000 })
  // A terminal signals the whole process group.
  process.kill(-dev.pid, 'SIGINT')
  await dev.ended
  expect(dev.output).toContain('stopped leading')
})

test('a value that throws in a timer halts its trial', async () => {
  cpSync(at('src'), at('buggy'), { recursive: true })
  onTestFinished(() => rmSync(at('buggy'), { recursive: true }))
  const bug = 'if (settings.value.discountPercent === 13) throw new Error("unlucky")'
  const source = readFileSync(at('src/background.ts'), 'utf8')
  writeFileSync(
    at('buggy/background.ts'),
    source.replace(/await setTimeout\(settings.*/, `$&\n${bug}`),
  )
  await using server = await createMetastore()
  const { client } = server
  const defaults = { currency: 'EUR', discountPercent: 0, invoiceIntervalSeconds: 1, locale: 'en' }
  for (const [name, value] of Object.entries(defaults))
    await client.put(`shop/settings/defaults/${name}`, String(value))
  await client.put('shop/secrets/production/signingKey', 'the-key-for-production')
  const env = `export ETCDCTL_ENDPOINTS=${server.endpoints[0]} SHOP_ENV=production BAKE_TIME_MS=60000`
  const start = () => shop.startService(`${env}; exec node --import tsx buggy/main.ts`)

  for (const isFirst of [true, false]) {
    await using crashing = await start()
    if (isFirst) await client.put('shop/settings/defaults/discountPercent', '13')
    expect((await crashing.ended).code).toBe(1)
    expect(crashing.output).toContain('unlucky')
    // Spares the time that the report takes to expire. That of a clean stop would stay.
    for (const { key, value } of await client.list('shop/instances/'))
      if (!key.includes('.rollout/') && !JSON.parse(value).exited) await client.delete(key)
  }

  await using instance = await start()
  expect(await instance.get('/quote')).toMatchObject({ cents: 10_000 })
  const wait = await shop.run(`${env}; metastore instances shop/instances/ --wait`)
  expect(wait).toMatchObject({ code: 1, output: expect.stringContaining('two processes') })
})

// Each step continues from the one before.
describe('in production', () => {
  const discountKey = 'shop/settings/production/discountPercent'
  const started: Instance[] = []
  const instances = () => started.filter(({ running }) => running)
  const leaders = () => instances().filter((each) => each.terms().at(-1)?.to === Infinity)
  const allTerms = () => started.flatMap((each) => each.terms()).sort((a, b) => a.from - b.from)
  const prices = () =>
    Promise.all(instances().map(async (each) => (await each.get('/quote')).cents))
  const isReport = ({ key }) => !key.includes('/.rollout/')
  const connectAs = (user: string) => connectFrom(at(`cluster/${user}`))

  async function startInstance() {
    const instance = await shop.startInstance()
    started.push(instance)
    return instance
  }

  async function stopInstance(instance: Instance) {
    expect(await instance.stop(), instance.output).toEqual({ code: 0, signal: null })
  }

  function edit(name: string, value: number) {
    const last = new RegExp(`(.*${name}: )\\d+`, 's')
    const text = readFileSync(at('settings.yaml'), 'utf8')
    writeFileSync(at('settings.yaml'), text.replace(last, `$1${value}`))
  }

  /** Once the deploy returns, every instance has the new price. */
  async function deployDiscount(percent: number) {
    edit('discountPercent', percent)
    await succeeds(shop.run(shop.readme.deploy))
    expect(await prices()).toEqual(instances().map(() => 100 * (100 - percent)))
  }

  /** Waits until exactly the running instances are registered, report and campaign. */
  async function expectSettled() {
    await using client = connectAs('admin')
    const values = async (prefix: string) => (await client.list(prefix)).map(({ value }) => value)
    const urls = instances().map(({ url }) => url)
    await eventually(async () => ({
      addresses: (await values('shop/state/production/addresses/')).sort(),
      candidates: (await values('shop/locks/')).sort(),
      reports: (await client.list('shop/instances/')).filter(isReport).length,
      leaders: leaders().length,
    })).toEqual({ addresses: urls.sort(), candidates: urls, reports: urls.length, leaders: 1 })
  }

  async function expectJobRuns() {
    await using client = connectAs('admin')
    const since = Date.now()
    const lastRun = () => client.json().get('shop/state/production/last-invoice-run')
    await eventually(async () => Date.parse((await lastRun()).at)).toBeGreaterThan(since)
  }

  afterEach(() => {
    const terms = allTerms()
    const overlapping = terms.filter(({ from }, index) => from < terms[index - 1]?.to)
    expect(overlapping, 'at most one instance leads at any time').toEqual([])
  })

  test('the first deploy, and two instances', async () => {
    await succeeds(shop.init())
    await shop.startMembers(...members)
    // A process has a deadline, which is meant for one command.
    const [login, ...commands] = shop.readme.setUp.trim().split('\n')
    for (const command of commands) await succeeds(shop.run(`${login}\n${command}`))
    edit('invoiceIntervalSeconds', 1)
    await succeeds(shop.run(shop.readme.firstDeploy))
    await Promise.all([startInstance(), startInstance()])
    await expectSettled()
    expect(await prices()).toEqual([9500, 9500])
  })

  test('each user has only the permissions that it needs', async () => {
    await using service = connectAs('shop-production')
    await using deployer = connectAs('shop-deploy')
    const requests = [
      () => service.put(discountKey, '1'),
      () => service.put('shop/secrets/production/signingKey', 'x'),
      () => service.list('shop/secrets/staging/'),
      () => service.put('shop/locks/staging/x', 'x'),
      () => deployer.list('shop/secrets/production/'),
      () => deployer.deletePrefix('shop/locks/production/'),
      () => deployer.deletePrefix('shop/instances/production/'),
    ]
    for (const request of requests) {
      await expect(request(), `${request}`).rejects.toMatchObject({ code: 'permission-denied' })
    }
  })

  test('an unchanged deploy changes nothing', async () => {
    expect(await succeeds(shop.run(shop.readme.deploy))).toContain('6 unchanged')
    expect(allTerms()).toEqual([{ from: expect.any(Number), to: Infinity }])
  })

  test('a good change has arrived when the deploy returns', () => deployDiscount(10))

  test('a change that fails its trial reaches one instance, and the deploy undoes it', async () => {
    const settings = readFileSync(at('settings.yaml'), 'utf8')
    onTestFinished(() => writeFileSync(at('settings.yaml'), settings))
    writeFileSync(at('settings.yaml'), settings.replace('en-IE', 'en_IE'))
    const { code, output } = await shop.run(shop.readme.deploy)
    expect(code, output).toBe(1)
    expect(output).toContain('a change listener failed')
    await using client = connectAs('admin')
    expect(await client.get('shop/settings/defaults/locale'), output).toBe('en-IE')
    expect(instances().filter((each) => each.output.includes('RangeError'))).toHaveLength(1)
    for (const each of instances()) expect((await each.get('/quote')).price).toBe('€90.00')
  })

  test('a bad file is not imported', async () => {
    edit('discountPercent', 99)
    const { code, output } = await shop.run(shop.readme.deploy)
    expect(code).not.toBe(0)
    expect(output).toContain('discountPercent')
    await using client = connectAs('admin')
    expect(await client.get(discountKey)).toBe('10')
  })

  test('the server rejects a bad edit by hand', async () => {
    await using deployer = connectAs('shop-deploy')
    await expect(deployer.put(discountKey, '99')).rejects.toMatchObject({
      code: 'schema-violation',
    })
  })

  test('without the schema, a bad change is reported, and the printed command undoes it', async () => {
    await succeeds(shop.as('admin', 'metastore schema remove shop/settings/'))
    const wait = 'metastore instances shop/instances/ --wait --timeout 20s'
    const { code, output } = await shop.as(
      'shop-deploy',
      `metastore put ${discountKey} 99\n${wait}`,
    )
    expect(code, output).toBe(1)
    expect(output).toContain(discountKey)
    expect(await prices()).toEqual([9000, 9000])

    const [, undo] = /^To undo: (metastore undo \d+)$/m.exec(output)
    // On a terminal, it asks for confirmation instead.
    await succeeds(shop.as('shop-deploy', `${undo} --yes\n${wait}`))
    expect(await prices()).toEqual([9000, 9000])
    await succeeds(shop.as('admin', 'metastore schema set shop/settings/ settings.schema.json'))
    await expectJobRuns()
  })

  test('a deploy keeps that undo, and adopts it once the file matches', async () => {
    edit('discountPercent', 12)
    const { code, output } = await shop.run(shop.readme.deploy)
    expect([code, output]).toEqual([1, expect.stringContaining(`${discountKey} was edited`)])
    await deployDiscount(10)
  })

  test('in a rolling restart of the instances, each leader hands over within a second', async () => {
    for (let restarts = 0; restarts < 2; restarts++) {
      const [leader] = leaders()
      const stoppedAt = Date.now()
      await stopInstance(leader)
      await eventually(leaders).toHaveLength(1)
      expect(allTerms().at(-1).from - stoppedAt).toBeLessThan(1000)
      await startInstance()
      await expectSettled()
    }
  })

  test('a rolling restart of the members keeps the instances working', async () => {
    for (const name of members) {
      await shop.stopMembers(name)
      await shop.startMembers(name)
    }
    await deployDiscount(15)
    await expectSettled()
    await expectJobRuns()
  })

  test('an instance starts during an outage, and joins in afterwards', async () => {
    await stopInstance(instances().find((each) => !leaders().includes(each)))
    await shop.stopMembers(...members)
    const instance = await startInstance()
    expect(await instance.get('/health')).toMatchObject({ inSync: false })
    expect(await prices()).toEqual([8500, 8500])

    await shop.startMembers(...members)
    await expectSettled()
    await deployDiscount(20)
  })

  test('the certificates are renewed under running instances', async () => {
    const serial = () =>
      new X509Certificate(readFileSync(at('cluster/shop-production/client.crt'))).serialNumber
    const before = serial()
    await succeeds(shop.run('metastore cert renew --dir "$CLUSTER"'))
    expect(serial()).not.toBe(before)
    await deployDiscount(25)
  })

  test('the instances carry on after all members are restored from the backup', async () => {
    const backedUp = () =>
      shop.as('admin', 'metastore export shop/settings/ --from "$CLUSTER/backups"')
    await eventually(async () => (await backedUp()).output).toContain('"25"')
    await shop.stopMembers(...members)
    shop.loseData()
    await shop.startMembers(...members)
    expect(shop.memberLogs()).toContain('restored the cluster from its backup')
    expect(await prices()).toEqual([7500, 7500])

    await expectSettled()
    await deployDiscount(30)
    await expectJobRuns()
  })

  test('stopped instances leave nothing behind but their rollout state key', async () => {
    await Promise.all(instances().map(stopInstance))
    await using client = connectAs('admin')
    for (const prefix of ['locks', 'state/production/addresses']) {
      expect(await client.list(`shop/${prefix}/`)).toEqual([])
    }
    expect(await client.list('shop/instances/')).toMatchObject([
      { key: expect.stringMatching(/\.rollout\/.*\/record$/) },
    ])
  })
})
