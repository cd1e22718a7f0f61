import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { prefixRange, toByteString } from '../../src/base/encoding/bytes.js'
import { systemClock } from '../../src/base/time/clock.js'
import { connectStore, Mirror } from '../../src/client/index.js'
import type { KeyRange } from '../../src/client/operations/mirror.js'
import { type Client, connect } from '../../src/index.js'
import { seededRandom } from '../support/seeded-random.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { Cluster } from './cluster.js'
import { during, injections, type World } from './faults.js'
import { MirrorStatuses } from './mirror-statuses.js'
import { startGateway, startNetwork } from './network.js'
import { Observations } from './observations.js'
import { type MirrorPlan, mirrorLinks } from './plan.js'
import { type MirrorBug, planFor } from './planted-bugs.js'
import { cleanUpMs, memoryFolder, type Result } from './run.js'
import { eventually, isWithin } from './waiting.js'
import { Workload } from './workload.js'

export interface MirrorRunOptions {
  /** How long the mirror gets to catch up, and to stop. */
  readonly patienceMs: number
  /** How long it gets to notice that it is cut off. Default: `patienceMs`. */
  readonly cutOffMs?: number
  readonly bug?: MirrorBug
}

interface MirrorWorld extends World {
  readonly destination: Cluster
  readonly range: KeyRange
  readonly statuses: MirrorStatuses
}

type StartedMirror = ReturnType<typeof startMirror>

/** Covers the writer's keys under `log/`, which are written once, and this file's, which a retry may write again. */
const prefix = 'log'
const everything = prefixRange(toByteString(Buffer.alloc(0)))
/** Less than the time that a stopped mirror allows for catching up. */
const earlyMs = 5000
/** Makes a copy, a backlog or a range deletion take several transactions. */
const maxOperations = 8

/** Mirrors a new cluster to a new member while a client writes, injects the plan's faults, and checks what the mirror reported. */
export async function runMirror(
  plan: MirrorPlan,
  { patienceMs, cutOffMs = patienceMs, bug }: MirrorRunOptions,
): Promise<Result> {
  await using sourceFolder = await temporaryFolder('client-faults', memoryFolder)
  await using destinationFolder = await temporaryFolder('client-faults', memoryFolder)
  await using cluster = await Cluster.allocate(plan, sourceFolder.path)
  await using destination = await Cluster.allocate(planFor({ faults: [] }), destinationFolder.path)
  await cluster.bootstrap()
  await destination.bootstrap()
  await using gateway = await startGateway(cluster)
  await cluster.direct((client) => putMany(client, 'first'), [...gateway.endpoints])
  using from = await startNetwork(plan, gateway.endpoints)
  using to = await startNetwork(plan, destination.endpoints)
  using writing = await startNetwork(plan, gateway.endpoints)
  await using client = connect(writing.endpoints, cluster.login)

  const seen = new Observations()
  const statuses = new MirrorStatuses(seen)
  const range = prefixRange(toByteString(Buffer.from(plan.hasPrefix ? prefix : '')))
  const world = { cluster, destination, range, networks: [from, to, writing], seen, statuses }
  const random = seededRandom(plan.seed)
  const writer = new Workload('writer', client, plan, seen, random)
  using mirror = startMirror(world, plan, bug)
  await awaitZero(world, mirror, cleanUpMs * 2)
  let afterFaultsMs: number
  try {
    writer.write()
    await eventually(cleanUpMs, () => seen.acknowledgedKeys.length > 0)
    for (const fault of plan.faults) {
      await sleep(200 + random.below(400))
      await injections[fault.name](world, fault)
    }
    // A gateway has its own backoff, which is not the mirror's fault.
    await cluster.direct((client) => client.get('-'), [...gateway.endpoints])
    afterFaultsMs = await awaitZero(world, mirror, patienceMs)
  } finally {
    await writer.stop()
  }

  await awaitZero(world, mirror, patienceMs)
  await expectEqual(world, 'did not converge')
  await checkCutOff(world, plan, cutOffMs)
  const afterCutOffMs = await awaitZero(world, mirror, patienceMs)
  const stopMs = await checkStop(world, plan, mirror, patienceMs)
  const [[slowestRecipe, recoveryMs]] = Object.entries({
    'catching up after the faults': afterFaultsMs,
    'catching up after the cut-off': afterCutOffMs,
    stopping: stopMs,
  }).sort(([, left], [, right]) => right - left)
  await statuses.checkZeros(await contentsOf(cluster, range), (at) =>
    contentsOf(destination, everything, at),
  )
  return { violations: seen.violations, events: statuses.count, recoveryMs, slowestRecipe }
}

