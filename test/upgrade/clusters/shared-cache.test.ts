import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { builtRelease, run } from '../released-builds.js'
import { cacheAt, stableKeys, untriedKeys } from '../shared-cache.js'
import { testedReleases } from './tested-releases.js'

test.each(testedReleases.filter(({ version }) => version === '0.11.0'))(
  '$version starts in an outage with the keys that this build cached last',
  async ({ commit }) => {
    const main = join(await builtRelease(commit), 'dist', 'main.js')
    await using folder = await temporaryFolder('cache')
    const path = join(folder.path, 'cache')
    const start = async (flags: string) => {
      const words = `run --endpoints 127.0.0.1:${await freePorts(1)} --prefix web/ ${flags}`
      return run(folder.path, process.execPath, main, ...`${words} -- printenv A`.split(' '))
    }
    await cacheAt(path, 'rolling').write(stableKeys)
    expect(await start('--cache-file cache --report live/ --on-change rolling')).toBe('old')
    await cacheAt(path, 'plain').write(untriedKeys)
    expect(await start('--cache-file cache')).toBe('new')
  },
)
