import { execFile, spawnSync } from 'node:child_process'
import { promisify } from 'node:util'
import type { Measurement } from '../measurement.js'

/** Whether the `benchmark` on the PATH is etcd's. */
export function hasEtcdBenchmark(): boolean {
  const { status, stdout } = spawnSync('benchmark', ['--help'], { encoding: 'utf8' })
  return status === 0 && stdout.includes('etcd')
}

/**
 * Runs etcd's `benchmark` program, which uses the Go client.
 * @throws Error if it fails, or any of its requests does
 */
export async function etcdBenchmark(args: readonly string[]): Promise<Measurement> {
  const { stdout } = await promisify(execFile)('benchmark', ['--precise', ...args], {
    maxBuffer: 64 * 1024 * 1024,
    timeout: 600_000,
  })
  return readBenchmarkReport(stdout)
}

/** @throws Error if requests failed, which the program's exit code does not show */
export function readBenchmarkReport(report: string): Measurement {
  const errorsAt = report.indexOf('Error distribution')
  if (errorsAt >= 0) throw new Error(`benchmark had failures:\n${report.slice(errorsAt)}`)
  const number = (label: string) => Number(new RegExp(`${label}\\s+(\\S+)`).exec(report)?.[1])
  const figure = number('Requests/sec:')
  if (!Number.isFinite(figure)) throw new Error(`benchmark printed no results:\n${report}`)
  const ms = (label: string) => number(label) * 1000
  return { figure, latency: { p50Ms: ms('50% in'), p99Ms: ms('99% in'), maxMs: ms('Slowest:') } }
}
