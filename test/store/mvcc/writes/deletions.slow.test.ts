import { afterEach, describe, expect, test } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { type ApplyOutcome, encodeRows, KeyValueState } from '../../../../src/store/mvcc/index.js'
import { Command, DeleteRangeRequest, EventType, PutRequest } from '../../../../src/wire/index.js'
import { RecordingEngine } from '../recording-engine.js'
import { bytes, operation, type PastEvent, StateHarness } from '../state-harness.js'

const lease = 7n
/** Enough keys for several scan chunks, some containing zero bytes. */
const keys = Array.from({ length: 1500 }, (_, index) =>
  index % 10 === 0 ? `k${number(index)}\0` : `k${number(index)}`,
)

function number(index: number): string {
  return String(index).padStart(4, '0')
}

function textOf(index: number): string {
  return index % 100 === 3 ? `${index} `.repeat(1200) : `value of ${index}`
}

const opened: StateHarness[] = []
afterEach(async () => {
  for (const harness of opened.splice(0)) await harness.close()
})

async function filled(kind: 'memory' | 'level'): Promise<StateHarness> {
  const harness = await StateHarness.open(kind)
  opened.push(harness)
  await harness.apply(operation.grant(lease))
  for (const [index, key] of keys.entries()) {
    await harness.apply(operation.put(key, textOf(index), index % 3 === 0 ? lease : 0n))
  }
  return harness
}

/** The outcome's watch events, in the format of history events. */
function told(outcome: ApplyOutcome | undefined): PastEvent[] {
  return (outcome?.events ?? []).map(({ type, kv, prevKv }) => ({
    type: type === EventType.PUT ? 'put' : 'delete',
    key: kv.key.toString('latin1'),
    value: kv.value.toString('latin1'),
    previous: prevKv?.value.toString('latin1'),
    revision: kv.modRevision,
  }))
}

describe.each(['memory', 'level'] as const)('a deletion of many keys (%s)', (kind) => {
  test('is one revision in key order, with identical live and historical events', async () => {
    const harness = await filled(kind)
    if (kind === 'level') await harness.reopen()
    const [from, to] = [100, 1400]
    const outcome = await harness.apply(
      operation.deleteRange(keys[from] as string, keys[to] as string),
    )
    const revision = outcome?.revision ?? 0
    const expected = keys.slice(from, to).map((key, at) => ({
      type: 'delete',
      key,
      value: '',
      previous: textOf(from + at),
      revision,
    }))
    expect(outcome?.response).toMatchObject({ deleted: to - from, prevKvs: [] })
    expect(told(outcome)).toEqual(expected)

    const all = { key: 'k', rangeEnd: 'l' }
    const left = keys.filter((_, index) => index < from || index >= to)
    // Read both before and after the rows reach the disk.
    for (const isStored of [false, true]) {
      if (isStored) await harness.reopen()
      expect(await harness.history(revision, revision)).toEqual(expected)
      expect(await harness.range({ ...all, countOnly: true })).toMatchObject({ count: left.length })
      expect((await harness.range(all)).values.map(({ key }) => key)).toEqual(left)
      expect((await harness.range({ ...all, revision: revision - 1 })).count).toBe(keys.length)
      const attached = await harness.state.attachedKeys(lease)
      expect(attached.map((key) => key.toString('latin1'))).toEqual(
        left.filter((key) => keys.indexOf(key) % 3 === 0),
      )
    }
  })

  test('leaves the same rows as individual deletions in a transaction', async () => {
    const together = await filled(kind)
    const apart = await filled(kind)
    const ranges = keys.map((key) => ({ kind: 'delete' as const, key, rangeEnd: '' }))
    const outcome = await together.apply(operation.deleteRange('k', 'l'))
    const expected = await apart.apply(operation.txn(ranges))
    expect(told(outcome)).toEqual(told(expected))
    const rows = await together.rowsNaming('')
    expect(rows).toEqual(await apart.rowsNaming(''))
    expect(await together.hash(0)).toBe(await apart.hash(0))
    const { revision } = together.state
    expect(await together.hash(revision)).toBe(await apart.hash(revision))
  })

  test('sees earlier puts of its transaction and is visible to later operations', async () => {
    const harness = await filled(kind)
    const [old = '', second = ''] = keys
    const outcome = await harness.apply(
      operation.txn([
        { kind: 'put', key: 'k0000 new', value: '1' },
        { kind: 'put', key: old, value: '2' },
        { kind: 'delete', key: 'k', rangeEnd: 'l' },
        { kind: 'put', key: second, value: '3' },
      ]),
    )
    const events = told(outcome)
    const deletions = events.slice(2, -1)
    expect(deletions.map(({ key }) => key)).toEqual([...keys, 'k0000 new'].sort())
    expect(deletions.find(({ key }) => key === old)?.previous).toBe(textOf(0))
    expect(deletions.find(({ key }) => key === 'k0000 new')?.previous).toBeUndefined()
    expect(events.at(-1)).toMatchObject({ type: 'put', key: second, previous: undefined })
    const { revision } = harness.state
    expect((await harness.history(revision, revision)).map(({ key }) => key)).toEqual(
      events.map(({ key }) => key),
    )
    const { values, count } = await harness.range({ key: 'k', rangeEnd: 'l' })
    expect(values).toMatchObject([{ key: second, value: '3', version: 1 }])
    expect(count).toBe(1)
  })

  test('is rolled back when its transaction is rejected', async () => {
    const harness = await filled(kind)
    const before = await harness.rowsNaming('')
    const refused = await harness.apply(operation.deleteThenKeepValue(keys[5] as string))
    expect(refused?.response).toMatchObject({ code: 'key-not-found' })
    expect(await harness.rowsNaming('')).toEqual(before)
    expect((await harness.range({ key: 'k', rangeEnd: 'l', countOnly: true })).count).toBe(1500)
  })
})

