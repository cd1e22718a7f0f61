import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { Random } from '../../src/base/random.js'
import { connectStore } from '../../src/client/index.js'
import { type Client, connect, isTemporaryError } from '../../src/index.js'
import { AuthService } from '../../src/wire/generated/auth-service.js'
import { StartedProcess } from '../support/started-process.js'
import type { Cluster } from './cluster.js'
import { startNetwork } from './network.js'
import type { Observations } from './observations.js'
import { type ApplicationName, backlogSize, ttlSeconds } from './plan.js'
import { applicationBugs, replacing } from './planted-bugs.js'
import { isWithin } from './waiting.js'

export interface Stage {
  readonly cluster: Cluster
  readonly seen: Observations
  readonly random: Random
  /** The gateway, or the members. */
  readonly endpoints: readonly string[]
  /** The same, through proxies that the network faults affect. */
  readonly faultyEndpoints: readonly string[]
  /** How long a call gets to settle. */
  readonly patienceMs: number
  /** The name of a planted bug. */
  readonly bug?: string
}

/** Runs before the faults, and may return a part that runs during them. */
type Application = (stage: Stage) => Promise<(() => Promise<void>) | undefined>

/** Outlasts the faults of any plan, and any patience. */
const longMs = 120_000

export const applications: Record<ApplicationName, Application> = {
  paused: async (stage) => () => runPaused(stage),
  busy: prepareBusy,
  closing: prepareClosing,
  credentials: changeCredentials,
}

async function runPaused(stage: Stage): Promise<void> {
  await using service = await startService(stage, { role: 'paused' })
  await stage.cluster.direct(async (client) => {
    const signal = AbortSignal.timeout(longMs)
    await using lock = await client.lock('paused/expired', { ttlSeconds, signal })
    await client.deletePrefix('paused/deleted/', { ifHeld: lock })
  })
  service.write('\n')
  await collectViolations(stage, service)
}

async function prepareBusy(stage: Stage) {
  const { cluster } = stage
  const keys = Array.from({ length: backlogSize }, (_, index) => `backlog/${index}`)
  const { revision } = await cluster.direct(async (client) => {
    await client.transact((tx) => {
      for (const key of keys) tx.put(key, '')
    })
    return client.getEntry(keys[0])
  })
  if (cluster.plan.hasTopics) {
    await cluster.createTopic('backlog', 1)
    await cluster.direct(async ({ topics }) => {
      await using producer = topics.producer('backlog')
      await Promise.all(keys.map((key) => producer.send(key)))
    })
  }
  return async () => {
    await using service = await startService(stage, { role: 'busy', revision })
    await collectViolations(stage, service)
  }
}

function startService({ cluster, faultyEndpoints, bug }: Stage, settings: object) {
  const { login, plan } = cluster
  const all = { ...settings, endpoints: faultyEndpoints, login, hasTopics: plan.hasTopics, bug }
  const script = fileURLToPath(new URL('service.ts', import.meta.url))
  return StartedProcess.start({
    command: process.execPath,
    args: ['--import', 'tsx', script, JSON.stringify(all)],
    stdin: 'pipe',
    readyText: 'ready\n',
    readyTimeoutMs: longMs,
  })
}

async function collectViolations({ seen }: Stage, service: StartedProcess): Promise<void> {
  if (!(await isWithin(longMs, service.ended)) || (await service.ended).code !== 0) {
    seen.report('application', `the service hung or failed: ${service.output}`)
  }
  for (const [, message] of service.output.matchAll(/^violation: (.*)/gm)) {
    // A restore can bring the deleted key back, and with it the lock.
    if (!(seen.wasRestored && message.includes('deleted'))) seen.report('application', message)
  }
}

