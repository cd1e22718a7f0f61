import { type ChildProcess, fork } from 'node:child_process'
import type { Outcome, Simulation } from './simulation.js'

/** Runs do not shut their members down, so a worker is replaced before their memory can add up. */
const workerLifeMs = 60_000

/** Most of what a run allocates dies young, and every core already has a worker. */
const execArgv = [
  '--import=tsx',
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--initial-old-space-size=1024',
  '--single-threaded-gc',
]

export interface PoolOptions {
  readonly simulation: Simulation
  readonly jobs: number
  /** A seed that takes longer is considered hung. */
  readonly timeoutMs: number
  readonly onOutcome: (seed: number, outcome: Outcome) => void
}

/** Yields up to `count` consecutive seeds until the time is up, and always the first. */
export function* seedsFrom(first: number, count: number, durationMs: number): Generator<number> {
  const endMs = Date.now() + durationMs
  let seed = first
  do yield seed++
  while (seed < first + count && Date.now() < endMs)
}

/** Runs seeds in child processes, so that a crash or a hang fails only the seed that caused it. */
export async function runSeeds(seeds: Generator<number>, options: PoolOptions): Promise<void> {
  await Promise.all(Array.from({ length: options.jobs }, () => work(seeds, options)))
}

async function work(seeds: Generator<number>, options: PoolOptions): Promise<void> {
  let child: ChildProcess | undefined
  let startMs = 0
  // The explorers leave nothing behind, and a new worker is slow for its first few hundred seeds.
  const lifeMs = ['rollout', 'recovery'].includes(options.simulation.mode) ? Infinity : workerLifeMs
  for (const seed of seeds) {
    if (child === undefined) {
      const worker = new URL('../worker.ts', import.meta.url)
      child = fork(worker, [JSON.stringify(options.simulation)], { execArgv })
      startMs = Date.now()
    }
    const outcome = await ask(child, seed, options.timeoutMs)
    options.onOutcome(seed, outcome)
    if (outcome.failure !== undefined || Date.now() - startMs > lifeMs) {
      child.kill('SIGKILL')
      child = undefined
    }
  }
  child?.kill('SIGKILL')
}

function ask(child: ChildProcess, seed: number, timeoutMs: number): Promise<Outcome> {
  return new Promise((resolve) => {
    const settle = (outcome: Outcome) => {
      clearTimeout(timer)
      child.off('message', settle).off('exit', onExit)
      resolve(outcome)
    }
    const onExit = (code: number | null, signal: string | null) =>
      settle({ failure: `the process exited with ${signal ?? `code ${code}`}` })
    const hung = { failure: `the run did not finish within ${timeoutMs / 1000} s` }
    const timer = setTimeout(settle, timeoutMs, hung)
    child.on('message', settle).on('exit', onExit)
    // Sending fails only if the process is gone, which `onExit` reports.
    child.send(seed, () => {})
  })
}
