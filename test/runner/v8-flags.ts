/**
 * V8's flags for a process that runs tests. Most of what they allocate dies young, and every core
 * already has such a process, so helper threads would only wait for each other.
 */
export const leanCollection = ['--min-semi-space-size=64', '--single-threaded-gc']

/**
 * For tests that move much data. By default, V8 collects the whole heap, with every loaded module,
 * after each 64 MB of buffers. Node does not start with an unknown flag, and this one may not last.
 */
export const rareCollection = [
  ...leanCollection,
  '--initial-old-space-size=512',
  ...(process.versions.v8.startsWith('14.6.')
    ? ['--external-memory-accounted-in-global-limit']
    : []),
]
