import { expect, test } from 'vitest'
import { etcdSubject, member } from '../bench-subjects.js'
import { selectJobs } from './catalogue.js'
import { renderReport } from './report.js'
import { runWide } from './run.js'

const tiny = { metastore: member('metastore', []), seed: 1, scale: 0.01, repeatMs: 0, log() {} }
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
    const { costs, failures } = await runWide({ ...tiny, groups: [group] })
    expect(failures).toEqual([])
    expect(new Set(costs.map(({ job }) => job))).toEqual(
      new Set(group.jobs.map(({ name }) => name)),
    )
  },
)

test('a job runs through every interface, and beside etcd', async () => {
  const groups = selectJobs(/^list$/)
  const report = renderReport(
    jobsOf(groups),
    await runWide({ ...tiny, groups, etcd: etcdSubject() }),
  )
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
  expect(await runWide({ ...tiny, groups: [{ jobs }] })).toEqual({
    costs: [],
    failures: [
      'read, command, metastore, size 1: returned "other" instead of "value"',
      'write, command, metastore, size 1: stored 0 items instead of 1',
    ],
  })
})
