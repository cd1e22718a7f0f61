import { expect, test } from 'vitest'
import { unannouncedBreaks, upgradeSteps } from './breaks.js'

const recorded = new Map([
  ['command export', ['--at', '--from']],
  ['ignored-flag', ['--v2']],
  ['type Hidden', ['size']],
])

function breaks(changes, text = '') {
  const groups = Object.entries({ ...Object.fromEntries(recorded), ...changes })
  const current = new Map(groups.filter(([, names]) => names))
  const changelog = `## 2.0.0\n\n${text}\n\n## 1.0.0 (2026-01-01)\n\n${step('`export --from`')}\n`
  return unannouncedBreaks(recorded, current, upgradeSteps(changelog, '1.0.0'))
}

const step = (text) => `### Before you upgrade\n\n- ${text}`
const withoutFlag = { 'command export': ['--at'] }

test.each([
  ['only an earlier release names it', ''],
  ['a step names it for another command', step('`recover --from`')],
  ['a step names a longer flag', step('`export --from-file`')],
  ['two steps each name a part', step('`export`\n- `--from`')],
  ['it is not an upgrade step', '### Fixed\n\n- `export --from`'],
])('a removal is a break if %s', (_, text) => {
  expect(breaks(withoutFlag, text)).toEqual(['command export: --from'])
})

test('an upgrade step covers a flag, or a whole command', () => {
  expect(breaks(withoutFlag, step('**`export` has lost\n  `--from URL`.**'))).toEqual([])
  expect(breaks({ 'command export': undefined })).toEqual(['command export'])
  expect(breaks({ 'command export': undefined }, step('`export`'))).toEqual([])
})

test('an ignored flag may gain an effect, and a supporting type another name', () => {
  expect(breaks({ 'ignored-flag': [], 'server-flag': ['--v2'] })).toEqual([])
  expect(breaks({ 'type Hidden': undefined, 'type Other': ['more', 'size'] })).toEqual([])
  expect(breaks({ 'type Hidden': undefined, 'type Other': ['more'] })).toEqual(['type Hidden'])
})
