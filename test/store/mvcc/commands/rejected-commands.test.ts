import { describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { isOlder, metastoreVersion } from '../../../../src/base/version.js'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { KeyValueState, Rejection, thisRelease } from '../../../../src/store/mvcc/index.js'
import { Command, CommandHeader, PutRequest } from '../../../../src/wire/index.js'
import { newRelease, oldRelease } from '../../../support/releases.js'
import { bytes, operation } from '../state-harness.js'

const put = operation.put('a', 'b', 0n)
const laterPut = Command.create({
  header: CommandHeader.create({ requiredVersion: '9.0.0' }),
  put: PutRequest.create({ key: bytes('a'), value: bytes('c') }),
})
/** A command with only the unassigned field 2000. */
const unheardOf = Command.decode(Buffer.from('827d0161', 'hex'))

describe('an invalid command', () => {
  const refused: [string, Command][] = [
    ['lease-not-found', operation.put('a', 'b', 5n)],
    ['lease-not-found', operation.revoke(5n)],
    ['lease-exists', operation.grant(1n)],
    ['key-not-found', operation.deleteThenKeepValue('x')],
    ['future-revision', operation.compact(99)],
  ]
  test.each(refused)('is rejected with %s and changes nothing', async (code, command) => {
    const state = await KeyValueState.open(new MemoryEngine())
    await state.apply(1, 1, put)
    await state.apply(2, 1, operation.grant(1n))
    await state.apply(3, 1, operation.put('x', 'y', 1n))
    const outcome = await state.apply(4, 1, command)
    state.commit()
    expect(outcome?.response).toBeInstanceOf(Rejection)
    expect(outcome?.response).toMatchObject({ code })
    expect(state).toMatchObject({ revision: 3, appliedIndex: 4 })
  })
})

describe('applying stops', () => {
  test("on an internal error, even one with a rejection's code", async () => {
    const engine = new MemoryEngine()
    const state = await KeyValueState.open(engine, { rowCacheBytes: 0 })
    await state.apply(1, 1, put)
    state.commit()
    const readingPut = Command.create({ put: PutRequest.create({ key: bytes('a'), prevKv: true }) })
    engine.get = () => {
      throw new MetastoreError('lease-not-found')
    }
    expect(() => state.apply(2, 1, readingPut)).toThrow('requested lease not found')
    expect(state.appliedIndex).toBe(1)
  })

  test('on an unknown kind of command', async () => {
    const state = await KeyValueState.open(new MemoryEngine())
    expect(() => state.apply(1, 1, unheardOf)).toThrow(
      'the log contains a command that this version of metastore does not support: upgrade metastore',
    )
    state.commit()
    expect(state).toMatchObject({ revision: 1, appliedIndex: 0 })
  })

  test('on a command that requires a newer version', async () => {
    const engine = new MemoryEngine()
    const state = await KeyValueState.open(engine, { release: oldRelease })
    expect(() => state.apply(1, 1, laterPut)).toThrow(
      'entry 1 needs metastore 9.0.0 or later, and this is 8.0.3',
    )
    state.commit()
    expect(state).toMatchObject({ revision: 1, appliedIndex: 0 })
  })
})

test('an older release does not open state that requires a newer one', async () => {
  const engine = new MemoryEngine()
  const state = await KeyValueState.open(engine, { release: newRelease })
  await state.apply(1, 1, put)
  state.commit()
  await KeyValueState.open(engine, { release: oldRelease })
  await state.apply(2, 1, laterPut)
  state.commit()
  await expect(KeyValueState.open(engine, { release: oldRelease })).rejects.toMatchObject({
    code: 'program-too-old',
    message: 'the stored state needs metastore 9.0.0 or later, and this is 8.0.3',
  })
  expect((await KeyValueState.open(engine, { release: newRelease })).revision).toBe(3)
})

test('no command is registered with a version newer than this release', () => {
  const { introducedIn } = thisRelease
  const tooLate = Object.entries(introducedIn).filter(([, since]) =>
    isOlder(metastoreVersion, since),
  )
  expect(tooLate).toEqual([])
})
