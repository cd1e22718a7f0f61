import { setTimeout as pause } from 'node:timers/promises'
import { withCpuTime } from '../cpu-time.js'
import type { Measurement, RunTime } from '../measurement.js'
import { steadyRate } from '../steady-rate.js'
import type { Duration, LoadJob, Series } from './job.js'
import { durationOf } from './jobs.js'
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
  /** Where the next closed loop of {@link rate} starts in its sequence of requests. */
  #nextIndex = 0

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
      const shares = this.#shares(job)
      while (running.length < shares.length) running.push(await LoadProcess.start())
      // The workers' rates add up only if they cover the same time.
      for (const [index, share] of shares.entries()) running[index]?.run(port, share)
      return this.#together(job, await Promise.all(running.map(({ result }) => result)))
    } finally {
      for (const each of running) each.close()
    }
  }

  /**
   * Like {@link measure}, once the rate is steady, and with the CPU time of `pids`. Each run of a
   * closed loop moves on to other keys, or it would find those of the previous run cached.
   */
  rate(
    { port, pids }: { readonly port: number; readonly pids: readonly number[] },
    job: LoadJob & Duration,
    time: RunTime,
  ): Promise<Measurement> {
    return steadyRate(time, async (slice) => {
      const next = { ...job, ...durationOf(slice), index: this.#nextIndex }
      const measured = await withCpuTime(pids, () => this.measure(port, next))
      // Workers advance at different speeds, so skip as far as any one of them can have come.
      this.#nextIndex += (measured.operations ?? 0) * this.#processes
      return measured
    })
  }

  /**
   * Runs `work` under an open-loop load or a flood, starting after any warm-up.
   * @throws Error if requests failed
   */
  async during<Result>(
    port: number,
    job: LoadJob & { readonly kind: 'open loop' | 'everyday' | 'flood' },
    work: () => Promise<Result>,
  ): Promise<{
    readonly result: Result
    readonly load: Measurement
    readonly series: Series
    readonly worstMs: readonly number[]
  }> {
    const running = await LoadProcess.start()
    running.run(port, job)
    try {
      const warm = pause(job.kind === 'flood' ? 0 : job.warmUpMs).then(work)
      const result = await Promise.race([warm, endedEarly(running)])
      const load = await running.stop()
      const { series = {}, worstMs = [] } = load
      return { result, load: this.#together(job, [load]), series, worstMs }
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
      index: job.index + index,
      of,
    }))
  }

  #together(job: LoadJob, results: readonly ProcessResult[]): Measurement {
    const latencies = new Latencies()
    let callsPerSecond = 0
    let operations = 0
    let failed = 0
    for (const result of results) {
      latencies.add(result.latencies)
      callsPerSecond += result.calls / (result.elapsedMs / 1000)
      operations += result.calls + (result.warmUpCalls ?? 0)
      failed += result.failed
    }
    if (failed > 0 && job.kind !== 'fill') {
      throw new Error(`${failed} requests failed and ${latencies.count} succeeded`)
    }
    const busyShare = Math.max(...results.map((result) => result.busyShare))
    if (busyShare > busyLimit && operations > 1) {
      this.#warn(`the load generator was busy ${Math.round(busyShare * 100)}% of the time`)
    }
    return { figure: callsPerSecond, latency: latencies.summary(), operations }
  }
}

async function endedEarly(running: LoadProcess): Promise<never> {
  await running.result
  throw new Error('the load generator stopped early')
}
