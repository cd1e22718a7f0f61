import { availableParallelism } from 'node:os'
import { defaultExclude, defineConfig, type TestUserConfig } from 'vitest/config'
import { FileReporter } from './test/runner/file-reporter.js'
import { leanCollection, rareCollection } from './test/runner/v8-flags.js'
import { effort } from './test/support/effort.js'
import { coreOnly } from './test/support/scope.js'

const cores = availableParallelism()

/** Unless a project is named, each file runs once, in the project that it belongs to. */
const isProjectNamed = process.argv.some((word) => word.startsWith('--project'))
const repeated = (patterns: string[]) => (isProjectNamed ? patterns : [])

const isolated = {
  globalSetup: ['test/runner/global-setup.ts'],
  setupFiles: ['test/runner/process-setup.ts'],
  execArgv: rareCollection,
  // Keeps transformed modules between runs, keyed by their contents. `npm ci` clears the cache.
  fsModuleCache: true,
}

// Reloading Vitest and the sources for each file takes longer than running most files.
const shared = { ...isolated, isolate: false, testTimeout: 60_000, hookTimeout: 60_000 }

// The default of one second is too short for a busy machine.
const expect = { poll: { timeout: 20_000 } }

const ordinary = {
  ...shared,
  expect,
  testTimeout: 120_000 * Math.max(1, effort),
}

/**
 * Vitest requires projects with different numbers of workers to run in different groups. Projects
 * without a number run first, and follow `--maxWorkers`.
 */
const workers = (count: number) => ({ maxWorkers: count, sequence: { groupOrder: count } })
const withSetup = (file: string) => ({ globalSetup: [...isolated.globalSetup, file] })

const cluster = { ...ordinary, ...workers(1) }
const compat = {
  ...shared,
  ...withSetup('test/compat/require-etcd.ts'),
  ...workers(Math.min(2, cores)),
}

/** Folders that need other programs. Their files need no `.slow` or `.random` in their names. */
const suites = ['test/{browser,compat,guest,kubernetes,package,power-loss,s3,upgrade/clusters}/**']

/** The rules for the source and the manual, with which `.ci/run` begins. */
const tidy = 'test/{tidy,docs}/**'

/** Folders whose tests use no real time, socket or process. */
const simulated = 'test/{sim,consensus/raft,store/mvcc,wire}'

/** Fast tests with random cases, of which `npm test` runs only a tenth. */
const random = 'test/**/*.random.test.ts'

/** Tests that take long and that few changes can break. `.ci/run` leaves them out of every project. */
const rare = 'test/**/*.rare.test.ts'

/** Unlike the other tests of real clusters, these apply no load, so they can run side by side. */
const incidents = 'test/cluster/recover/*.test.ts'

/** Needs Go, Python and Java, unlike the rest of its folder. */
const clientExamples = 'test/compat/docs/etcd-clients.rare.test.ts'

type Projects = Record<string, TestUserConfig>

const fast = {
  ...ordinary,
  // A laptop has many cores, and too little memory for a large heap on each.
  execArgv: leanCollection,
  include: ['test/**/*.test.ts'],
  exclude: ['**/*.slow.test.ts', rare, 'test/cluster/**', tidy, ...suites],
}

