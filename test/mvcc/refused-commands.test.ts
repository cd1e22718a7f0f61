import { describe, expect, test } from 'vitest'
import { MetastoreError } from '../../src/base/errors.js'
import { isOlder, metastoreVersion } from '../../src/base/version.js'
import { MemoryEngine } from '../../src/engine/index.js'
import { KeyValueState, Refusal, thisRelease } from '../../src/mvcc/index.js'
import { Command, CommandHeader, PutRequest } from '../../src/wire/index.js'
import { newRelease, oldRelease } from '../support/releases.js'
import { bytes, operation } from './state-harness.js'

const put = operation.put('a', 'b', 0n)
const laterPut = Command.create({
  header: CommandHeader.create({ requiredVersion: '0.9.0' }),
  put: PutRequest.create({ key: bytes('a'), value: bytes('c') }),
})
/** Field 2,000 of a command, which nobody has given a meaning yet. */
const unheardOf = Command.decode(Buffer.from('827d0161', 'hex'))

describe('a command that cannot be carried out', () => {
  const refused: [string, Command][] = [
    ['lease-not-found', operation.put('a', 'b', 5n)],
    ['lease-not-found', operation.revoke(5n)],
    ['lease-exists', operation.grant(1n)],
    ['key-not-found', operation.deleteThenKeepValue('x')],
    ['future-revision', operation.compact(99)],
  ]
  test.each(refused)('is answered with %s and changes nothing', async (code, command) => {
    const state = await KeyValueState.open(new MemoryEngine())
    await state.apply(1, 1, put)
    await state.apply(2, 1, operation.grant(1n))
    await state.apply(3, 1, operation.put('x', 'y', 1n))
    const outcome = await state.apply(4, 1, command)
    state.commit()
    expect(outcome?.response).toBeInstanceOf(Refusal)
    expect(outcome?.response).toMatchObject({ code })
    expect(state).toMatchObject({ revision: 3, appliedIndex: 4 })
  })
})

describe('applying stops', () => {
  test('at what is no answer, even if it reads like one', async () => {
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

  test('at a command of a kind that this program has never heard of', async () => {
    const state = await KeyValueState.open(new MemoryEngine())
    expect(() => state.apply(1, 1, unheardOf)).toThrow(
      'the log contains a command that this version of metastore does not support: upgrade metastore',
    )
    state.commit()
    expect(state).toMatchObject({ revision: 1, appliedIndex: 0 })
  })

  test('at a command that says which later version it takes', async () => {
    const engine = new MemoryEngine()
    const state = await KeyValueState.open(engine, { release: oldRelease })
    expect(() => state.apply(1, 1, laterPut)).toThrow(
      'entry 1 needs metastore 0.9.0 or later, and this is 0.8.3',
    )
    state.commit()
    expect(state).toMatchObject({ revision: 1, appliedIndex: 0 })
  })
})

test('a state in which a later version has had its part is not opened by an older one', async () => {
  const engine = new MemoryEngine()
  const state = await KeyValueState.open(engine, { release: newRelease })
  await state.apply(1, 1, put)
  state.commit()
  await KeyValueState.open(engine, { release: oldRelease })
  await state.apply(2, 1, laterPut)
  state.commit()
  await expect(KeyValueState.open(engine, { release: oldRelease })).rejects.toMatchObject({
    code: 'program-too-old',
    message: 'the stored state needs metastore 0.9.0 or later, and this is 0.8.3',
  })
  expect((await KeyValueState.open(engine, { release: newRelease })).revision).toBe(3)
})

test('no kind of command is said to come with a version later than this one', () => {
  const { introducedIn } = thisRelease
  const tooLate = Object.entries(introducedIn).filter(([, since]) =>
    isOlder(metastoreVersion, since),
  )
  expect(tooLate).toEqual([])
})
