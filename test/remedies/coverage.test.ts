// A remedy that can destroy data is tested by following it. This finds those that no test follows.

import { parseSync } from 'rolldown/utils'
import { expect, test } from 'vitest'
import { read } from '../docs/pages.js'
import { sourceTexts, textsOf } from '../docs/source-texts.js'
import { listFiles, visit } from '../tidy/source-tree.js'

/** The sources of problems, startup errors and a member's hints. Errors in the settings change no data. */
const advising =
  /^src\/(domain\/problems|member(?!\/configuration)|extras|system|store\/engine|consensus)\//

const destructiveCommand =
  /--force|--replace\b|--restore-if-empty\b(?!:)|snapshot restore|metastore recover .* --from|member remove|accept-loss/
const destructiveStep =
  /(^|[.;:,] |\b(or|and|then) )(restore|force|replace|remove|delete|erase|wipe|discard|move) /i
const isRemedy = (text: string) => destructiveCommand.test(text) || destructiveStep.test(text)

/** Texts that have such words, but tell nobody to change a member's data. */
const harmless = [
  'restore in progress',
  'most changes of members need no new list',
  'remove --confirm-first-start',
  'omit --force-new-cluster on the next start',
  'ignoring --force-new-cluster',
  'ignores --force-new-cluster',
  '--force-new-cluster has no effect',
  '--force-new-cluster is set',
  '--replace is set',
]

/** The phrases with which the tests of this folder read a remedy. */
function openingsIn(path: string, source: string): string[] {
  const openings: string[] = []
  visit(parseSync(path, source).program, (node) => {
    if (node.type !== 'CallExpression' || node.callee.name !== 'remedyIn') return
    if (typeof node.arguments[1]?.value === 'string') openings.push(node.arguments[1].value)
  })
  return openings
}

const unfollowed = (texts: readonly string[], openings: readonly string[]) =>
  texts.filter((text) => isRemedy(text) && !openings.some((each) => text.includes(each)))

const messages = sourceTexts.filter(({ path }) => advising.test(path))

test('a new remedy is found until a test follows it', () => {
  const { literals } = textsOf(
    'a.ts',
    'fail(`\x24{path} is stale; delete it`); fail("start it with " + "--replace"); log("failed to delete a file")',
  )
  expect(unfollowed(literals, [])).toEqual(['… is stale; delete it', 'start it with --replace'])
  const openings = openingsIn('a.ts', "remedyIn(error.message, 'is stale'); expect('start it')")
  expect(unfollowed(literals, openings)).toEqual(['start it with --replace'])
})

test('a test follows every remedy that restores, forces, replaces, removes or deletes', () => {
  const openings = listFiles('test/remedies', (name) => name.endsWith('.ts')).flatMap((path) =>
    openingsIn(path, read(path)),
  )
  const missing = messages.flatMap(({ path, literals }) =>
    unfollowed(literals, [...openings, ...harmless]).map((text) => `${path}: ${text}`),
  )
  expect(missing).toEqual([])
})

test('every exemption is still needed', () => {
  const remedies = messages.flatMap(({ literals }) => literals.filter(isRemedy))
  expect(harmless.filter((each) => !remedies.some((text) => text.includes(each)))).toEqual([])
})
