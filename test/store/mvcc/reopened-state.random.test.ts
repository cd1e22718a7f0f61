import { expect, test } from 'vitest'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { type ApplyOutcome, KeyValueState } from '../../../src/store/mvcc/index.js'
import type { Command } from '../../../src/wire/index.js'
import { cases } from '../../support/effort.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Commands } from './random-commands.js'
import { StateHarness } from './state-harness.js'

/** The observable effects of a command. */
function seen(outcome: ApplyOutcome | undefined): unknown {
  const events = outcome?.events.map((event) => event.encoded.toString('latin1'))
  return { response: outcome?.response, revision: outcome?.revision, events }
}

test('a repeatedly reopened state behaves like one that stayed open', async () => {
  const commands = new Commands(seededRandom(cases(1000)))
  const lasting = await StateHarness.open('memory')
  const reopened = await StateHarness.open('memory')
  const both = async (command: Command) => {
    expect(seen(await reopened.apply(command))).toEqual(seen(await lasting.apply(command)))
  }
  for (let round = 0; round < cases(60); round++) {
    commands.narrow()
    for (let count = 0; count < 50; count++) await both(commands.any(lasting.state.revision))
    if (round % 3 === 0) await reopened.sweep()
    await reopened.reopen()
    expect(reopened.state.quota).toEqual(lasting.state.quota)
    expect(await reopened.hash(0)).toBe(await lasting.hash(0))
  }
  await lasting.close()
  await reopened.close()
})

test.each([
  [2, 'use the metastore version that wrote them'],
  [8, 'upgrade metastore'],
])('rows of format version %d are rejected', async (version, advice) => {
  const engine = new MemoryEngine()
  engine.commit(new Map([['m', Buffer.alloc(41, version)]]), 1)
  await expect(KeyValueState.open(engine)).rejects.toMatchObject({
    code: 'data-directory-unusable',
    message: `the stored rows have format version ${version}, but this release reads versions 3 to 7: ${advice}`,
  })
})
