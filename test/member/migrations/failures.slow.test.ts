import { cpSync, existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { ReplaceableLevelEngine } from '../../../src/store/engine/index.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { unpackCluster } from './old-cluster.js'
import { digestsOf, migrateMember } from './old-member.js'

/** `full disk` fails one step. `kill` also fails all later ones, so that nothing is cleaned up. */
type Failure = 'full disk' | 'kill'

const changingSteps = [
  'makeDirectory',
  'open',
  'rename',
  'remove',
  'syncDirectory',
  'write',
  'sync',
  'replacement',
  'add',
  'finish',
  'replaceBy',
]

/** Runs a migration with a failure injected at one file system or engine step. */
async function failAt(engine: string, directory: string, failingStep: number, failure: Failure) {
  const outcome = { hasFailed: false, isSwitching: false, error: undefined }
  let steps = 0
  const step = (): void => {
    if (steps++ !== failingStep && !(outcome.hasFailed && failure === 'kill')) return
    outcome.hasFailed = true
    throw Object.assign(new Error('injected'), { code: failure === 'kill' ? 'EIO' : 'ENOSPC' })
  }
  const targets = new WeakMap<object, object>()
  const failing = <T extends object>(target: T): T => {
    const proxy = new Proxy(target, {
      get(_, name: string) {
        const member = target[name]
        if (typeof member !== 'function') return member
        if (!changingSteps.includes(name)) return member.bind(target)
        return async (...args) => {
          if (args[1] !== 'read') step()
          const result = await member.apply(target, [
            targets.get(args[0]) ?? args[0],
            ...args.slice(1),
          ])
          return typeof result === 'object' ? failing(result) : result
        }
      },
    })
    targets.set(proxy, target)
    return proxy
  }
  const logger = {
    ...silentLogger,
    info: (line: string) => {
      outcome.isSwitching ||= line.startsWith('switching')
    },
    with: () => logger,
  }
  await migrateMember(engine, directory, {
    storage: { fileSystem: failing(systemFileSystem), directory },
    openEngine: async ({ folder }) => failing(await ReplaceableLevelEngine.open({ folder })),
    logger,
  }).catch((error) => {
    outcome.error = error
  })
  return outcome
}

describe.each([
  ['level', 'current'],
  ['memory', 'installing'],
])('a migration (%s, %s)', (engine, name) => {
  test.each<Failure>(['full disk', 'kill'])(
    'loses no data after a %s at any step',
    async (failure) => {
      await using folder = await temporaryFolder('migration')
      unpackCluster(engine, folder.path, [name])
      const directory = join(folder.path, 'copy')
      const reset = (): void => {
        rmSync(directory, { recursive: true, force: true })
        cpSync(join(folder.path, name), directory, { recursive: true })
      }
      reset()
      const old = await digestsOf(engine, directory)
      await migrateMember(engine, directory)
      const migrated = await digestsOf(engine, directory)

      let step = 0
      for (; ; step++) {
        reset()
        const { hasFailed, isSwitching, error } = await failAt(engine, directory, step, failure)
        if (!hasFailed) break
        expect(error, `step ${step}`).toBeDefined()
        if (failure === 'full disk') {
          expect(error.code, `step ${step}`).toBe('no-space')
          if (step > 0) expect(error.message).toMatch(/free about \d+ MiB/)
          expect(existsSync(join(directory, 'migration'))).toBe(false)
        }
        if (!isSwitching) expect(await digestsOf(engine, directory), `step ${step}`).toEqual(old)
        await migrateMember(engine, directory)
        expect(await digestsOf(engine, directory), `step ${step}`).toEqual(migrated)
        expect(existsSync(join(directory, 'migration'))).toBe(false)
      }
      expect(step).toBeGreaterThan(20)
    },
  )
})
