const project = (testEnvironment, enableGlobally) => ({
  displayName: `${testEnvironment}, fake timers installed ${enableGlobally ? 'before' : 'after'} the import`,
  testEnvironment,
  fakeTimers: { enableGlobally },
  testMatch: ['<rootDir>/*.test.cjs'],
})

/** The jsdom environment is a separate package. */
function environments() {
  try {
    require.resolve('jest-environment-jsdom')
    return ['node', 'jsdom']
  } catch {
    return ['node']
  }
}

module.exports = {
  globalSetup: 'metastore-server/jest',
  testTimeout: 60_000,
  projects: environments().flatMap((name) => [project(name, false), project(name, true)]),
}
