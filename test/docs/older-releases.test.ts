import { expect, test } from 'vitest'
import { isOlder, metastoreVersion } from '../../src/base/version.js'
import { releases } from '../upgrade/releases.js'
import { manual, read } from './pages.js'

const upgradePage = 'docs/operations/upgrade.md'
const older = [...read('CHANGELOG.md').matchAll(/^## (\d+\.\d+\.\d+)/gm)]
  .map(([, version]) => version)
  .filter((version) => isOlder(version, metastoreVersion))
const series = older.map((version) => version.replace(/\.\d+$/, ''))
const anyOf = (texts: string[]) => `(${texts.join('|').replaceAll('.', '\\.')})`

/** A bare `0.5` is a number, so a series counts only with `.x` or after a word such as "release". */
const versions = [
  anyOf(older),
  `${anyOf(series)}\\.x`,
  `(metastore|release|version) ${anyOf(series)}`,
  `(before|predates) ${anyOf([metastoreVersion])}`,
]
const commits = releases.map(({ commit }) => commit)
const olderRelease = new RegExp(
  `(?<![\\d.])(${versions.join('|')})(?!\\.?\\d)|\\b${anyOf(commits)}`,
  'i',
)

test.each([
  ['if your unit predates 0.6.0.', true],
  ['an archive from v0.2.0 or earlier', true],
  ['metastore-0.5.0-linux-x64.tar.gz', true],
  ['from 0.1.x', true],
  ['Release 0.4 was slower', true],
  ['measured at 5ce39194', true],
  [`members before ${metastoreVersion}`, true],
  [`metastore ${metastoreVersion}`, false],
  ['http://10.0.1.0:2379, 10.1.0.1 and 0.1.0.7', false],
  ['0.4 MB, 10.5.0 and etcd 3.6.0', false],
])('"%s" names an older release: %s', (line, expected) => {
  expect(olderRelease.test(line)).toBe(expected)
})

test('in the README and the manual, only the upgrade page names an older release', () => {
  const found = ['README.md', ...manual]
    .filter((page) => page !== upgradePage)
    .flatMap((page) =>
      read(page)
        .split('\n')
        .filter((line) => olderRelease.test(line))
        .map((line) => `${page}: ${line}`),
    )
  expect(found).toEqual([])
})
