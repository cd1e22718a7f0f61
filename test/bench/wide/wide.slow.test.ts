import { expect, test } from 'vitest'
import { etcdSubject, member } from '../bench-subjects.js'
import { selectJobs } from './catalogue.js'
import { renderReport } from './report.js'
import { runWide } from './run.js'

const tiny = { metastore: member('metastore', []), seed: 1, scale: 0.01, rounds: 1, repeatMs: 0 }

async function run(options) {
  const [costs, failures] = [[], []]
  await runWide({
    ...tiny,
    timeoutMs: 120_000,
    onCost: (cost) => costs.push(cost),
    onFailure: (failure) => failures.push(failure),
    ...options,
  })
  return { costs, failures }
}

const jobsOf = (groups) => groups.flatMap(({ jobs }) => jobs)
const all = selectJobs(/./)

test('job names are unique, and every baseline exists', () => {
  const names = jobsOf(all).map(({ name }) => name)
  expect(names).toEqual([...new Set(names)])
  for (const { baseline = 'etcd' } of jobsOf(all)) expect([...names, 'etcd']).toContain(baseline)
})

test.for(all.map((group) => [group.jobs[0].name, group] as const))(
  'every job in the group of "%s" gives the right result',
  { timeout: 300_000 },
  async ([, group]) => {
    const { costs, failures } = await run({ groups: [group] })
    expect(failures).toEqual([])
    expect(new Set(costs.map(({ job }) => job))).toEqual(
      new Set(group.jobs.map(({ name }) => name)),
    )
  },
)

test('a job runs through every interface, and beside etcd', async () => {
  const groups = selectJobs(/^list$/)
  const report = renderReport(jobsOf(groups), await run({ groups, etcd: etcdSubject() }))
  expect(report).toContain(
    '| Job | gRPC | JSON | client | command | server.client | server.store |',
  )
  expect(report).toMatch(/^\| list( \| [\d.,]+ \/ [\d.,]+){6} \|$/m)
  expect(report).toMatch(/^\| list \(etcd\)( \| [\d.,]+ \/ [\d.,]+){4} \|/m)
  expect(report).toContain('## Failures\n\nNone.')
})

test('a job that does not do its work fails, and gets no result', async () => {
  const idle = { size: 100, command: async () => ['other'] }
  const jobs = [
    { ...idle, name: 'read', returns: () => ['value'] },
    { ...idle, name: 'write', stores: ({ entries }) => entries },
  ]
  expect(await run({ groups: [{ jobs }] })).toEqual({
    costs: [],
    failures: [
      'read, command, metastore, size 10: returned "other" instead of "value"',
      'write, command, metastore, size 10: stored 0 items instead of 10',
    ],
  })
})

test('after a warm-up at both sizes, they take turns for every round', async () => {
  const sizes = []
  const client = async (_, { size }) => void sizes.push(size)
  const jobs = [{ name: 'count', size: 100, client, stores: () => [] }]
  const { costs } = await run({ groups: [{ jobs, flags: () => [] }], rounds: 3 })
  expect(sizes).toEqual([10, 1, 10, 1, 10, 1, 10, 1])
  expect(costs.map(({ pass, samples }) => `${pass} ${samples}`)).toEqual(['usual 3', 'tenfold 3'])
})

test('a server that does not start costs only its own jobs', async () => {
  const job = { size: 1, command: async () => [], returns: () => [] }
  const groups = [
    { jobs: [{ ...job, name: 'lost' }], flags: () => ['--no-such-flag'] },
    { jobs: [{ ...job, name: 'later' }] },
  ]
  const { costs, failures } = await run({ groups })
  expect(failures.at(-1)).toBe('not run on metastore: lost')
  expect(costs.map(({ job }) => job)).toEqual(['later', 'later'])
})
