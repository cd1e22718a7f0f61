import { expect, test, vi } from 'vitest'
import type { AppliedEntry } from '../../src/consensus/driver/index.js'
import { MemoryEngine } from '../../src/store/engine/index.js'
import { AppliedLog } from '../../src/store/index.js'
import { OperationCounts } from '../../src/store/operation-counts.js'
import { ReplicatedState } from '../../src/store/replicated-state.js'
import {
  AlarmAction,
  AlarmType,
  Command,
  PublishMember,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../src/wire/index.js'
import { SimulatedClock } from '../sim/simulated-clock.js'
import { bytes, putOp, rangeOp } from '../support/requests.js'

/** Builds the first log entry: a locally proposed transaction. */
function txnEntry(success: RequestOp[]): AppliedEntry {
  const command = Command.create({ txn: TxnRequest.create({ success }) })
  const payload = Command.encode(command)
  return { index: 1, term: 1, payload, attachment: { command }, respond() {}, reject() {} }
}

test('reads waiting for an entry fail if that entry fails', async () => {
  const pause = () => Promise.reject(new Error('broken'))
  const state = await ReplicatedState.open(new MemoryEngine(), { pause, keysPerTurn: 1 })
  const applying = state.apply([txnEntry([putOp('a', ''), putOp('b', ''), putOp('c', '')])])
  const reading = state.betweenEntries(() => 'read')
  await expect(applying).rejects.toThrow('broken')
  await expect(reading).rejects.toThrow('broken')
  await expect(state.betweenEntries(() => 'read')).rejects.toThrow('broken')
})

test('the log knows that a paused entry holds back a change of members', async () => {
  const pause = () => new Promise<void>((resolve) => setImmediate(resolve))
  const state = await ReplicatedState.open(new MemoryEngine(), { pause, keysPerTurn: 1 })
  const log = new AppliedLog({ maxBytes: 4096, readWal: () => undefined })
  state.recordIn(log)
  state.onMembers(() => log.setMembers([]))
  const long = txnEntry([putOp('a', ''), putOp('b', ''), putOp('c', '')])
  const payload = Command.encode(
    Command.create({ publishMember: PublishMember.create({ name: 'a' }) }),
  )
  void state.apply([
    { ...long, payload, attachment: undefined },
    { ...long, index: 2 },
  ])
  expect([log.last.index, log.membership.index]).toEqual([1, 0])
  await log.membershipKnown
  expect(log.membership.index).toBe(2)
})

test('a second listener does not replace the first', async () => {
  const state = await ReplicatedState.open(new MemoryEngine())
  const heard: string[] = []
  const alarm = Command.create({
    alarm: { action: AlarmAction.ACTIVATE, memberId: 1n, alarm: AlarmType.NOSPACE },
  })
  for (const name of ['a', 'b']) {
    state.onEvents(() => heard.push(`${name} events`))
    state.onResponses(() => heard.push(`${name} response`))
    state.onAlarms(() => heard.push(`${name} alarms`))
  }
  const entry = txnEntry([putOp('a', '')])
  await state.apply([
    entry,
    { ...entry, index: 2, payload: Command.encode(alarm), attachment: undefined },
  ])
  state.onAlarms(() => heard.push('c alarms'))
  expect(heard.join(', ')).toBe(
    'a events, b events, a response, b response, a alarms, b alarms, c alarms',
  )
  const counts = new OperationCounts(new SimulatedClock())
  state.countIn(counts)
  expect(() => state.countIn(counts)).toThrow('already being counted')
})

test('a write whose response is too large is still applied', async () => {
  const state = await ReplicatedState.open(new MemoryEngine())
  const counts = new OperationCounts(new SimulatedClock())
  state.countIn(counts)
  const ranges = new Array<RequestOp>(300).fill(rangeOp('a'))
  await state.apply([txnEntry([putOp('a', 'v'.repeat(1024 * 1024)), ...ranges])])
  expect([counts.succeeded('txn'), counts.transactions]).toEqual([1, 1])
})

test('large entries that change nothing make the engine durable, so that the WAL can drop them', async () => {
  const engine = new MemoryEngine()
  const flush = vi.spyOn(engine, 'flush')
  const state = await ReplicatedState.open(engine)
  const entry = txnEntry([rangeOp('a'.repeat(2 ** 20))])
  for (let index = 1; index <= 40; index++) await state.apply([{ ...entry, index }])
  expect(flush).toHaveBeenCalledTimes(2)
})

test.each([
  [
    'copy',
    RequestOp.create({ requestPut: PutRequest.create({ key: bytes('a'), ignoreValue: true }) }),
    2,
  ],
  ['return', rangeOp('a'), 0],
])(
  'small entries that %s a large value are applied a few at a time',
  async (_what, operation, flushes) => {
    const engine = new MemoryEngine()
    const flush = vi.spyOn(engine, 'flush')
    const reached: number[] = []
    const pause = async () => void reached.push(state.appliedIndex)
    const state = await ReplicatedState.open(engine, { pause })
    await state.apply([txnEntry([putOp('a', 'v'.repeat(3_000_000))])])
    await state.apply([2, 3, 4, 5, 6, 7, 8].map((index) => ({ ...txnEntry([operation]), index })))
    expect([reached, state.appliedIndex]).toEqual([[4, 7], 8])
    expect(flush).toHaveBeenCalledTimes(flushes)
  },
)
