import { describe, expect, test } from 'vitest'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { type ApplyOutcome, KeyValueState } from '../../../src/store/mvcc/index.js'
import {
  Command,
  DeleteRangeRequest,
  LeaseCheckpoint,
  LeaseCheckpointRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../../src/wire/index.js'
import { bytes, operation } from './state-harness.js'

/** A state that is driven without a log and counts its yields. */
class Leases {
  pauses = 0
  private index = 0
  private state: KeyValueState

  private constructor(
    private readonly engine: MemoryEngine,
    opened: KeyValueState,
  ) {
    this.state = opened
  }

  static async open(): Promise<Leases> {
    const engine = new MemoryEngine()
    const leases = new Leases(engine, await KeyValueState.open(engine))
    await leases.reopen()
    return leases
  }

  async reopen(): Promise<void> {
    this.state = await KeyValueState.open(this.engine, { pause: async () => void this.pauses++ })
  }

  async apply(command: Command): Promise<ApplyOutcome | undefined> {
    const outcome = await this.state.apply(++this.index, 1, command)
    this.state.commit()
    return outcome
  }

  /** Returns the deleted keys, in order. */
  async revoke(id: bigint): Promise<string[]> {
    const outcome = await this.apply(operation.revoke(id))
    return outcome?.events.map(({ kv }) => kv.key.toString()) ?? []
  }

  lease(id: bigint) {
    return this.state.leases.get(id)
  }
}

/** A transaction that attaches `key` but is rejected for using ignore_value on a key it deleted. */
function attachInVain(key: string, lease: bigint, deletedKey: string): Command {
  const put = (init: Partial<PutRequest>) =>
    RequestOp.create({ requestPut: PutRequest.create(init) })
  const deletion = DeleteRangeRequest.create({ key: bytes(deletedKey) })
  const success = [
    put({ key: bytes(key), lease }),
    RequestOp.create({ requestDeleteRange: deletion }),
    put({ key: bytes(deletedKey), ignoreValue: true }),
  ]
  return Command.create({ txn: TxnRequest.create({ success }) })
}

function checkpoint(id: bigint, remainingTtl: number): Command {
  const checkpoints = [LeaseCheckpoint.create({ id, remainingTtl })]
  return Command.create({ leaseCheckpoint: LeaseCheckpointRequest.create({ checkpoints }) })
}

describe('a revocation', () => {
  test('finds its keys after a restart and after the lease is granted again', async () => {
    const leases = await Leases.open()
    for (const id of [1n, 2n]) await leases.apply(operation.grant(id))
    for (const key of ['a', 'b', 'c']) await leases.apply(operation.put(key, '', 1n))
    await leases.apply(operation.put('b', '', 2n))
    await leases.apply(operation.put('c', '', 0n))
    await leases.reopen()
    expect(await leases.revoke(1n)).toEqual(['a'])
    await leases.apply(operation.grant(1n))
    await leases.apply(operation.put('d', '', 1n))
    expect(await leases.revoke(1n)).toEqual(['d'])
    expect(await leases.revoke(2n)).toEqual(['b'])
  })

  test('ignores keys attached by a rejected transaction', async () => {
    const leases = await Leases.open()
    await leases.apply(operation.grant(1n))
    await leases.apply(operation.put('b', '', 0n))
    const refused = await leases.apply(attachInVain('a', 1n, 'b'))
    expect(refused?.response).toMatchObject({ code: 'key-not-found' })
    expect(await leases.revoke(1n)).toEqual([])
  })

  test('of many keys yields, and uses one revision in key order', async () => {
    const leases = await Leases.open()
    await leases.apply(operation.grant(1n))
    const keys = Array.from({ length: 3000 }, (_, index) => `key-${(index * 7919) % 3000}`)
    for (const key of keys) await leases.apply(operation.put(key, '', 1n))
    expect(leases.pauses).toBe(0)
    const outcome = await leases.apply(operation.revoke(1n))
    const deleted = outcome?.events.map(({ kv }) => kv.key.toString())
    expect(deleted).toEqual([...keys].sort())
    expect(new Set(outcome?.events.map(({ kv }) => kv.modRevision)).size).toBe(1)
    // 1,024 keys are deleted in one turn.
    expect(leases.pauses).toBe(2)
  })
})

test('a checkpoint persists until cleared, skips missing leases and keeps the revision', async () => {
  const leases = await Leases.open()
  await leases.apply(operation.grant(1n))
  expect(await leases.apply(checkpoint(1n, 20))).toMatchObject({ revision: 1, events: [] })
  await leases.apply(checkpoint(9n, 20))
  await leases.reopen()
  expect(leases.lease(1n)).toMatchObject({ id: 1n, ttlSeconds: 60, remainingSeconds: 20 })
  expect(leases.lease(9n)).toBeUndefined()
  await leases.apply(checkpoint(1n, 0))
  await leases.reopen()
  expect(leases.lease(1n)).toMatchObject({ id: 1n, ttlSeconds: 60, remainingSeconds: undefined })
})
