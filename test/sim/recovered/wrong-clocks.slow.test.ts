import { expect, test } from 'vitest'
import { runRecoverySeed } from '../recovery/explore.js'
import { dateByOwnClocks } from '../recovery/programs/clocks.js'
import { put, read } from '../scenarios/requests.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { startDateMs } from '../world/environment.js'
import { backupFlags } from './site.js'
import { TopicSite } from './topic-site.js'

const hourMs = 3_600_000

class ClockSite extends TopicSite {
  errorMs = 0

  constructor(cluster: SimulatedCluster) {
    super(cluster, backupFlags)
  }

  /** Starts a sole member, whose clock nobody can overrule. */
  static async boot(errorMs: number): Promise<ClockSite> {
    const flags = [...backupFlags, '--restore-if-empty=false']
    const site = new ClockSite(new SimulatedCluster({ names: ['a'], flags }))
    site.names = ['a']
    site.errorMs = errorMs
    site.cluster.machine('a').start(site.cluster.flagsOf('a'), { dateOffsetMs: () => site.errorMs })
    // The first snapshot then has a revision with a time.
    site.cluster.bucket.isUnreachable = () => true
    await site.cluster.converged()
    await put(site.cluster, 'a', 'key', 'start')
    site.cluster.bucket.isUnreachable = () => false
    await site.cluster.advance(5000)
    await site.create()
    return site
  }

  async write(value: string): Promise<void> {
    await put(this.cluster, 'a', 'key', value)
    await this.cluster.advance(3000)
  }

  /** Writes once more, and then goes back to before that. Returns the warnings. */
  async undo(appends: boolean): Promise<readonly string[]> {
    const { cluster } = this
    const timeMs = startDateMs + Math.floor(cluster.clock.nowMs())
    await cluster.advance(1000)
    if (appends) await this.append('bad')
    await this.write('bad')
    await cluster.stop('a')
    const { result } = await cluster.complete(this.begin('a', { to: { kind: 'time', timeMs } }))
    // The restored replica must be enough, as it is after a restore from another location.
    for (const key of cluster.bucket.objects.keys())
      if (key.includes('records')) cluster.bucket.objects.delete(key)
    await this.serve('a')
    expect(await read(cluster, 'a', 'key')).toBe('good')
    return result.warnings
  }
}

test.for([
  { when: 'at the first start', isFirst: true, hours: 48, appends: true },
  { when: 'for a while', isFirst: false, hours: 2, appends: true },
  { when: 'for the last record', isFirst: false, hours: 2, appends: false },
])(
  'going back keeps the records if the only clock was ahead $when',
  async ({ isFirst, hours, appends }) => {
    const site = await ClockSite.boot(isFirst ? hours * hourMs : 0)
    await site.append('first')
    await site.write('first')
    site.errorMs = hours * hourMs
    await site.append('misdated')
    await site.write('misdated')
    site.errorMs = 0
    await site.write('good')
    if (appends) await site.append('last')
    await site.write('good')
    expect((await site.undo(appends)).join()).toContain('because a clock was wrong: orders/0')
    await site.expectRecords('first', 'misdated', ...(appends ? ['last'] : []))
  },
)

test('going back finds a timeline that began while the clock was ahead', async () => {
  const site = await ClockSite.boot(0)
  const { cluster } = site
  await site.append('first')
  await site.write('first')
  cluster.wipeDisk('a')
  site.errorMs = 48 * hourMs
  cluster
    .machine('a')
    .start([...cluster.flagsOf('a'), '--restore-if-empty'], { dateOffsetMs: () => site.errorMs })
  await cluster.converged()
  await site.write('misdated')
  site.errorMs = 0
  await site.write('good')
  await site.append('last')
  await site.write('good')
  await site.undo(true)
  await site.expectRecords('first', 'last')
})

