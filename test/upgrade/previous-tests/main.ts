// Runs the previous release's own tests of the client, embedding API and command line against this checkout.
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from 'node:fs'
import { availableParallelism, tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { startVitest, type TestModule } from 'vitest/node'
import { coreOnly } from '../../support/scope.js'
import { readSources } from '../../tidy/source-tree.js'
import { builtRelease } from '../released-builds.js'
import { releases } from '../releases.js'
import { exceptions, fixtureSources } from './exceptions.js'
import { forwardMovedSources } from './moved-sources.js'
import { privateTests } from './private-tests.js'
import { repeatedTests } from './repeated-tests.js'
import { type Failure, problemsOf } from './verdict.js'

const publicSuites = ['test/client/', 'test/embed/', 'test/cli/']
const projectRoot = join(import.meta.dirname, '../../..')

/** Returns a temporary checkout with the release's tests, and everything else from this one. */
async function mixedCheckout(released: string): Promise<string> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'metastore-previous-')))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  const copy = (from: string, ...names: string[]) => {
    for (const name of names) cpSync(join(from, name), join(folder, name), { recursive: true })
  }
  copy(released, 'test', 'vitest.config.ts')
  copy(projectRoot, 'src', 'proto', 'scripts', 'deploy', 'docs', 'package.json', 'tsconfig.json')
  await forwardMovedSources(projectRoot, commit, folder)
  copy(released, ...(fixtureSources[commit] ?? []))
  // `dist` comes last, because `npm start` would replace a build that is older than its source.
  copy(projectRoot, 'dist')
  symlinkSync(join(projectRoot, 'node_modules'), join(folder, 'node_modules'))
  return folder
}

/**
 * Removes the tests of private code from the mixed checkout, and in `.ci/run` those that other jobs
 * run. Returns how many files it removed.
 */
function omitTests(checkout: string): number {
  const code = /\.([cm]?js|tsx?)$/
  const released = new Map(
    readdirSync(join(checkout, 'test'), { recursive: true, encoding: 'utf8' })
      .filter((name) => code.test(name))
      .map((name) => [`test/${name}`, readFileSync(join(checkout, 'test', name), 'utf8')]),
  )
  const repeated = coreOnly ? repeatedTests(released, readSources('test', code)) : []
  const omitted = [...new Set([...privateTests(released), ...repeated])].filter((path) =>
    publicSuites.some((suite) => path.startsWith(suite)),
  )
  for (const path of omitted) rmSync(join(checkout, path))
  return omitted.length
}

function failuresOf(module: TestModule): Failure[] {
  const file = relative('test', module.moduleId)
  const outsideTests = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors())
  return [
    ...outsideTests.map(({ message }) => ({ file, message })),
    ...[...module.children.allTests('failed')].map((test) => {
      const error = test.result().errors?.[0]
      return { file, test: test.fullName, message: `${error?.stack}\n${error?.diff ?? ''}` }
    }),
  ]
}

const [{ commit, version }] = releases.slice(-1)
const checkout = await mixedCheckout(await builtRelease(commit))
const omitted = omitTests(checkout)
process.chdir(checkout)
// A rare test that has changed must run too.
process.env.METASTORE_TEST_SCOPE = 'all'
// The random cases of `npm test`, with its fixed seed.
process.env.METASTORE_TEST_EFFORT = '0.1'
const expected = exceptions[commit] ?? []
const hanging = expected.filter(({ hangs }) => hangs).map(({ test }) => test.replace(/\W/g, '\\$&'))
const { state } = await startVitest('test', publicSuites, {
  watch: false,
  passWithNoTests: true,
  testNamePattern: hanging.length > 0 ? new RegExp(`^(?!.*(?:${hanging.join('|')}))`) : undefined,
  reporters: [{}],
  // These tests often wait for a timer or a process.
  maxWorkers: availableParallelism() + 1,
  experimental: { fsModuleCache: false },
})
const modules = state.getTestModules()
const passed = modules.flatMap((module) => [...module.children.allTests('passed')]).length
const problems = [
  ...problemsOf(modules.flatMap(failuresOf), expected),
  ...state.getUnhandledErrors(),
]
for (const problem of problems) console.error(problem)
console.log(`The tests of ${version}, with ${expected.length} exceptions:`)
console.log(`${passed} passed, ${problems.length} failed, ${omitted} files omitted`)
process.exit(passed + omitted > 0 && problems.length === 0 ? 0 : 1)
