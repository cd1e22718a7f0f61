import { describe, expect, test } from 'vitest'
import { runCommand } from '../../src/cli/command.js'
import { Metastore } from '../../src/index.js'
import { coreOnly } from '../support/scope.js'
import { expectedToday } from './command-differences.js'
import { type Build, recordedCommands, runSession } from './command-replay.js'
import { releases } from './releases.js'

const today: Build = { runCommand, Metastore }

/** A member's size includes its random directory ID, whose encoding varies in length. */
function withoutSize(result) {
  if (!result.line.startsWith('status')) return result
  const stdout = result.stdout.replace(/(?<="sizeBytes":)\d+|\d+(?= B\b)/g, '<size>')
  return { ...result, stdout }
}

// The latest release has passed the recordings of those before it.
describe.each(coreOnly ? releases.slice(-1) : releases)(
  'command lines of $commit',
  ({ commit }) => {
    test.each(Object.entries(recordedCommands(commit)))('%s', async (_, recorded) => {
      const expected = recorded.map((result) => expectedToday(commit, result))
      expect((await runSession(today, recorded)).map(withoutSize)).toEqual(
        expected.map(withoutSize),
      )
    })
  },
)

test('notices reworded output and a changed exit code', async () => {
  const recorded = (recordedCommands('cf88cca').keys ?? []).slice(0, 1)
  expect(await runSession(today, recorded)).toEqual(recorded)
  const planted: Build['runCommand'][] = [
    (process) => runCommand(process).finally(() => process.stdout.write('Done\n')),
    (process) => runCommand(process).then(() => 1),
  ]
  for (const broken of planted) {
    expect(await runSession({ Metastore, runCommand: broken }, recorded)).not.toEqual(recorded)
  }
})
