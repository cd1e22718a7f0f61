import { expect, test } from 'vitest'
import { SimpleTokens } from '../../../src/store/auth/simple-tokens.js'
import { FakeClock } from '../../support/fake-clock.js'

test("a flood of logins evicts only its own user's oldest tokens", () => {
  const tokens = new SimpleTokens(new FakeClock(), 300_000)
  const usersOf = (...names: string[]) => names.map((name) => tokens.use(name)?.user)
  tokens.add('before', { user: 'ann' })
  for (let count = 0; count < 100_000; count++) tokens.add(`t${count}`, { user: 'bob' })
  tokens.add('after', { user: 'ann' })
  expect(usersOf('before', 'after', 't1', 't2')).toEqual(['ann', 'ann', undefined, 'bob'])
  tokens.deleteOf('bob')
  expect(usersOf('before', 't2')).toEqual(['ann', undefined])
})
