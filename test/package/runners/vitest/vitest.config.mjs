const project = (name, setupFiles) => ({
  test: { name, setupFiles, include: ['*.test.mjs'], testTimeout: 60_000 },
})

// biome-ignore lint/style/noDefaultExport: Vitest requires it
export default {
  test: {
    globalSetup: 'metastore-server/vitest',
    projects: [
      project('fake timers installed after the import', []),
      project('fake timers installed before the import', ['./fake-timers.mjs']),
    ],
  },
}
