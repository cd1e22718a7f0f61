import type { Measurement, RunTime } from './measurement.js'

const sliceSeconds = 1
const slicesPerWindow = 3
const tolerance = 0.05

/** Whether the mean of the last three rates is within 5% of the mean of the three before them. */
export function isSteady(rates: readonly number[]): boolean {
  if (rates.length < 2 * slicesPerWindow) return false
  const earlier = sum(rates.slice(-2 * slicesPerWindow, -slicesPerWindow))
  return Math.abs(sum(rates.slice(-slicesPerWindow)) - earlier) < tolerance * earlier
}

type Load = (time: RunTime) => Promise<Measurement>

/** Runs `load` in slices until its rate is steady or `maxWarmUpSeconds` of load have passed. */
export async function warmUp(time: RunTime, load: Load): Promise<Pick<Measurement, 'unsteady'>> {
  const { maxWarmUpSeconds = 0 } = time
  if (maxWarmUpSeconds === 0) return {}
  const rates: number[] = []
  while (!isSteady(rates)) {
    if (rates.length * sliceSeconds >= maxWarmUpSeconds) return { unsteady: true }
    rates.push((await load({ warmUpSeconds: 0, measureSeconds: sliceSeconds })).figure)
  }
  return {}
}

/** Measures `load` after {@link warmUp}. */
export async function steadyRate(time: RunTime, load: Load): Promise<Measurement> {
  const warmth = await warmUp(time, load)
  return { ...(await load(time)), ...warmth }
}

function sum(rates: readonly number[]): number {
  return rates.reduce((total, rate) => total + rate, 0)
}
