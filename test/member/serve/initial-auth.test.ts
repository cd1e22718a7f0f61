import { expect, onTestFinished, test } from 'vitest'
import { program } from '../../../src/base/caller.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { enableInitialAuth } from '../../../src/member/serve/initial-auth.js'
import { StoreFixture } from '../../support/store-fixture.js'

const steps = [
  { userAdd: { name: 'root', password: '', hashedPassword: '', options: { noPassword: true } } },
  { userGrantRole: { user: 'root', role: 'root' } },
  { enable: {} },
  { disable: {} },
]
const wait = { untilSuccess: (attempt) => attempt(new AbortController().signal) }

test.each([
  ['sets up a new cluster', 0, true],
  ['resumes after root was added', 1, true],
  ['resumes after root was granted its role', 2, true],
  ['leaves authentication enabled', 3, true],
  ['does not undo "auth disable"', 4, false],
])('--initial-auth %s', async (_, completed, enabled) => {
  const fixture = await StoreFixture.create('volatile memory')
  onTestFinished(() => fixture.dispose())
  const { store } = fixture
  for (const step of steps.slice(0, completed)) await store.auth.change(step, { caller: program })
  await enableInitialAuth(store, wait, silentLogger)
  expect(store.auth.status({ caller: program }).enabled).toBe(enabled)
})
