import { spawnSync } from 'node:child_process'
import { expect, test, vi } from 'vitest'
import { runSeeds, seedsFrom } from '../sim/run/pool.js'

function run(command: string, variables = {}) {
  const env = { ...process.env, npm_config_loglevel: 'silent', ...variables }
  return spawnSync(command, { shell: true, encoding: 'utf8', env, maxBuffer: 1 << 28 })
}

const crash = `if (process.argv[1]?.endsWith('worker.ts')) process.kill(process.pid, 'SIGKILL')`
const crashing = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(crash)}` }
const commandsIn = (output: string) => [...new Set(output.match(/npm run sim .*/g))]
const traceIn = (output: string) => output.slice(0, output.search(/^\d+ seeds, /m))

test.for(['--members 1', '--recovery'])(
  'with %s, a crash prints a command that repeats the run of its seed',
  { timeout: 900_000 },
  (flags) => {
    const batch = `npm run sim -- ${flags} --seed 100000 --seeds 2 --minutes 60`
    const crashed = run(batch, crashing)
    expect(crashed.status).toBe(1)
    expect(crashed.stdout).toContain('seed 100001: the process exited with SIGKILL')

    const alone = traceIn(run(`${commandsIn(crashed.stdout)[1]} --trace`).stdout)
    const together = traceIn(run(`${batch} --trace`).stdout)
    expect(alone.split('\n').length).toBeGreaterThan(5)
    expect(together.length).toBeGreaterThan(alone.length)
    expect(together.slice(-alone.length)).toBe(alone)
  },
)

test.for(['--ageing --seed 7', '--seed 7 --twice', "--recovery --seed 7 --steps '1: kill a'"])(
  'the printed command keeps %s',
  (flags) => {
    const command = `npm run sim -- ${flags}`
    expect(commandsIn(run(command, crashing).stdout)).toEqual([command])
  },
)

test('a seed that does not finish in time fails, and the next one runs', async () => {
  const onOutcome = vi.fn()
  const simulation = { mode: 'ageing' } as const
  await runSeeds(seedsFrom(7, 2, Infinity), { simulation, jobs: 1, timeoutMs: 1, onOutcome })
  const failure = 'the run did not finish within 0.001 s'
  expect(onOutcome.mock.calls).toEqual([7, 8].map((seed) => [seed, { failure }]))
})

test('seeds end at the count or the time limit, after at least one', () => {
  expect([...seedsFrom(7, 3, Infinity)]).toEqual([7, 8, 9])
  let nowMs = 0
  using _clock = vi.spyOn(Date, 'now').mockImplementation(() => nowMs++)
  expect([...seedsFrom(7, Infinity, 2)]).toEqual([7, 8])
  expect([...seedsFrom(7, Infinity, 0)]).toEqual([7])
})