test.for([
  { end: 'is corrected', errorMs: 0, outcome: /^rejected: .*jumped around then/ },
  { end: 'stays behind', errorMs: -48 * hourMs, outcome: /^warned: .*has later writes/ },
])(
  'a time before the archive is not restored in silence if a clock steps back and $end',
  async ({ errorMs, outcome }) => {
    const site = await ClockSite.boot(0)
    await site.write('first')
    site.errorMs = -48 * hourMs
    await site.write('misdated')
    site.errorMs = errorMs
    await site.write('last')
    await site.cluster.stop('a')
    const to = { kind: 'time', timeMs: startDateMs - hourMs } as const
    const printed = await site.cluster.complete(site.begin('a', { to })).then(
      ({ result }) => `warned: ${result.warnings}`,
      ({ message }) => `rejected: ${message}`,
    )
    expect(printed).toMatch(outcome)
  },
)

test('going back with a right clock gives no warning', async () => {
  const site = await ClockSite.boot(0)
  await site.append('first')
  await site.cluster.advance(60_000)
  await site.write('good')
  expect(await site.undo(true)).toEqual([])
  await site.expectRecords('first')
})

test('a moment that the keys cannot resolve names the jump, and a revision then keeps the records', async () => {
  const site = await ClockSite.boot(2 * hourMs)
  await site.append('misdated')
  await site.write('misdated')
  site.errorMs = 0
  await site.write('good')
  const { revision } = site.cluster.machine('a').port.services.statuses.own().status.header
  await expect(site.undo(false)).rejects.toThrow('jumped around then; use a revision instead')
  await site.recover('a', { to: { kind: 'revision', revision } })
  await site.serve('a')
  await site.expectRecords('misdated')
})

test.for([1, 2, 3])(
  'a backup that member %i has dated by its own clock loses nothing',
  async (seed) => {
    using _dating = dateByOwnClocks()
    const steps = '3 backup topics clocks: wait, wait, blackout, wipe abc, recover a time'
    expect((await runRecoverySeed(seed, { steps })).failure).toBeUndefined()
  },
)

test('the members overrule a clock that is ahead, and one that is behind', async () => {
  const cluster = new SimulatedCluster({ flags: backupFlags })
  const site = new ClockSite(cluster)
  for (const name of site.names) {
    const errorMs = { a: 2 * hourMs, b: 0, c: -2 * hourMs }[name]
    cluster.machine(name).start(cluster.flagsOf(name), { dateOffsetMs: () => errorMs })
  }
  await cluster.converged()
  await site.create()
  await site.append('good')
  await site.write('good')
  const timeMs = startDateMs + Math.floor(cluster.clock.nowMs())
  await cluster.advance(1000)
  await site.append('bad')
  await site.write('bad')
  site.killAll()
  const { result } = await cluster.complete(site.begin('a', { to: { kind: 'time', timeMs } }))
  expect(result.warnings).toEqual([])
  await site.serve('a')
  await site.join('b', 'c')
  await cluster.converged()
  await site.expectRecords('good')
})

test('a new leader keeps records that were appended while every clock was behind', async () => {
  const site = new ClockSite(new SimulatedCluster())
  const { cluster } = site
  for (const name of site.names)
    cluster.machine(name).start(cluster.flagsOf(name), { dateOffsetMs: () => site.errorMs })
  await cluster.converged()
  // With one partition, the other members only follow.
  site.names = ['a']
  const [leader] = (await site.create(3)).topic.partitions[0].replicas.map(({ name }) => name)
  await site.retain(60_000)
  // A leader distrusts dates from before its start anyway.
  await cluster.advance(60_000)
  site.errorMs = -50_000
  await cluster.advance(5000)
  await site.append('misdated')
  await cluster.advance(1000)
  site.errorMs = 0
  await cluster.advance(5000)
  await site.append('later')
  cluster.kill(leader)
  await cluster.advance(40_000)
  await site.expectRecords('misdated', 'later')
  await cluster.advance(60_000)
  await site.expectRecords()
})

test('a restarted member keeps records that were appended while its clock was behind', async () => {
  const site = await ClockSite.boot(0)
  const { cluster } = site
  await site.retain(60_000)
  site.errorMs = -hourMs
  await site.append('misdated')
  site.errorMs = 0
  await site.append('later')
  await cluster.advance(1000)
  cluster.kill('a')
  cluster.machine('a').start(cluster.flagsOf('a'))
  await cluster.advance(40_000)
  await site.expectRecords('misdated', 'later')
  await cluster.advance(40_000)
  await site.expectRecords()
})
