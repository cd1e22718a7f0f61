import { relative } from 'node:path'
import { removedMemberPrefix } from '../../../src/store/mvcc/rows/rows.js'
import { Violation } from '../check/violation.js'
import { dataDirectory } from '../world/machine.js'
import type { Site } from './site.js'

/** Amounts by kind. Kinds come from names, so that a new file, row or key is counted too. */
export type Census = Map<string, number>

/** A peak may exceed an earlier one by this factor, plus its slack. Steady growth doubles it. */
const tolerance = 1.4
const slacks: [kinds: RegExp, amount: number][] = [
  // Previous versions leave the saved index in segments of 4,096.
  [/^bytes .* index-/, 4096 * 40],
  // A checkpoint writes all of its records at once.
  [/^bytes .*\.records$/, 64 * 1024],
  [/^bytes/, 1024],
  // `--backup-keep` snapshots stay if a fault left them without a manifest.
  [/^objects (owners\/)?metastore-/, 7],
  // Each setting that changes keeps a block of revision info.
  [/^rows j/, 10],
]
const slackOf = (kind: string) => slacks.find(([kinds]) => kinds.test(kind))?.[1] ?? 3

/** Replaces the IDs, numbers and dates in a name. */
const kindOf = (name: string) =>
  name.replace(/\b[\da-f]{8,}\b|\d[\dTZ]*/g, '#').replace(/#([-.]#)+/g, '#')

function add(census: Census, kind: string, amount = 1): void {
  census.set(kind, (census.get(kind) ?? 0) + amount)
}

function raise(census: Census, kind: string, amount: number): void {
  census.set(kind, Math.max(census.get(kind) ?? 0, amount))
}

export function peaksOf(censuses: readonly Census[]): Census {
  const peaks: Census = new Map()
  for (const [kind, amount] of censuses.flatMap((census) => [...census])) {
    raise(peaks, kind, amount)
  }
  return peaks
}

/** Counts what is in the archive, and on the member that has most of each kind. */
export async function takeCensus(site: Site): Promise<Census> {
  const shared: Census = new Map()
  for (const [name, { length }] of site.cluster.bucket.objects) {
    add(shared, `objects ${kindOf(name)}`)
    if (name.includes('/')) add(shared, 'bytes in the archive, without snapshots', length)
    else raise(shared, `bytes in the largest ${kindOf(name)}`, length)
  }
  const { kvs } = await site.retry('the keys are listed', async () =>
    site.servicesOf().store.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0), keysOnly: true }),
  )
  for (const { key } of kvs) add(shared, `keys ${kindOf(`${key}`)}`)
  return peaksOf([shared, ...site.names.map((name) => memberCensus(site, name))])
}

function memberCensus(site: Site, name: string): Census {
  const { disk, member } = site.cluster.machine(name)
  const census: Census = new Map()
  add(census, 'bytes in rows', disk.engine.sizeBytes)
  add(census, 'bytes in memory', member?.store.status.memory().usedBytes ?? 0)
  for (const path of disk.filesUnder(dataDirectory)) {
    const kind = kindOf(relative(dataDirectory, path))
    if (kind === 'set-aside/#/member.json') add(census, 'set-aside copies')
    // A copy never changes, and the size of a reserve follows that of the disk.
    if (/^(set-aside|reserve-)/.test(kind)) continue
    add(census, `files ${kind}`)
    if (/\.(tmp|part)$/.test(kind)) continue
    raise(census, `bytes in the largest ${kind}`, disk.file(path).size)
  }
  for (const row of disk.engine.rows.keys()) add(census, `rows ${row[0]}`)
  return census
}

/** The kinds with a known limit. Two keep the ID of every replaced member, on purpose. */
function knownLimits(replacements: number): Record<string, number> {
  return {
    'set-aside copies': 3,
    [`rows ${removedMemberPrefix}`]: replacements,
    'bytes in the largest identities.json': 512 + 48 * replacements,
  }
}

/** @throws Violation if anything peaks much higher in the second half of `censuses` */
export function checkLevel(censuses: readonly Census[], replacements: number): void {
  const middle = censuses.length >> 1
  const before = peaksOf(censuses.slice(0, middle))
  const known = knownLimits(replacements)
  const grown = [...peaksOf(censuses.slice(middle))].flatMap(([kind, peak]) => {
    const earlier = before.get(kind) ?? 0
    const limit = known[kind] ?? tolerance * earlier + slackOf(kind)
    return peak > limit ? `${kind} grew from ${earlier} to ${peak}` : []
  })
  if (grown.length > 0) throw new Violation(grown.join('\n'))
}
