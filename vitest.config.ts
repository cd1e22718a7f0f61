import { readdirSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig, type TestUserConfig } from 'vitest/config'
import { effort } from './test/support/effort.js'

const cores = availableParallelism()

/** Unless a project is named, each file runs once, in the project that it belongs to. */
const isProjectNamed = process.argv.some((word) => word.startsWith('--project'))
const repeated = (patterns: string[]) => (isProjectNamed ? patterns : [])

const isolated = {
  globalSetup: ['test/runner/global-setup.ts'],
  setupFiles: ['test/runner/process-setup.ts'],
}

// Reloading Vitest and the sources for each file takes longer than running most files.
const shared = { ...isolated, isolate: false, testTimeout: 60_000, hookTimeout: 60_000 }

// The default of one second is too short for a busy machine.
const expect = { poll: { timeout: 20_000 } }

const ordinary = {
  ...shared,
  expect,
  testTimeout: 120_000 * Math.max(1, effort),
  // Keeps transformed modules between runs, keyed by their contents. `npm ci` clears the cache.
  experimental: { fsModuleCache: true },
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
const kubernetes = {
  ...isolated,
  ...workers(Math.max(1, cores - 1)),
  testTimeout: 180_000,
  hookTimeout: 180_000,
}
const packaged = {
  ...withSetup('test/package/global-setup.ts'),
  ...workers(Math.min(2, cores)),
  // An install from a git URL fetches the build tools and runs the build.
  testTimeout: 300_000,
  hookTimeout: 300_000,
}

/** Folders that need other programs. Their files need no `.slow` in their names. */
const suites = ['test/{browser,compat,guest,kubernetes,package,power-loss,s3,upgrade/clusters}/**']

/** Folders whose tests use no real time, socket or process. */
const simulated = 'test/{sim,consensus/raft,store/mvcc,store/auth/permissions,wire}'

/** The test files with random cases, of which `npm test` runs only a tenth. */
const random = readdirSync(join(import.meta.dirname, 'test'), { recursive: true, encoding: 'utf8' })
  .map((path) => `test/${path.replaceAll('\\', '/')}`)
  .filter((path) => /(?<!\.slow)\.test\.ts$/.test(path))
  .filter((path) => readFileSync(join(import.meta.dirname, path), 'utf8').includes('/effort.js'))

/** Tests that take long and that few changes can break. Only `.ci/extended` runs them. */
const rare = {
  slow: [
    'test/**/{release-script,watch-load,certificate-fuzz,completion,sim-command}.slow.test.ts',
    'test/api/grpc/{lock-waiters,reflection,fuzz/fuzz}.slow.test.ts',
    'test/api/{http/slow-headers,overload/overload}.slow.test.ts',
    'test/archive/format/cleanup/merge-limits.rare.test.ts',
    'test/{cli/limits,cli/undo-limits,cli/watch-delivery,client/network,transfer/limits}.slow.test.ts',
    'test/consensus/driver/proposals/distant-members.rare.test.ts',
    'test/embed/{any-arguments,embedded-cluster}.slow.test.ts',
    'test/embed/testing/{metastore-cluster,run-server}.slow.test.ts',
    'test/net/http2/slow-clients.rare.test.ts',
    'test/remedies/*.real.slow.test.ts',
    'test/store/{backup/bolt-file,engine/space-reclaimer}.slow.test.ts',
    'test/topics/controller/absurd-requests.rare.test.ts',
  ],
  cluster: ['test/cluster/{script,keyboard,damaged-table,five-members,deploy/*}.slow.test.ts'],
  compat: [
    'test/compat/{backup,etcd3,http2}/*.test.ts',
    'test/compat/{client-streams,export-nginx,differential/finds-differences}.test.ts',
  ],
  kubernetes: ['test/kubernetes/migration.rare.test.ts'],
  package: ['test/package/{alias,install,library}.test.ts'],
}

type Projects = Record<string, TestUserConfig>

/** A project for a folder, and one named `NAME-rare` for its rare tests. */
const withRare = (name: keyof typeof rare, options: TestUserConfig): Projects => ({
  [name]: { ...options, include: [`test/${name}/**/*.test.ts`], exclude: rare[name] },
  [`${name}-rare`]: { ...options, include: rare[name] },
})

const fast = {
  ...ordinary,
  include: ['test/**/*.test.ts'],
  exclude: ['**/*.slow.test.ts', 'test/cluster/**', ...suites],
}

/** Each test file belongs to exactly one of these. */
const projects: Projects = {
  fast,
  slow: {
    ...ordinary,
    include: ['test/**/*.slow.test.ts', ...repeated(random)],
    exclude: ['test/{bench,cluster}/**', `${simulated}/**`, ...suites, ...rare.slow],
  },
  'slow-rare': { ...ordinary, include: rare.slow },
  simulation: {
    ...ordinary,
    include: [`${simulated}/**/*.slow.test.ts`, ...repeated([`${simulated}/**/*.test.ts`])],
    // `.ci/run` runs these at low priority.
    testTimeout: Math.max(900_000, ordinary.testTimeout),
    hookTimeout: 900_000,
  },
  bench: { ...ordinary, include: ['test/bench/**/*.slow.test.ts'] },
  ...withRare('cluster', cluster),
  ...withRare('compat', compat),
  ...withRare('kubernetes', kubernetes),
  ...withRare('package', packaged),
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
  // The fast tests that neither `slow` nor `simulation` repeats.
  'fast-only': { ...fast, exclude: [...fast.exclude, `${simulated}/**`, ...random] },
  'grpc-js-member': {
    ...ordinary,
    env: grpcJs,
    include: [
      'test/{api/grpc,member,cli,client,embed}/**/*.test.ts',
      'test/api/http/protocols.test.ts',
    ],
    exclude: ['test/member/{configuration,migrations,data-directory}/**'],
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
    exclude: ['**/{examples,finds-differences}.*'],
  },
  'io-threads': {
    ...ordinary,
    env: { METASTORE_TEST_IO_THREADS: '2' },
    include: [
      'test/{api/*,net/rpc}/*.test.ts',
      'test/member/{audit-log,connection-limits,listeners,tls}.slow.test.ts',
    ],
  },
}

export default defineConfig({
  test: {
    maxWorkers: cores,
    // Report only tests that are slow even for a busy machine.
    slowTestThreshold: 10_000,
    projects: Object.entries({ ...projects, ...(isProjectNamed ? repeats : {}) }).map(
      ([name, options]) => ({ test: { ...options, name } }),
    ),
  },
})