/** Each test file belongs to exactly one of these. */
const projects: Projects = {
  tidy: { ...ordinary, include: [`${tidy}/*.test.ts`] },
  fast,
  slow: {
    ...ordinary,
    include: ['test/**/*.slow.test.ts', rare, ...repeated([random])],
    exclude: ['test/{bench,cluster}/**', `${simulated}/**`, tidy, ...suites],
  },
  simulation: {
    ...ordinary,
    include: [`${simulated}/**/*.{slow,rare}.test.ts`, ...repeated([`${simulated}/**/*.test.ts`])],
    // `.ci/run` runs these at low priority, so they hardly advance during its `slow` job.
    testTimeout: Math.max(1_800_000, ordinary.testTimeout),
    hookTimeout: 1_800_000,
  },
  bench: { ...ordinary, execArgv: [], include: ['test/bench/**/*.{slow,rare}.test.ts'] },
  cluster: { ...cluster, include: ['test/cluster/**/*.test.ts'], exclude: [incidents] },
  incidents: { ...ordinary, include: [incidents] },
  compat: { ...compat, include: ['test/compat/**/*.test.ts'], exclude: [clientExamples] },
  // The first run downloads and compiles the libraries.
  'client-examples': { ...ordinary, include: [clientExamples], testTimeout: 600_000 },
  kubernetes: {
    ...isolated,
    ...workers(Math.max(1, cores - 1)),
    include: ['test/kubernetes/**/*.test.ts'],
    testTimeout: 180_000,
    hookTimeout: 180_000,
  },
  package: {
    ...withSetup('test/package/global-setup.ts'),
    ...workers(Math.min(2, cores)),
    include: ['test/package/**/*.test.ts'],
    // An install from a git URL fetches the build tools and runs the build.
    testTimeout: 300_000,
    hookTimeout: 300_000,
  },
  browser: { ...shared, ...workers(1), expect, include: ['test/browser/**/*.test.ts'] },
  guest: {
    ...isolated,
    ...withSetup('test/guest/global-setup.ts'),
    ...workers(Math.min(2, cores)),
    include: ['test/guest/*.test.ts'],
    testTimeout: 1_800_000,
    hookTimeout: 1_800_000,
  },
  'power-loss': {
    ...isolated,
    ...workers(Math.min(2, cores)),
    include: ['test/power-loss/*.test.ts'],
    testTimeout: 300_000,
  },
  s3: { ...ordinary, ...withSetup('test/s3/global-setup.ts'), include: ['test/s3/**/*.test.ts'] },
  upgrade: {
    ...isolated,
    ...withSetup('test/upgrade/clusters/global-setup.ts'),
    // A cluster under load needs two cores.
    ...workers(cores >= 4 ? 2 : 1),
    include: ['test/upgrade/clusters/*.test.ts'],
    testTimeout: 180_000,
  },
}

const grpcJs = {
  METASTORE_TEST_HOST: 'grpc-js',
  METASTORE_TEST_EFFORT: '0.3',
  METASTORE_DIFFERENTIAL_SEEDS: '5',
}

/** These repeat files of other projects. Tests that iterate over `hostKinds` need no entry. */
const repeats: Projects = {
  'grpc-js-member': {
    ...ordinary,
    env: grpcJs,
    include: [
      'test/{api/grpc,member,extras,system,cli,client,settings,embed}/**/*.test.ts',
      'test/api/http/protocols.test.ts',
    ],
    exclude: ['test/member/{configuration,migrations,data-directory}/**', '**/logger-adapter.*'],
  },
  'grpc-js-cluster': {
    ...cluster,
    env: grpcJs,
    include: ['test/cluster/**/*.test.ts'],
    exclude: ['**/{script,keyboard,damaged-table}.*'],
  },
  'grpc-js-compat': {
    ...compat,
    env: grpcJs,
    include: ['test/compat/**/*.test.ts'],
    exclude: ['**/{examples,finds-differences}.*', clientExamples],
  },
  encrypted: {
    ...cluster,
    ...withSetup('test/s3/global-setup.ts'),
    setupFiles: [...isolated.setupFiles, 'test/runner/encrypted-setup.ts'],
    include: [
      'test/archive/{replay,snapshots}/*.slow.test.ts',
      'test/extras/backup/scheduled-backups.test.ts',
      'test/member/decide/restore.slow.test.ts',
      'test/cli/commands/backup/archive-commands.slow.test.ts',
      'test/cluster/continuous-backup.slow.test.ts',
      'test/cluster/recover/{incidents,lost-quorum}.*.test.ts',
      'test/s3/{target,snapshots}.test.ts',
    ],
  },
  'io-threads': {
    ...ordinary,
    env: { METASTORE_TEST_IO_THREADS: '2' },
    include: [
      'test/{api,net/rpc}/**/*.test.ts',
      'test/{member,system}/**/{audit-log,connection-limits,listeners,tls}.slow.test.ts',
    ],
    exclude: ['**/fuzz.*'],
  },
}

export default defineConfig({
  test: {
    maxWorkers: cores,
    coverage: {
      exclude: ['{dist,examples,scripts,test}/**', '**/generated/**'],
      reporter: ['text-summary', 'html', 'json'],
      reportOnFailure: true,
    },
    // Vitest's own choice omits each file's time in some environments.
    reporters: [
      'default',
      new FileReporter(),
      ...(process.env.GITHUB_ACTIONS === 'true' ? ['github-actions'] : []),
    ],
    // Report only tests that are slow even for a busy machine.
    slowTestThreshold: 10_000,
    projects: Object.entries({ ...projects, ...(isProjectNamed ? repeats : {}) }).map(
      ([name, { exclude = [], ...options }]) => ({
        test: {
          ...options,
          name,
          exclude: [...defaultExclude, ...exclude, ...(coreOnly ? [rare] : [])],
        },
      }),
    ),
  },
})
