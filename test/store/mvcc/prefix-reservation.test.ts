import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { KeyValueState, restoreContents } from '../../../src/store/mvcc/index.js'
import { prefixOwnerRow } from '../../../src/store/mvcc/rows/rows.js'
import { Command, CommandHeader, type RequestOp, TxnRequest } from '../../../src/wire/index.js'
import { deleteOp, putOp } from '../../support/requests.js'

const broker = '__metastore/brokers/0000000000000001'
const earlierVersion = CommandHeader.create()
const user = CommandHeader.create({ mayUseReservedPrefix: true, requiredVersion: '0.2.0' })
const topics = CommandHeader.create({ allRights: true, keepsTopics: true })

function commandOf(header: CommandHeader, operation: RequestOp): Command {
  return Command.create({ header, txn: TxnRequest.create({ success: [operation] }) })
}

/** Returns the error code, or `ok`. */
async function apply(state: KeyValueState, header: CommandHeader, operation: RequestOp) {
  const outcome = await state.apply(state.appliedIndex + 1, 1, commandOf(header, operation))
  state.commit()
  return outcome?.response instanceof MetastoreError ? outcome.response.code : 'ok'
}

async function restored(state: KeyValueState): Promise<KeyValueState> {
  const contents = state.capture(async () => {})
  const engine = new MemoryEngine()
  await restoreContents(engine, contents, { index: 1, term: 1 })
  contents.close()
  return KeyValueState.open(engine)
}

test('a write that an earlier version rejected stays rejected on replay', async () => {
  const state = await KeyValueState.open(new MemoryEngine())
  expect(await apply(state, earlierVersion, putOp(broker, 'x'))).toBe('reserved-key')
  expect(state.requiredVersion).toBe('0.1.0')
})

test('user keys block the first broker at apply time, even after a restart or restore', async () => {
  const engine = new MemoryEngine()
  const first = await KeyValueState.open(engine)
  expect(await apply(first, user, putOp(broker, 'x'))).toBe('ok')
  for (const state of [await restored(first), await KeyValueState.open(engine)]) {
    expect(state.reservation.isReserved).toBe(false)
    expect(state.requiredVersion).toBe('0.2.0')
    expect(await apply(state, topics, putOp(broker, '{}'))).toBe('reserved-prefix-in-use')
    expect(await apply(state, user, deleteOp(broker))).toBe('ok')
    expect(await apply(state, topics, putOp(broker, '{}'))).toBe('ok')
    expect(state.reservation.isReserved).toBe(true)
    expect(await apply(state, user, putOp(broker, 'x'))).toBe('reserved-key')
  }
})

test('the prefix stays reserved after the last broker, without ruling out a rollback', async () => {
  const engine = new MemoryEngine()
  const first = await KeyValueState.open(engine)
  await apply(first, topics, putOp(broker, '{}'))
  await apply(first, topics, deleteOp(broker))
  for (const state of [first, await restored(first), await KeyValueState.open(engine)]) {
    expect(state.reservation.isReserved).toBe(true)
    expect(state.reservation.needsFlag(commandOf(earlierVersion, putOp(broker, 'x')))).toBe(false)
    expect(state.requiredVersion).toBe('0.1.0')
  }
})

test('topic metadata of an earlier version reserves the prefix', async () => {
  const engine = new MemoryEngine()
  await apply(await KeyValueState.open(engine), topics, putOp(broker, '{}'))
  expect(engine.get(prefixOwnerRow)).toBeUndefined()
  const state = await KeyValueState.open(engine)
  expect(state.reservation.isReserved).toBe(true)
  expect(await apply(state, user, deleteOp(broker))).toBe('reserved-key')
})
