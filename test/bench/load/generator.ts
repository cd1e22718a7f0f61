import { setTimeout as pause } from 'node:timers/promises'
import type { Measurement } from '../measurement.js'
import type { LoadJob } from './job.js'
import { Latencies } from './latencies.js'
import { LoadProcess, type ProcessResult } from './worker-process.js'

const busyLimit = 0.9

/**
 * Generates load from worker processes. Calls `warn` if a worker was saturated, because the result
 * then measures the generator rather than the server.
 */
export class LoadGenerator {
  readonly #processes: number
  readonly #warn: (text: string) => void

  /** Closed loops and fills are spread over `processes` workers, given enough connections. */
  constructor(processes: number, warn: (text: string) => void) {
    this.#processes = processes
    this.#warn = warn
  }

  /**
   * Runs a job to completion and returns its throughput and latencies.
   * @throws Error if requests failed
   */
  async measure(port: number, job: LoadJob): Promise<Measurement> {
    const running: LoadProcess[] = []
    try {
      for (const share of this.#shares(job)) running.push(await LoadProcess.start(port, share))
      return this.#together(job, await Promise.all(running.map(({ result }) => result)))
    } finally {
      for (const each of running) each.close()
    }
  }

  /**
   * Runs `work` under an open-loop load or a flood, starting after any warm-up.
   * @throws Error if requests failed
   */
  async during<Result>(
    port: number,
    job: LoadJob & { readonly kind: 'open loop' | 'flood' },
    work: () => Promise<Result>,
  ): Promise<{ readonly result: Result; readonly load: Measurement }> {
    const running = await LoadProcess.start(port, job)
    try {
      const warm = pause(job.kind === 'flood' ? 0 : job.warmUpMs).then(work)
      const result = await Promise.race([warm, endedEarly(running)])
      return { result, load: this.#together(job, [await running.stop()]) }
    } finally {
      running.close()
    }
  }

  #shares(job: LoadJob): LoadJob[] {
    if (job.kind !== 'closed loop' && job.kind !== 'fill') return [job]
    const of = Math.min(this.#processes, job.connections)
    return Array.from({ length: of }, (_unused, index) => ({
      ...job,
      connections: Math.floor((job.connections + index) / of),
      index,
      of,
    }))
  }

  #together(job: LoadJob, results: readonly ProcessResult[]): Measurement {
    const latencies = new Latencies()
    let callsPerSecond = 0
    let failed = 0
    for (const result of results) {
      latencies.add(result.latencies)
      callsPerSecond += result.calls / (result.elapsedMs / 1000)
      failed += result.failed
    }
    if (failed > 0 && job.kind !== 'fill') {
      throw new Error(`${failed} requests failed and ${latencies.count} succeeded`)
    }
    const busyShare = Math.max(...results.map((result) => result.busyShare))
    if (busyShare > busyLimit) {
      this.#warn(`the load generator was busy ${Math.round(busyShare * 100)}% of the time`)
    }
    return { figure: callsPerSecond, latency: latencies.summary() }
  }
}

async function endedEarly(running: LoadProcess): Promise<never> {
  await running.result
  throw new Error('the load generator stopped early')
}
