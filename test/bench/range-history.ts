// Times the history of narrow and wide key ranges in a store with a million revisions.
// Usage: tsx test/bench/range-history.ts DIRECTORY. The first run fills the data directory.
import { Metastore } from '../../src/index.js'

const revisions = 1_000_000
const dataDirectory = process.argv[2]
if (dataDirectory === undefined) throw new Error('pass a data directory')
const server = await Metastore.create({ dataDirectory })
const { store } = server

function keyAt(revision: number): string {
  if (revision % 100_000 === 2) return 'app/port'
  return revision % 1000 === 3 ? `jobs/${revision}` : `nodes/${revision % 1000}`
}

function rangeOf(name: string) {
  return { key: Buffer.from(`${name}/`), rangeEnd: Buffer.from(`${name}0`) }
}

async function list(name: string, count: number): Promise<void> {
  let cursor = { before: 0, resumeAt: 0 }
  for (let left = count; left > 0;) {
    const page = await store.history.list({ ...rangeOf(name), ...cursor, limit: 1000 })
    left -= page.events.length
    cursor = { before: page.nextBefore, resumeAt: page.nextResumeAt }
  }
}

function watch(name: string, count: number): Promise<void> {
  let left = count
  return new Promise((resolve) => {
    const stream = store.watch({
      send({ events }) {
        left -= events.length
        if (left <= 0) resolve(stream.close())
        return true
      },
    })
    stream.create({ ...rangeOf(name), startRevision: 2 })
  })
}

const { header } = await store.range(rangeOf('app'))
for (let next = (header?.revision ?? 1) + 1; next < revisions; next += 1000) {
  const keys = Array.from({ length: 1000 }, (_, at) => Buffer.from(keyAt(next + at)))
  await Promise.all(keys.map((key) => store.put({ key, value: Buffer.from('up') })))
}
for (const [name, count] of Object.entries({ nodes: 100_000, jobs: 1000, app: 10 })) {
  for (const read of [list, watch]) {
    const before = process.cpuUsage()
    await read(name, count)
    const { user, system } = process.cpuUsage(before)
    console.log(
      `${read.name} ${count} changes: ${Math.round((user + system) / 1000)} ms of CPU time`,
    )
  }
}
await server.close()
