import { writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { isOlder } from '../../src/base/version.js'
import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { startedSets } from './flag-set-samples.js'
import { interpret, type Reader, recordedFlagSets } from './flag-sets.js'
import { type Release, releases } from './releases.js'

/** The present names of configuration fields. The fields are internal, so they may be renamed. */
const renamed: Readonly<Record<string, string>> = { hasPage: 'hasWebUi' }

/** The fields of deprecated flags, and one that no flag could set. */
const retired = /^((rangeCache|rangeCacheFile|keyFacts)Bytes|ioThreadsAlwaysActive|replaceAfterMs)$/

/** What OLD-UPGRADES.md lists as changed in 0.3.0. It cannot be undone without breaking 0.3.0. */
function changedIn030(path: string, was: unknown, now: unknown, set: string, warnings: string) {
  if (path === 'rowCacheBytes') return now === null && !/row.cache.bytes/i.test(set)
  if (path === 'corruptionChecks.compactionMs') return /compact.hash.check.enabled/i.test(set)
  return warnings.includes(`0${was} is octal for ${now}`)
}

/** Returns a line for each recorded set that `read` rejects, and for each value that differs. */
function breaksOf({ commit, version }: Release, read: Reader): string[] {
  const recorded = recordedFlagSets(commit)
  expect(recorded.length).toBeGreaterThan(50)
  return recorded.flatMap(({ means: changes, ...set }) => {
    const label = JSON.stringify(set)
    try {
      const { means, warnings } = interpret(read, set)
      return Object.entries({ ...recorded[0]?.means, ...changes }).flatMap(([path, was]) => {
        const now = means[renamed[path] ?? path] ?? null
        if (now === was || retired.test(path)) return []
        const isKnown =
          isOlder(version, '0.3.0') && changedIn030(path, was, now, label, warnings.join())
        return isKnown ? [] : [`${label}: ${path} was ${was}, and is ${now}`]
      })
    } catch (error) {
      return [`${label}: ${error}`]
    }
  })
}

test.each(releases)(
  'the settings of $version ($commit) are accepted and mean the same',
  (release) => {
    expect(breaksOf(release, readInvocation)).toEqual([])
  },
)

test('planted breaks are found: a rejected flag, a lost variable, a misread file, a new default', () => {
  const broken: Reader = ({ words, environment, readFile }) =>
    readInvocation({
      words: words.map((word) => word.replace('--wal-dir', '--log-dir')),
      environment: { ETCD_MAX_LEARNERS: '2', ...environment, ETCD_NAME: '' },
      readFile: (path) => readFile(path).replace('max-txn-ops: 20', 'max-txn-ops: 21'),
    })
  const breaks = breaksOf(releases.at(-1) as Release, broken).join('\n')
  expect(breaks).toMatch(/--wal-dir=20.*unknown flag/)
  expect(breaks).toMatch(/ETCD_NAME.*name was 20, and is default/)
  expect(breaks).toContain('maxTxnOps was 20, and is 21')
  expect(breaks).toContain('{}: memberLimits.maxLearners was 1, and is 2')
})

test.each(startedSets)('a server starts, with a warning, on %j', async (set) => {
  const { words = [], environment = {}, file } = set
  await using folder = await temporaryFolder('flag-set')
  if (file !== undefined) await writeFile(join(folder.path, 'etcd.yaml'), file)
  // Programs find the command in this way in order to spawn it.
  const main = createRequire(join(import.meta.dirname, '../../package.json')).resolve(
    'metastore-server/main',
  )
  await using server = await StartedProcess.start({
    command: process.execPath,
    args: [main, ...(file === undefined ? words : ['--config-file', 'etcd.yaml'])],
    env: environment,
    cwd: folder.path,
    readyText: 'ready to serve client requests',
  })
  expect(server.output).toMatch(/"level":"warn".*must be/)
})
