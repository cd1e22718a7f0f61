// During a rolling upgrade, 0.10.0 gets the rows, commands and archive files of 0.11.0.

import { expect, test } from 'vitest'
import { connect } from '../../../src/client.js'
import { engineNames, startMember } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { unpackFixture } from '../fixture.js'
import { builtRelease, run } from '../released-builds.js'
import { testedReleases } from './tested-releases.js'

const previous = testedReleases.filter(({ version }) => version === '0.10.0')

test.each(previous)('$version opens the member rows of 0.11.0', async ({ commit }) => {
  const entryPoint = `${await builtRelease(commit)}/dist/main.js`
  for (const engine of engineNames) {
    await using folder = await temporaryFolder('upgrade')
    unpackFixture('member-rows-0.11.0', engine, folder.path)
    await using member = await startMember({ entryPoint, engine, dataDirectory: folder.path })
    await using client = connect([member.endpoint])
    expect(await client.get('key')).toBe('value')
  }
})

test.each(previous)('$version verifies an archive of 0.11.0', async ({ commit }) => {
  const entryPoint = `${await builtRelease(commit)}/dist/main.js`
  await using folder = await temporaryFolder('upgrade')
  unpackFixture('archive-fields-0.11.0', 'level', folder.path)
  const command = (line: string) =>
    run(folder.path, process.execPath, entryPoint, ...line.split(' '))
  for (const archive of ['open', 'declined', 'restored']) {
    expect(await command(`snapshot list ${archive} --verify`)).not.toContain('damaged')
    expect(await command(`export key --from ${archive}`)).toContain('value')
  }
})
