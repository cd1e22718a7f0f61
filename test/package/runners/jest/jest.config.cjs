const project = (testEnvironment, enableGlobally) => ({
  displayName: `${testEnvironment}, fake timers installed ${enableGlobally ? 'before' : 'after'} the import`,
  testEnvironment,
  fakeTimers: { enableGlobally },
  testMatch: ['<rootDir>/*.test.cjs'],
})

module.exports = {
  globalSetup: 'metastore-server/jest',
  testTimeout: 60_000,
  projects: ['node', 'jsdom'].flatMap((name) => [project(name, false), project(name, true)]),
}
