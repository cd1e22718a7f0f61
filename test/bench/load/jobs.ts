import type { RunTime } from '../measurement.js'
import { type Calls, putsPerTxn } from './calls.js'
import type { Duration, LoadJob, Shape } from './job.js'

const whole = { index: 0, of: 1 }

export function closedLoopOf(calls: Calls, shape: Shape, time: RunTime): LoadJob & Duration {
  return { kind: 'closed loop', calls, ...shape, ...durationOf(time), ...whole }
}

/** Sends at maximum speed, with 10 connections × 100 streams. */
export function fillOf(calls: Calls, count: number): LoadJob & { readonly kind: 'fill' } {
  return { kind: 'fill', calls, count, connections: 10, streams: 100, ...whole }
}

/** Puts the keys from `first` to `end` in large transactions. */
export function bulkFillOf(first: number, end: number): LoadJob {
  const transactions = Math.ceil((end - first) / putsPerTxn)
  return { ...fillOf({ kind: 'bulk puts', first, end }, transactions), connections: 1, streams: 32 }
}

export function openLoopOf(
  calls: Calls,
  callsPerSecond: number,
  { warmUpMs }: Duration,
): LoadJob & { readonly kind: 'open loop' } {
  return { kind: 'open loop', calls, callsPerSecond, connections: 10, warmUpMs, ...whole }
}

export function durationOf({ warmUpSeconds, measureSeconds }: RunTime): Duration {
  return { warmUpMs: warmUpSeconds * 1000, measureMs: measureSeconds * 1000 }
}
