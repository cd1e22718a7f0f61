import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect } from '../../src/index.js'
import { seededRandom } from '../support/seeded-random.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { applications } from './applications.js'
import { Cluster } from './cluster.js'
import { injections, type World } from './faults.js'
import { startGateway, startNetwork } from './network.js'
import { logPrefix, Observations, type StoredRecord, type Violation } from './observations.js'
import type { Plan } from './plan.js'
import { eventually, isWithin } from './waiting.js'
import { type Marker, partitions, topic, Workload } from './workload.js'

export interface RunOptions {
  /** How long recipes get to recover. */
  readonly patienceMs: number
  /** Plants a bug in each client. */
  readonly wrap?: (client: Client) => Client
  /** Skips the remaining faults once a violation matches. */
  readonly until?: RegExp
}

export interface Result {
  readonly violations: readonly Violation[]
  /** From the end of the last fault until all recipes worked. */
  readonly recoveryMs: number
  readonly slowestRecipe: string
  readonly events: number
}

/** Waiting for a disk would only make the runs slower. */
export const memoryFolder = '/dev/shm'
export const cleanUpMs = 20_000

/** Runs two clients against a new cluster, injects the plan's faults, and checks what the clients saw. */
export async function runPlan(
  plan: Plan,
  { patienceMs, wrap, until }: RunOptions,
): Promise<Result> {
  await using folder = await temporaryFolder('client-faults', memoryFolder)
  await using cluster = await Cluster.allocate(plan, folder.path)
  await cluster.bootstrap()
  if (plan.hasTopics) await cluster.createTopic(topic, partitions)
  await using gateway = await startGateway(cluster)
  await cluster.direct((client) => client.get('-'), [...gateway.endpoints])
  using first = await startNetwork(plan, gateway.endpoints)
  using second = await startNetwork(plan, gateway.endpoints)
  await using a = connect(first.endpoints, { ...cluster.login, dialTimeoutMs: 10_000 })
  await using b = connect(second.endpoints, { ...cluster.login, dialTimeoutMs: 10_000 })

  const seen = new Observations()
  const world = { cluster, networks: [first, second], seen }
  const random = seededRandom(plan.seed)
  const workloads = Object.entries({ a, b }).map(
    ([name, client]) => new Workload(name, wrap?.(client) ?? client, plan, seen, random),
  )
  const stop = () => isWithin(cleanUpMs, Promise.all(workloads.map((one) => one.stop())))
  let application: Promise<void> | undefined
  try {
    const started = Promise.all(workloads.map((workload) => workload.observe()))
    if (!(await isWithin(cleanUpMs * 2, started))) throw new Error('the recipes did not start')
    for (const workload of workloads) workload.act()
    if (plan.application !== undefined) {
      const faultyEndpoints = first.proxies.map(({ options }) => `${options.host}:${options.port}`)
      const stage = {
        cluster,
        seen,
        random,
        endpoints: gateway.endpoints,
        faultyEndpoints,
        patienceMs,
      }
      const duringFaults = await applications[plan.application](stage)
      application = duringFaults?.().catch((error) => seen.report('application', error.stack))
    }
    for (const fault of plan.faults) {
      if (seen.violations.some(({ message }) => until?.test(message))) break
      await sleep(200 + random.below(400))
      await injections[fault.name](world, fault)
    }
    // A gateway has its own backoff, which is not the client's fault.
    await cluster.direct((client) => client.get('-'), [...gateway.endpoints])
  } catch (error) {
    await stop()
    throw error
  }

  const recovery = await awaitRecovery(world, workloads, patienceMs)
  await application
  if (!(await stop())) seen.report('leak', 'the recipes did not stop')
  await seen.readWrites(cluster)
  seen.checkWrites()
  seen.checkWatches()
  if (plan.hasTopics) seen.checkRecords(await cluster.direct(readRecords))
  await checkLeaks(world, workloads, patienceMs)
  const events = seen.watches.reduce((sum, watch) => sum + watch.events.length, 0)
  return { violations: seen.violations, events, ...recovery }
}