test('a small deletion does not yield', async () => {
  let pauses = 0
  const state = await KeyValueState.open(new MemoryEngine(), { pause: async () => void pauses++ })
  let index = 0
  const put = (keyCount: number): void => {
    for (let at = 0; at < keyCount; at++) {
      const request = PutRequest.create({ key: bytes(`a${number(at)}`) })
      state.apply(++index, 1, Command.create({ put: request }))
    }
    state.commit()
  }
  const deletion = Command.create({
    deleteRange: DeleteRangeRequest.create({ key: bytes('a'), rangeEnd: bytes('b') }),
  })
  put(1023)
  expect(state.apply(++index, 1, deletion)).not.toBeInstanceOf(Promise)
  state.commit()
  put(2500)
  expect(await state.apply(++index, 1, deletion)).toMatchObject({ response: { deleted: 2500 } })
  expect(pauses).toBe(2)
})

/** The snapshot that a follower would receive. */
async function snapshotOf(engine: RecordingEngine): Promise<Buffer> {
  const view = engine.view()
  const chunks: Buffer[] = []
  for await (const chunk of encodeRows(view)) chunks.push(chunk)
  view.close()
  return Buffer.concat(chunks)
}

test('a large deletion is atomic across a crash, and its final commit stays small', async () => {
  const engine = new RecordingEngine()
  const crashes: number[] = []
  const sent: Buffer[] = []
  const pause = async () => {
    crashes.push(engine.commits.length)
    sent.push(await snapshotOf(engine))
  }
  const state = await KeyValueState.open(engine, { pause })
  for (let at = 0; at < 3000; at++) {
    state.apply(at + 1, 1, operation.put(`k${number(at)}`, 'x', 0n))
    state.commit()
  }
  const before = await state.hashKeyValues(0, async () => {})
  const deletion = operation.deleteRange('k', 'l')
  crashes.length = 0
  sent.length = 0
  const sentBefore = await snapshotOf(engine)
  await state.apply(3001, 1, deletion)
  state.commit()
  expect(crashes.length).toBe(2)
  expect(sent).toEqual([sentBefore, sentBefore])
  for (const [changes] of engine.commits.slice(3000)) expect(changes.size).toBeLessThan(1100)
  for (const crash of crashes) {
    const left = RecordingEngine.after(engine.commits.slice(0, crash))
    const again = await KeyValueState.open(left)
    expect(await again.hashKeyValues(0, async () => {})).toEqual(before)
    expect((await left.allRows()).filter((row) => row.startsWith('h')).length).toBe(3000)
    await again.apply(3001, 1, deletion)
    again.commit()
    expect(await left.allRows()).toEqual(await engine.allRows())
  }
})
