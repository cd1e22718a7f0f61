import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { expect, test } from 'vitest'
import { listFiles, projectRoot } from './source-tree.js'

const read = (path: string) => readFileSync(join(projectRoot, path), 'utf8')
const { scripts } = JSON.parse(read('package.json'))

/** Appends what the command runs indirectly: `npm test`, or a file that starts Vitest. */
function expanded(command: string): string {
  if (command.includes('.ci/readme-commands')) return scripts.test
  const powerLoss = 'test/power-loss/run'
  return command.includes(powerLoss) ? `${command} ${read(powerLoss)}` : command
}

const jobsOf = (script: string) =>
  (read(script).match(/^\w*job .*/gm) ?? []).map((command) => ({
    name: command.split(' ')[1],
    projects: [...expanded(command).matchAll(/--project ([\w-]+)/g)].map(([, name]) => name),
    filters: command.match(/[\w.-]+\.test\.ts/g) ?? [''],
  }))

const extendedJobs = jobsOf('.ci/extended')
const allJobs = [...jobsOf('.ci/run'), ...extendedJobs]
const jobsFor = (file: string) => (file.endsWith('.rare.test.ts') ? extendedJobs : allJobs)

test('no two CI jobs have the same name', () => {
  const names = allJobs.map(({ name }) => name)
  expect(names).toEqual([...new Set(names)])
})

test('every test file belongs to one project, and a CI job runs it there', () => {
  const words = ['node_modules/vitest/vitest.mjs', 'list', '--filesOnly', '--json']
  const env = { ...process.env, METASTORE_TEST_SCOPE: 'all' }
  const output = execFileSync(process.execPath, words, { cwd: projectRoot, encoding: 'utf8', env })
  const listed: { file: string; projectName: string }[] = JSON.parse(output)

  const files = listFiles('test', (path) => path.endsWith('.test.ts'))
  expect(listed.map(({ file }) => relative(projectRoot, file)).sort()).toEqual([...files].sort())

  const neverRun = listed.filter(
    ({ file, projectName }) =>
      !jobsFor(file).some(
        ({ projects, filters }) =>
          projects.includes(projectName) && filters.some((filter) => file.includes(filter)),
      ),
  )
  expect(neverRun).toEqual([])
})
