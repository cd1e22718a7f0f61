import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { root } from '../../../scripts/build/entries.js'
import { apiPage } from '../../../scripts/generate/api-page.js'
import { flagsPage } from '../../../scripts/generate/flags-page.js'
import { routesPage } from '../../../scripts/generate/routes-page.js'
import { runCommand } from '../../../src/cli/command.js'
import { Metastore, messages } from '../../../src/index.js'
import { startMember } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { releases } from '../releases.js'
import { unannouncedBreaks, upgradeSteps } from './breaks.js'
import { namesOf } from './names.js'
import { outputNames } from './output.js'
import { apiPageNames, flagsPageNames, routesPageNames } from './pages.js'
import { protoNames } from './protos.js'
import { readRecording } from './recording.js'

const read = (file) => readFileSync(join(root, file), 'utf8')
const { version, names: recorded } = readRecording()

async function servedPaths(paths) {
  await using folder = await temporaryFolder('manual')
  await using member = await startMember({ engine: 'memory', dataDirectory: folder.path })
  const served = []
  for (const path of paths) {
    const response = await fetch(`http://${member.endpoint}${path}`)
    await response.body?.cancel()
    if (response.ok) served.push(path)
  }
  return served
}

function isExported(group) {
  const [, subpath] = group.split('entry metastore-server')
  return subpath === undefined || `.${subpath}` in JSON.parse(read('package.json')).exports
}

test('the recording is that of the latest release', () => {
  expect(version).toBe(releases.at(-1).version)
})

test(`what the manual of ${version} shows still works, or has an upgrade step`, async () => {
  const current = namesOf([
    ...flagsPageNames(flagsPage()),
    ...(await outputNames({ runCommand, Metastore })),
    ...routesPageNames(routesPage()),
    ...protoNames(root),
    ['path', await servedPaths(recorded.get('path'))],
    ...[...apiPageNames(apiPage())].filter(([group]) => isExported(group)),
    ['export messages', Object.keys(messages)],
  ])
  const steps = upgradeSteps(read('CHANGELOG.md'), version)
  expect(unannouncedBreaks(recorded, current, steps)).toEqual([])
})
