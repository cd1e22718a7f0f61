import { expect, test } from 'vitest'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { restoreContents } from '../../../../src/store/mvcc/contents.js'
import { KeyValueState } from '../../../../src/store/mvcc/index.js'
import { metaRow } from '../../../../src/store/mvcc/rows/rows.js'
import { checkProposal } from '../../../../src/store/proposal-rules/check-proposal.js'
import {
  Access,
  ChangeAuth,
  ChangeUserRequest,
  Command,
  RaiseRevision,
} from '../../../../src/wire/index.js'

const binding = { issuer: 'https://ci.example', claims: [{ name: 'ref', value: 'main' }] }
const formatOf = (engine: MemoryEngine) => engine.get(metaRow)[0]

async function open() {
  const engine = new MemoryEngine()
  const state = await KeyValueState.open(engine)
  const change = async (request: Partial<ChangeUserRequest>) => {
    const changeUser = ChangeUserRequest.create({ name: 'ann', ...request })
    const command = Command.create({ changeAuth: ChangeAuth.create({ changeUser }) })
    await state.apply(state.appliedIndex + 1, 1, command)
    state.commit()
  }
  return { engine, state, change }
}

test.for([
  { has: 'an owner', request: { noPassword: true, own: ['a/'] }, format: 7, version: '0.12.0' },
  { has: 'a binding', request: { binding }, format: 7, version: '0.12.0' },
  { has: 'neither', request: { noPassword: true }, format: 3, version: '0.1.0' },
])('a state with $has is stored, restored and recovered in format $format', async (given) => {
  const { engine, state, change } = await open()
  await change({ create: true, ...given.request })
  expect(formatOf(engine)).toBe(given.format)

  const copy = new MemoryEngine()
  using contents = state.capture(async () => {})
  await restoreContents(copy, contents, { index: 1, term: 1 })
  const restored = await KeyValueState.open(copy)
  expect([formatOf(copy), restored.requiredVersion]).toEqual([given.format, given.version])
  expect(restored.auth.contents).toEqual(state.auth.contents)

  const { users, roles } = state.auth.contents
  const access = Access.create({ revision: 9, users: [...users], roles: [...roles] })
  const raise = Command.create({ raiseRevision: RaiseRevision.create({ revision: 9, access }) })
  const recovered = await open()
  const parts = { engine, state: { keyValues: state }, versions: { rejectionOf: () => undefined } }
  checkProposal(parts, raise, { copiedBytes: 0 })
  await recovered.state.apply(1, 1, raise)
  recovered.state.commit()
  expect(recovered.state.requiredVersion).toBe(given.version)
  expect(formatOf(recovered.engine)).toBe(given.format)
  expect(recovered.state.auth.contents).toMatchObject({ users, roles })

  await change({ remove: true })
  expect(formatOf(engine)).toBe(3)
})

test("a leader's snapshot brings its owners, and their format", async () => {
  const [leader, follower] = [await open(), await open()]
  await follower.change({ create: true, noPassword: true })
  await leader.change({ create: true, binding, own: ['a/'] })
  const replacement = await follower.engine.replacement()
  const { chunks, close } = leader.state.captureRows()
  const received = await follower.state.receive(replacement, { index: 1, chunks })
  close()
  await follower.engine.replaceBy(replacement)
  follower.state.install(received)
  await follower.change({ name: 'bob', create: true, noPassword: true })
  expect(follower.state.auth.ownedBy('ann')).toEqual(['a/'])
  expect(follower.state.auth.bindingOf('ann')).toEqual(binding)
  expect(formatOf(follower.engine)).toBe(7)
})
