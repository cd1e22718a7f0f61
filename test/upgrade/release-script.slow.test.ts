import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { temporaryFolder } from '../support/temporary-folder.js'

/** Stands in for npm and the CI scripts. It logs its call, and fails if the call matches FAIL. */
const stub = `#!/usr/bin/env bash
call="\${0##*/} $*"
echo "$call" >>calls.log
[[ -z $FAIL || $call != $FAIL* ]] || exit 1
archive=metastore-1.2.3-${process.platform}-${process.arch}.tar.gz
case $call in
  'npm pack'*) echo tarball >release/server-1.2.3.tgz ;;
  *build:archive) cd release && echo archive >$archive && sha256sum $archive >$archive.sha256 ;;
  *record-release*) echo "$4" >test/upgrade/recording ;;
esac`

const ready = {
  'scripts/release.sh': readFileSync(new URL('../../scripts/release.sh', import.meta.url)),
  '.ci/run': stub,
  '.ci/extended': stub,
  'bin/npm': stub,
  '.gitignore': 'release/\ncalls.log\n',
  'package.json': '{"name":"server","version":"1.2.3"}',
  'package-lock.json': '{"version":"1.2.3"}',
  'src/base/version.ts': "export const metastoreVersion: string = '1.2.3'\n",
  'test/upgrade/releases.json': '[{ "version": "1.2.2" }]',
  'CHANGELOG.md': '# Changelog\n\n## 1.2.3 (2026-03-01)\n\n- New.\n\n## 1.2.2\n\n- Old.\n',
}

async function repository(changes = {}) {
  const { path: cwd, remove } = await temporaryFolder('release')
  onTestFinished(remove)
  const write = (path, text) => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true })
    writeFileSync(join(cwd, path), text, { mode: 0o755 })
  }
  for (const [path, text] of Object.entries({ ...ready, ...changes })) write(path, text)
  const env = { PATH: `${join(cwd, 'bin')}:${process.env.PATH}`, GIT_CONFIG_NOSYSTEM: '1' }
  const git = (...args) => execFileSync('git', args, { cwd, env, encoding: 'utf8' }).trim()
  git('init', '--quiet', '--initial-branch=main')
  git('config', 'user.name', 'Test')
  git('config', 'user.email', 'test@example.test')
  git('add', '.')
  git('commit', '--quiet', '--message=Prepare')
  const release = (args = ['1.2.3'], FAIL = '') =>
    spawnSync('scripts/release.sh', args, { cwd, env: { ...env, FAIL }, encoding: 'utf8' })
  const calls = () => readFileSync(join(cwd, 'calls.log'), 'utf8').trim().split(/ ?\n/)
  return { git, write, release, calls }
}

test('a release tags the tested commit, and commits its recording', async () => {
  const { git, release, calls } = await repository()
  const commit = git('rev-parse', 'HEAD')
  expect(release()).toMatchObject({ status: 0, stderr: '' })
  expect(calls()).toEqual([
    'run',
    'extended',
    'npm pack --pack-destination release',
    'npm run build:archive',
    `npm run record-release -- ${commit}`,
    'npm test',
  ])
  expect(git('rev-parse', 'v1.2.3^{commit}')).toBe(commit)
  expect(git('show', 'HEAD:test/upgrade/recording')).toBe(commit)
  expect(git('status', '--porcelain')).toBe('')

  expect(release(['--check', '1.2.3']).stderr).toContain('v1.2.3 already exists')
  git('checkout', '--quiet', 'v1.2.3')
  expect(release(['--check', '1.2.3']).status).toBe(0)
  expect(release().stderr).toContain('v1.2.3 already exists')
})

test.each([
  ['package.json', '{"version":"1.2.2"}', 'package.json has version 1.2.2'],
  ['package-lock.json', '{"version":"1.2.2"}', 'package-lock.json has version 1.2.2'],
  ['src/base/version.ts', "const metastoreVersion = '1.2.2'", 'version.ts has version 1.2.2'],
  ['test/upgrade/releases.json', '[{ "version": "1.2.3" }]', 'already released'],
  ['CHANGELOG.md', '## 1.2.3\n- New.', 'with the release date'],
  ['CHANGELOG.md', '## 1.2.3 (2026-02-30)\n- New.', 'with the release date'],
  ['CHANGELOG.md', '## 1.2.3 (2026-03-01)\n### Added\n## 1.2.2\n- Old.', 'lists no changes'],
  ['.ci/run', '#!/bin/sh\necho >>package.json', 'uncommitted changes'],
  ['.ci/run', '#!/bin/sh\ngit commit -qm Later --allow-empty', 'HEAD moved'],
  ['bin/npm', '#!/bin/sh', 'missing or damaged'],
])('no tag is created if %s is %j', async (path, text, message) => {
  const { git, release } = await repository({ [path]: text })
  expect(release()).toMatchObject({ status: 1, stderr: expect.stringContaining(message) })
  expect(git('tag')).toBe('')
})

test.each(['run', 'npm run record-release'])('a release can follow a failed %s', async (call) => {
  const { git, release } = await repository()
  expect(release(['1.2.3'], call).stderr).toContain('v1.2.3 was not created')
  expect(git('tag')).toBe('')
  expect(release().status).toBe(0)
})

test('an untracked file or a malformed version is rejected', async () => {
  const { write, release } = await repository()
  expect(release(['v1.2.3']).status).toBe(2)
  write('src/new.ts', '')
  expect(release().stderr).toContain('?? src/new.ts')
})
