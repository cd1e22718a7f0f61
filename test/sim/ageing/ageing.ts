import { readCatalogue } from '../../../src/archive/format/index.js'
import { Violation } from '../check/violation.js'
import { readerOf } from '../world/bucket.js'
import { type Census, checkLevel, peaksOf, takeCensus } from './census.js'
import { type Fault, faults } from './faults.js'
import { dayMs, scaleDown, weekMs } from './scale.js'
import { Site } from './site.js'
import { Traffic } from './traffic.js'

export interface AgeingOptions {
  readonly weeks?: number
  /** Override those of `init`. */
  readonly flags?: readonly string[]
  readonly note?: (line: string) => void
}

/**
 * Runs a cluster for a year without an operator, and then loses every volume. Odd seeds are short of
 * disk space, and even ones of memory.
 * @throws Violation
 */
export async function runAgeingSeed(seed: number, options: AgeingOptions = {}) {
  const { weeks = 52, note = () => {} } = options
  const scarce = seed % 2 === 0 ? 'memory' : 'disk'
  const site = new Site(seed, note)
  scaleDown(site, scarce)
  site.flags.push('--engine=level', ...(options.flags ?? []))
  const traffic = new Traffic(site)
  await traffic.start(weekMs)
  const possible = faults.filter(({ needsSpareDisk }) => !needsSpareDisk || scarce !== 'disk')
  const censuses: Census[] = []
  let replacements = 0
  for (let week = 1; week <= weeks; week++) {
    const fault = possible[week % possible.length]
    if (fault.replacesMember) replacements++
    await liveWeek(site, traffic, week, fault)
    await checkArchive(site)
    censuses.push(await takeCensus(site))
  }
  for (const kind of [...peaksOf(censuses).keys()].sort()) {
    note(`${kind}: ${censuses.map((census) => census.get(kind) ?? 0).join(' ')}`)
  }
  checkLevel(censuses, replacements)
  await loseEveryVolume(site, traffic)
  return traffic.acknowledged
}

async function liveWeek(site: Site, traffic: Traffic, week: number, fault: Fault): Promise<void> {
  const before = { ...traffic.acknowledged }
  const name = site.pick(fault.names ?? site.names)
  await site.wait(site.below(dayMs))
  site.note(`week ${week}: ${name} ${fault.what}`)
  await fault.inject(site, name)
  await site.ready(name)
  await site.wait(week * weekMs - site.cluster.clock.nowMs())
  for (const [kind, count] of Object.entries(traffic.acknowledged)) {
    if (count === before[kind]) throw new Violation(`no ${kind} were written in week ${week}`)
  }
}

async function checkArchive({ cluster: { bucket } }: Site): Promise<void> {
  const { timelines } = await readCatalogue(readerOf(bucket.objects))
  const { length } = timelines.flatMap(({ periods }) => periods)
  if (length !== 1) throw new Violation(`the archive has ${length} restorable periods, not one`)
  // It would hold a year of snapshots.
  bucket.uploaded.clear()
}

async function loseEveryVolume(site: Site, traffic: Traffic): Promise<void> {
  const verify = await traffic.finish()
  // Only snapshots have topic records.
  await site.wait(2 * dayMs)
  site.note('every volume is lost')
  for (const name of site.names) site.loseVolume(name)
  await site.settle()
  await verify()
}