function startMirror(
  { cluster, networks, range, seen, statuses }: MirrorWorld,
  plan: MirrorPlan,
  bug?: MirrorBug,
) {
  const source = connectStore(networks[mirrorLinks.source].endpoints, cluster.login)
  const destination = connectStore(networks[mirrorLinks.destination].endpoints, {})
  const stopping = new AbortController()
  const options = {
    source: statuses.observingSource(source),
    destination: statuses.observingDestination(destination),
    range,
    // Following a restore discards writes.
    mayOverwrite: plan.faults.some(({ name }) => name === 'restore'),
    maxOperations,
    clock: systemClock,
    signal: stopping.signal,
    onProgress: (progress) => statuses.add(progress),
  }
  let hasExited = false
  const exited = (bug?.run(options) ?? new Mirror(options).run())
    .catch((error) => seen.report('recovery', `the mirror failed: ${error.stack}`))
    .finally(() => {
      hasExited = true
      if (!stopping.signal.aborted) seen.report('recovery', 'the mirror exited')
    })
  return {
    hasExited: () => hasExited,
    stop() {
      stopping.abort()
      return exited
    },
    [Symbol.dispose]() {
      stopping.abort()
      source.close()
      destination.close()
    },
  }
}

/** Waits for a zero that a read from now on has confirmed. Returns how long that took. */
async function awaitZero({ seen, statuses }: MirrorWorld, mirror: StartedMirror, limitMs: number) {
  const sinceMs = performance.now()
  if (!(await eventually(limitMs, () => statuses.isZeroSince(sinceMs) || mirror.hasExited()))) {
    seen.report('recovery', `the mirror did not catch up: ${inspect(statuses.last, { depth: 0 })}`)
  }
  return performance.now() - sinceMs
}

/** An unchanged status is not printed again, so a zero that stays is as false as a new one. */
function checkCutOff(world: MirrorWorld, { cutOff }: MirrorPlan, limitMs: number): Promise<void> {
  const fault = { name: cutOff, durationMs: limitMs, clients: [mirrorLinks.source] }
  return during(world, fault, { outage: cutOff }, async () => {
    await world.cluster.direct((client) => client.put(`${prefix}-cut-off`, ''))
    if (await eventually(limitMs, () => !world.statuses.isZero)) return
    world.seen.report('mirror', 'still reports zero while cut off')
  })
}

/** Stops the mirror right after the source's last write. Returns how long that took, unless a fault explains it. */
async function checkStop(
  world: MirrorWorld,
  { stoppedDuring }: MirrorPlan,
  mirror: StartedMirror,
  patienceMs: number,
): Promise<number> {
  const { cluster, seen, statuses } = world
  const fault = stoppedDuring && injections[stoppedDuring.name](world, stoppedDuring)
  await cluster.direct(async (client) => {
    await client.deletePrefix(`${prefix}-first/`)
    await putMany(client, 'last')
  })
  const sinceMs = performance.now()
  const isComplete = mirror.stop()
  const hasStopped = await isWithin(patienceMs, isComplete)
  const stopMs = performance.now() - sinceMs
  if (!hasStopped) seen.report('mirror', 'did not stop')
  else if ((await isComplete) || statuses.isZero) await expectEqual(world, 'claimed to be complete')
  // Only an overloaded machine uses up the mirror's time limit, and that is reported as slow.
  else if (!fault && stopMs < earlyMs) seen.report('mirror', 'gave up early, without any fault')
  await fault
  return fault ? 0 : stopMs
}

function putMany(client: Client, name: string): Promise<unknown> {
  const put = (_, index: number) => client.put(`${prefix}-${name}/${index}`, '')
  return Promise.all(Array.from({ length: 2 * maxOperations }, put))
}

async function expectEqual({ cluster, destination, range, seen }: MirrorWorld, violation: string) {
  const copy = await contentsOf(destination, everything)
  const original = await contentsOf(cluster, range)
  const keys = new Set([...original.keys(), ...copy.keys()])
  const different = [...keys].filter((key) => original.get(key) !== copy.get(key))
  if (different.length === 0) return
  seen.report('mirror', `${violation}: ${different.length} keys differ, such as ${different[0]}`)
}

/** Revision 0 is the current one. */
function contentsOf(cluster: Cluster, range: KeyRange, revision = 0): Promise<Map<string, string>> {
  return cluster.direct(async () => {
    const store = connectStore(cluster.endpoints, cluster.login)
    const { kvs } = await store.range({ ...range, revision }).finally(() => store.close())
    return new Map(kvs.map(({ key, value }) => [`${key}`, `${value}`]))
  })
}