/** Runs only the plan's application, with a planted bug. */
export async function runApplication(plan: Plan, patienceMs: number, bug: string) {
  await using folder = await temporaryFolder('client-faults', memoryFolder)
  await using cluster = await Cluster.allocate(plan, folder.path)
  await cluster.bootstrap()
  const { endpoints } = cluster
  const seen = new Observations()
  const random = seededRandom(plan.seed)
  const stage = { cluster, seen, random, endpoints, faultyEndpoints: endpoints, patienceMs, bug }
  await (await applications[plan.application](stage))?.()
  return seen.violations
}

async function awaitRecovery({ cluster, seen }: World, workloads: Workload[], patienceMs: number) {
  const sinceMs = performance.now()
  for (const workload of workloads) workload.calmDown()
  const marker = await cluster.direct((client) => writeMarker(client, cluster.plan, sinceMs))
  let slowestRecipe = ''
  const failing = () =>
    workloads.flatMap(({ name, probes }) =>
      [...probes].filter(([, works]) => !works(marker)).map(([recipe]) => `${recipe} of ${name}`),
    )
  await eventually(patienceMs, () => {
    const [recipe] = failing()
    slowestRecipe = recipe ?? slowestRecipe
    return recipe === undefined || seen.violations.some(({ check }) => check === 'recovery')
  })
  const recoveryMs = performance.now() - sinceMs
  if (recoveryMs >= patienceMs && failing().length > 0) {
    seen.report('recovery', `not working: ${failing().join(', ')}`)
  }
  return { recoveryMs, slowestRecipe }
}

async function writeMarker(client: Client, plan: Plan, sinceMs: number): Promise<Marker> {
  const text = `marker-${crypto.randomUUID()}`
  await client.transact((tx) => {
    tx.put('settings/marker', JSON.stringify({ greeting: text }))
    for (const key of ['idle', 'services/marker']) tx.put(key, text)
  })
  const revision = await client.put(`${logPrefix}${text}`, '')
  if (plan.hasTopics) await appendToEachPartition(client, text)
  return { sinceMs, revision, text }
}

async function appendToEachPartition({ topics }: Client, text: string): Promise<void> {
  await using producer = topics.producer(topic)
  const send = (_, partition: number) => producer.send(`${text}/${partition}`, { partition })
  await Promise.all(Array.from({ length: partitions }, send))
}

async function readRecords(client: Client): Promise<StoredRecord[]> {
  const end = `end-${crypto.randomUUID()}`
  await appendToEachPartition(client, end)
  const records: StoredRecord[] = []
  let ends = 0
  for await (const { value, partition } of client.topics.consumer(topic)) {
    if (!value.startsWith(end)) records.push({ value, partition })
    else if (++ends === partitions) break
  }
  return records
}

/** Closed recipes must leave no watcher and no leased key, and a closed client no connection. */
async function checkLeaks(world: World, workloads: Workload[], patienceMs: number): Promise<void> {
  const { cluster, networks, seen } = world
  const expectNone = async (what: string, count: () => number | Promise<number>) => {
    if (await eventually(patienceMs, async () => (await count()) === 0)) return
    seen.report('leak', `${await count()} ${what} remain`)
  }
  // etcd's proxy keeps watchers of its own, and the count is specific to metastore.
  if (cluster.plan.hasTopics) await expectNone('watchers', () => cluster.watchers())
  await expectNone('leased keys', () =>
    cluster.direct(async (client) => {
      const keys = await Promise.all(['job/', 'boss/', 'services/'].map((p) => client.list(p)))
      return keys.flat().filter(({ key }) => key !== 'services/marker').length
    }),
  )
  for (const { client } of workloads) await client.close()
  const proxies = networks.flatMap((network) => network.proxies)
  await expectNone('connections', () => proxies.reduce((sum, one) => sum + one.openConnections, 0))
}
