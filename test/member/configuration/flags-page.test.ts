import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { flagsPage, flagsPagePath } from '../../../scripts/generate/flags-page.js'
import { commandTree } from '../../../src/cli/parsing/command-line.js'
import { projectRoot } from '../../tidy/source-tree.js'

test('docs/reference/flags.md is up to date (run `npm run generate` if not)', () => {
  expect(readFileSync(join(projectRoot, flagsPagePath), 'utf8')).toBe(flagsPage())
})

test('the flag reference lists the same flags as --help', () => {
  const [supported = ''] = flagsPage().split('## Ignored etcd flags')
  expect(flagsIn(supported, /^\| `(?:-h, )?--([a-z-]+)/gm)).toEqual(
    flagsIn(commandTree().helpInformation(), /^ {2}(?:-h, )?--([a-z-]+)/gm),
  )
})

test('the connection flags are listed once, and linked from the commands that take them', () => {
  const sections = flagsPage().split(/^#+ /m)
  const section = (title: string) => sections.find((text) => text.startsWith(`${title}\n`))
  expect(sections.filter((text) => text.includes('--dial-timeout <'))).toEqual([
    section('Connection flags'),
  ])
  expect(section('metastore get')).toContain('(#connection-flags)')
  expect(section('metastore version')).not.toContain('(#connection-flags)')
})

function flagsIn(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].flatMap(([, flag]) => flag ?? []).sort()
}
