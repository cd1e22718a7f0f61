import { parseArgs } from 'node:util'
import { runFaults } from './run.js'

const usage = `Usage: npm run test:cluster-faults -- [options]

Injects faults into a real cluster under load and checks what clients and watchers observe. Faults include kills,
pauses, partitions, restarts, upgrades, membership changes, full disks, and floods of idle connections under a low file
descriptor limit. Runs alternate between three and five members.

  --minutes N   duration (default 5)
  --members N   fixed cluster size
  --only TEXTS  inject only faults whose names contain one of these comma-separated strings
  --seed S      seed for the fault sequence (default: random)
`

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '5' },
    members: { type: 'string' },
    only: { type: 'string', default: '' },
    seed: { type: 'string' },
    help: { type: 'boolean', default: false },
  },
})

/** The cluster is replaced with a fresh one after this time. */
const mostMinutesEach = 5

if (values.help) process.stdout.write(usage)
else await run(Number(values.minutes))

async function run(minutes: number): Promise<void> {
  const only = values.only.split(',')
  const failoversMs: number[] = []
  const sizes = values.members === undefined ? [3, 5] : [Number(values.members)]
  const rounds = Math.max(sizes.length, Math.ceil(minutes / mostMinutesEach))
  let kills = 0
  for (let round = 0; round < rounds; round++) {
    const seed = Number(values.seed ?? Math.floor(Math.random() * 1_000_000)) + round
    const members = sizes[round % sizes.length] as number
    const startedMs = performance.now()
    const log = (text: string) => {
      process.stderr.write(`${((performance.now() - startedMs) / 1000).toFixed(1)} s: ${text}\n`)
    }
    process.stdout.write(`${members} members, seed ${seed}\n`)
    const durationMs = (minutes / rounds) * 60_000
    const result = await runFaults({ members, durationMs, seed, only, log })
    failoversMs.push(...result.failoversMs)
    kills += result.kills
    const faults = [...result.faults].map(([name, count]) => `${name} ${count}`).join(', ')
    process.stdout.write(
      `${result.operations} requests completed, ${result.revisions} revisions; ${faults}\n`,
    )
  }
  failoversMs.sort((left, right) => left - right)
  const median = failoversMs[Math.floor(failoversMs.length / 2)]?.toFixed(0) ?? '-'
  process.stdout.write(
    `${kills} kills; median failover time: ${median} ms over ${failoversMs.length} failovers\n`,
  )
}