/** Its TTLs and timeout are so long that only the abort or `close()` can settle a call. */
async function prepareClosing(stage: Stage) {
  const { cluster, random } = stage
  const network = await startNetwork({ ...cluster.plan, addressing: 'addresses' }, stage.endpoints)
  const client = open(stage, network.endpoints, { ...cluster.login, timeoutMs: longMs })
  const options = { ttlSeconds: 600 }
  const leading = new AbortController()
  const stop = new AbortController()
  const work = (signal: AbortSignal) => {
    leading.abort()
    return once(signal, 'abort')
  }
  const campaign = settled(client.campaign('closing/boss', '', work, options))
  // All seeds share the process's warnings.
  const orders = `closing/orders-${cluster.plan.seed}`
  await cluster.direct((direct) => direct.put(`${orders}/17`, ''))
  const warned = warningAbout(`"${orders}/17"`)
  const blocked = settled(client.lock(orders, { ...options, signal: stop.signal }))
  await expectSoon(stage, 'a lock behind an ordinary key gave no warning', warned, longMs / 4)
  if (!leading.signal.aborted) await isWithin(longMs, once(leading.signal, 'abort'))
  return async () => {
    using _ = network
    await sleep(random.below(1000))
    const calls = {
      campaign,
      watch: settled(client.watch('closing/never').next()),
      elect: settled(client.elect('closing/boss', '', options)),
      register: settled(client.register('closing/me', '', options)),
      live: settled(client.live('closing/')),
      transact: settled(client.transact(async (tx) => tx.put('closing/a', `${await tx.get('-')}`))),
    }
    // The calls are anywhere between unsent and finished when the network stops.
    await sleep(random.below(2 ** random.below(7)))
    for (const proxy of network.proxies) proxy.set({ outage: 'stall' })
    stop.abort()
    const aborted = expectSoon(stage, 'an aborted lock still waits', blocked)
    if (stage.bug !== undefined || random.below(2) === 0) await aborted
    const closing = Object.entries({ ...calls, close: client.close() }).map(([name, call]) =>
      expectSoon(stage, `${name} still runs after close()`, call),
    )
    await Promise.all([aborted, ...closing])
  }
}

/** A running client loses a permission, and then its password. Each must end in a final error. */
async function changeCredentials(stage: Stage): Promise<undefined> {
  const { cluster } = stage
  const [name, password] = ['app', 'old']
  const range = { key: Buffer.from('app/'), rangeEnd: Buffer.from('app0') }
  const readWrite = 2
  await administer(cluster, 'roleAdd', { name })
  await administer(cluster, 'roleGrantPermission', {
    name,
    perm: { permType: readWrite, ...range },
  })
  await administer(cluster, 'userAdd', { name, password })
  await administer(cluster, 'userGrantRole', { user: name, role: name })
  using network = await startNetwork({ ...cluster.plan, addressing: 'addresses' }, stage.endpoints)
  await using client = open(stage, network.endpoints, { user: name, password, timeoutMs: longMs })
  await untilFinalError(() => client.put('app/started', ''))

  const expectFinalError = async (what: string, call: () => Promise<unknown>) => {
    const failed = untilFinalError(call).then((error) => {
      if (error === undefined) stage.seen.report('application', `${what} succeeded`)
    })
    await expectSoon(stage, `${what} never failed for good`, failed)
  }
  await administer(cluster, 'roleRevokePermission', { role: name, ...range })
  // Each member has applied the change once it serves a linearizable read.
  await cluster.startStopped()
  await expectFinalError('a denied watch', () => client.watch('app/').next())
  await expectFinalError('a denied campaign', () => client.campaign('app/boss', '', () => {}))

  await administer(cluster, 'userChangePassword', { name, password: 'new' })
  for (const proxy of network.proxies) proxy.reset()
  await expectFinalError('a lock with an old password', () => client.lock('app/job'))
  await expectFinalError('a watch with an old password', () => client.watch('app/').next())
}

/** Retries as an application would. Returns the final error, or undefined on success. */
async function untilFinalError(call: () => Promise<unknown>): Promise<unknown> {
  for (;;) {
    try {
      await call()
      return undefined
    } catch (error) {
      if (!isTemporaryError(error)) return error
      await sleep(100)
    }
  }
}

async function administer(cluster: Cluster, method: string, request: object): Promise<void> {
  await cluster.direct(async () => {
    const store = connectStore(cluster.endpoints, cluster.login)
    try {
      await store.call(AuthService[method], request)
    } catch (error) {
      // After a timeout, the request may have been applied.
      if (!/already exists|not granted/.test(error.message)) throw error
    } finally {
      store.close()
    }
  })
}

function open({ bug }: Stage, endpoints: readonly string[], options: object): Client {
  const client = connect(endpoints, options)
  return bug === undefined ? client : replacing(client, applicationBugs[bug].methods(client))
}

async function expectSoon(
  { seen, patienceMs }: Stage,
  violation: string,
  work: Promise<unknown>,
  limitMs = patienceMs,
): Promise<void> {
  if (!(await isWithin(limitMs, work))) seen.report('application', violation)
}

function settled(call: Promise<unknown>): Promise<unknown> {
  return call.catch(() => {})
}

function warningAbout(text: string): Promise<void> {
  return new Promise((resolve) => {
    const listener = ({ message }: Error) => {
      if (!message.includes(text)) return
      process.off('warning', listener)
      resolve()
    }
    process.on('warning', listener)
  })
}
