import { expect, test } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import {
  type KeyValueState,
  keepOnlyChanges,
  restoreApplyState,
  restoreContents,
} from '../../../../src/store/mvcc/index.js'
import { applyAll } from '../apply-commands.js'
import {
  approved,
  changeRule,
  noPause,
  openState,
  put,
  resultOf,
  setQuota,
  shopState,
} from './rule-commands.js'

type Copy = (state: KeyValueState, engine: MemoryEngine) => Promise<KeyValueState>

const copies: Record<string, Copy> = {
  'a restart': (_state, engine) => openState(engine),
  async "a leader's snapshot"(state) {
    const engine = new MemoryEngine()
    const follower = await openState(engine)
    await applyAll(follower, setQuota('data/', 1000), setQuota('gone/', 1), put('data/a', ''))
    const replacement = await engine.replacement()
    const { chunks, close } = state.captureRows()
    const received = await follower.receive(replacement, { index: state.appliedIndex, chunks })
    close()
    await engine.replaceBy(replacement)
    follower.install(received)
    return follower
  },
  async 'the base of a continuous backup'(state) {
    const engine = new MemoryEngine()
    const contents = state.capture(noPause)
    await restoreContents(engine, contents, { index: state.appliedIndex, term: 1 })
    await restoreApplyState(engine, await contents.applyState(), state.appliedIndex)
    return openState(engine)
  },
}

const position = { index: 1, term: 1 }

test.each(Object.entries(copies))('later entries end the same after %s', async (_name, copy) => {
  const engine = new MemoryEngine()
  const state = await shopState(engine)
  await applyAll(state, setQuota('data/', 600), put('data/a'), put('data/a'))
  const stale = await approved(state, put('shop/b', 'new'))
  await applyAll(state, await approved(state, put('shop/a', 'new')))
  const fresh = await approved(state, put('shop/b', 'new'))
  await applyAll(state, put('other'), setQuota('shop/', 10_000))
  const copied = await copy(state, engine)
  expect(copied.rules.all).toEqual(state.rules.all)
  expect((await copied.hashAll(noPause)).hash).toBe((await state.hashAll(noPause)).hash)
  expect(await resultOf(copied, stale)).toBe('schema-conflict')
  expect(await resultOf(copied, fresh)).toBe('ok')
  expect(await resultOf(copied, put('data/a'))).toBe('prefix-quota-exceeded')
})

test('the row format rises with the first rule, and stays', async () => {
  const engine = new MemoryEngine()
  let state = await openState(engine)
  const formats = async () => [engine.get('m')?.[0], (await state.capture(noPause).applyState())[0]]
  await applyAll(state, put('a'))
  expect(await formats()).toEqual([3, 5])
  await applyAll(state, setQuota('a', 1), changeRule('a', { removeQuota: true }))
  state = await openState(engine)
  await applyAll(state, put('a'))
  expect(await formats()).toEqual([6, 6])
})

test('a restore with rules needs this release, and accepts approvals at its revision', async () => {
  const contents = (await shopState()).capture(noPause)
  const rules = contents.rules.map((rule) => ({ ...rule, changedRevision: 99 }))
  const engine = new MemoryEngine()
  await restoreContents(engine, { ...contents, rules }, position)
  const state = await openState(engine)
  expect([engine.get('m')?.[0], state.requiredVersion]).toEqual([6, '0.11.0'])
  expect(await resultOf(state, await approved(state, put('shop/a', 'new')))).toBe('ok')
})

test('a restore into the same engine keeps the rules', async () => {
  const engine = new MemoryEngine()
  const state = await shopState(engine)
  const contents = state.capture(noPause)
  await keepOnlyChanges(engine, contents)
  expect([engine.get('bshop/'), engine.get('cshop/')]).toEqual([undefined, undefined])
  await restoreContents(engine, contents, { index: 10, term: 1 })
  expect((await openState(engine)).rules.all).toEqual(state.rules.all)
})

test('a backup has neither uncommitted rules nor uncommitted revisions', async () => {
  const state = await shopState()
  const { appliedIndex } = state
  await state.apply(appliedIndex + 1, 1, await approved(state, put('shop/a', 'new')))
  await state.apply(appliedIndex + 2, 1, setQuota('data/', 1))
  expect(state.capture(noPause).rules).toMatchObject([{ changedRevision: 3 }])
  state.commit()
  expect(state.capture(noPause).rules).toMatchObject([{}, { changedRevision: 4 }])
})

test('the hash covers the rules', async () => {
  const state = await openState()
  const before = await state.hashAll(noPause)
  await applyAll(state, setQuota('a', 1))
  expect(await state.hashAll(noPause)).not.toEqual(before)
  await applyAll(state, changeRule('a', { removeQuota: true }))
  expect(await state.hashAll(noPause)).toEqual(before)
})

test.each(['bshop/', 'cshop/'])('a snapshot fails if the row %s is missing', async (row) => {
  const engine = new MemoryEngine()
  const state = await shopState(engine)
  engine.commit(new Map([[row, undefined]]), state.appliedIndex)
  await expect(Array.fromAsync(state.captureRows().chunks)).rejects.toThrow(`table "${row[0]}"`)
})

test('a state whose schema has lost its revision does not open', async () => {
  const engine = new MemoryEngine()
  const state = await shopState(engine)
  engine.commit(new Map([['cshop/', undefined]]), state.appliedIndex)
  await expect(openState(engine)).rejects.toMatchObject({ code: 'data-corrupt' })
})
