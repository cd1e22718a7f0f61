import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { projectRoot } from './source-tree.js'

const text = readFileSync(join(projectRoot, '.github/workflows/publish.yml'), 'utf8')
const { on, jobs } = parse(text)
const names = Object.keys(jobs)

const commandsOf = (job: string): string => jobs[job].steps.map(({ run }) => run ?? '').join('\n')
const jobsThatRun = (command: RegExp) => names.filter((job) => command.test(commandsOf(job)))
const canWrite = (job: string) => Object.values(jobs[job].permissions ?? {}).includes('write')
const before = (job: string): string[] =>
  [jobs[job].needs ?? []].flat().flatMap((needed) => [needed, ...before(needed)])

test('a job that can write waits for every job that builds or checks', () => {
  const builders = names.filter((job) => !canWrite(job))
  expect(builders).toEqual(jobsThatRun(/npm pack|docker build /))
  for (const job of names.filter(canWrite)) {
    expect(before(job), job).toEqual(expect.arrayContaining(builders))
    // A condition can run a job after a failure.
    expect(jobs[job].if, job).toBeUndefined()
  }
  expect(text).not.toContain('continue-on-error')
})

test('nothing is pushed before npm has accepted the staged package', () => {
  const [staging] = jobsThatRun(/npm stage publish/)
  const pushing = jobsThatRun(/(docker|helm) push|imagetools create/)
  expect(pushing).not.toEqual([])
  for (const job of pushing) expect(before(job), job).toContain(staging)
})

test('the image gets its version after its provenance, and before the chart that uses it', () => {
  const order = /attest-build-provenance.*--tag "\$IMAGE:\$VERSION" .*helm push/s
  expect(text).toMatch(order)
})

test('publishing on npm and on GitHub is left to a maintainer, after the workflow', () => {
  expect(Object.keys(on)).toEqual(['workflow_dispatch'])
  expect(jobsThatRun(/npm publish|npm stage approve|gh release/)).toEqual([])
})
