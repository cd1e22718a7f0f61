// Finds the worst ratios, and growth that is worse than linear.

export const growthFactor = 10
/** Medians differ by a third, and sorting adds a logarithm. */
const toleratedGrowth = 1.5 * growthFactor
/** Below this CPU time, one garbage collection can decide a ratio. */
const noiseMs = 20

export interface Spread {
  /** The median of the samples. */
  readonly cpuMs: number
  readonly leastMs: number
  readonly mostMs: number
  readonly samples: number
}

export function spreadOf(samplesMs: readonly number[]): Spread {
  const sorted = samplesMs.toSorted((left, right) => left - right)
  const middle = (sorted.length - 1) / 2
  const cpuMs = (sorted[Math.floor(middle)] + sorted[Math.ceil(middle)]) / 2
  return { cpuMs, leastMs: sorted[0], mostMs: sorted.at(-1), samples: sorted.length }
}

/** The CPU time of one job through one interface. */
export interface Cost extends Spread {
  readonly job: string
  readonly interface: string
  readonly isEtcd: boolean
  readonly pass: 'usual' | 'tenfold'
  readonly operations: number
}

export interface Gap {
  readonly cost: Cost
  readonly baseline: Cost
  /** Of their CPU time per operation. */
  readonly ratio: number
}

/** Where a baseline lacks an interface, as etcd lacks the embedded ones, the nearest stands in. */
const standIns = { 'server.client': 'client', 'server.store': 'gRPC', client: 'gRPC' }

/** Compares each of our costs at the tenfold size with its job's baseline. The worst comes first. */
export function gapsOf(
  costs: readonly Cost[],
  baselines: ReadonlyMap<string, string | undefined>,
): Gap[] {
  const large = costs.filter(({ pass }) => pass === 'tenfold')
  const baselineOf = (cost: Cost) => {
    const name = baselines.get(cost.job)
    const candidates = large.filter(({ job, isEtcd }) =>
      name === 'etcd' ? isEtcd && job === cost.job : !isEtcd && job === name,
    )
    return [cost.interface, standIns[cost.interface], 'gRPC']
      .map((way) => candidates.find((candidate) => candidate.interface === way))
      .find(Boolean)
  }
  const perOperation = ({ cpuMs, operations }: Cost) => cpuMs / operations
  return ranked(large, baselineOf, (cost, baseline) => perOperation(cost) / perOperation(baseline))
}

/** Returns our costs that grow faster than the size in every pair of samples, with the usual size as their baseline. */
export function superlinearOf(costs: readonly Cost[]): Gap[] {
  const usualOf = (large: Cost) =>
    costs.find(
      (cost) =>
        !cost.isEtcd &&
        cost.pass === 'usual' &&
        cost.job === large.job &&
        cost.interface === large.interface,
    )
  const large = costs.filter(({ pass }) => pass === 'tenfold')
  return ranked(large, usualOf, (cost, usual) => cost.cpuMs / usual.cpuMs).filter(
    ({ ratio, cost, baseline }) =>
      ratio > toleratedGrowth && cost.leastMs > growthFactor * baseline.mostMs,
  )
}

/** Keeps the first gap of each job. */
export function worstPerJob(gaps: readonly Gap[]): Gap[] {
  return [...Map.groupBy(gaps, ({ cost }) => cost.job).values()].map(([worst]) => worst)
}

function ranked(
  costs: readonly Cost[],
  baselineOf: (cost: Cost) => Cost | undefined,
  ratioOf: (cost: Cost, baseline: Cost) => number,
): Gap[] {
  return costs
    .filter(({ isEtcd, cpuMs }) => !isEtcd && cpuMs >= noiseMs)
    .flatMap((cost) => {
      const baseline = baselineOf(cost)
      return baseline?.cpuMs > 0 ? [{ cost, baseline, ratio: ratioOf(cost, baseline) }] : []
    })
    .sort((left, right) => right.ratio - left.ratio)
}
