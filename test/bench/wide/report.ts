import { format, markdown } from '../table.js'
import type { Job } from './job.js'
import { type Cost, type Gap, gapsOf, superlinearOf, worstPerJob } from './ranking.js'
import type { WideResults } from './site-runner.js'

const worstCount = 12

/** Renders all costs, the worst ratios, superlinear growth and failures as Markdown. */
export function renderReport(jobs: readonly Job[], { costs, failures }: WideResults): string {
  const gaps = gapsOf(costs, new Map(jobs.map(({ name, baseline }) => [name, baseline])))
  const worst = (isEtcd: boolean) =>
    worstPerJob(gaps.filter(({ baseline }) => baseline.isEtcd === isEtcd)).slice(0, worstCount)
  const sections = {
    'Median CPU time in ms, at the usual / tenfold size': costTable(jobs, costs),
    'Worst ratios to etcd, at the tenfold size': gapTable(worst(true)),
    'Worst ratios to a simpler job, per operation': gapTable(worst(false)),
    'Growth that is worse than linear': gapTable(superlinearOf(costs)),
    Failures: failures.map((failure) => `- ${failure}\n`).join('') || 'None.\n',
  }
  return Object.entries(sections)
    .map(([title, text]) => `## ${title}\n\n${text.trimEnd()}\n`)
    .join('\n')
}

/** Renders one result as it arrives. */
export function costLine(cost: Cost): string {
  const server = cost.isEtcd ? ' (etcd)' : ''
  return `${cost.job}${server}, ${cost.interface}, ${cost.pass}: ${spreadText(cost)} ms in ${cost.samples} samples`
}

function spreadText({ cpuMs, leastMs, mostMs }: Cost): string {
  return `${format(cpuMs)} (${format(leastMs)}–${format(mostMs)})`
}

function costTable(jobs: readonly Job[], costs: readonly Cost[]): string {
  const ways = [...new Set(costs.map((cost) => cost.interface))]
  const rows = jobs.flatMap(({ name }) =>
    [false, true].flatMap((isEtcd) => {
      const own = costs.filter((cost) => cost.job === name && cost.isEtcd === isEtcd)
      const cells = ways.map((way) =>
        own
          .filter((cost) => cost.interface === way)
          .map(({ cpuMs }) => format(cpuMs))
          .join(' / '),
      )
      return own.length === 0 ? [] : [[isEtcd ? `${name} (etcd)` : name, ...cells]]
    }),
  )
  return markdown([['Job', ...ways], ['---', ...ways.map(() => '---:')], ...rows], [])
}

/** Compares the cheapest sample with the baseline's dearest. */
function leastRatioOf({ cost, baseline, ratio }: Gap): number {
  return ratio * (cost.leastMs / cost.cpuMs) * (baseline.cpuMs / baseline.mostMs)
}

function gapTable(gaps: readonly Gap[]): string {
  if (gaps.length === 0) return 'None.'
  const rows = gaps.map(({ cost, baseline, ratio }) => [
    cost.job,
    cost.interface,
    spreadText(cost),
    baseline.pass === 'usual' ? 'usual size' : baseline.isEtcd ? 'etcd' : baseline.job,
    spreadText(baseline),
    `${format(ratio)} (${format(leastRatioOf({ cost, baseline, ratio }))} at least)`,
  ])
  const headings = ['Job', 'Interface', 'CPU time (ms)', 'Baseline', 'Its CPU time (ms)', 'Ratio']
  return markdown([headings, ['---', '---', '---:', '---', '---:', '---:'], ...rows], [])
}
