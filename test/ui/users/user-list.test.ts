import { expect, test } from 'vitest'
import { bytesOf } from '../../../src/ui/base/bytes.js'
import { teamOf } from '../../../src/ui/users/user-list.js'

test('a name is in a team before an owner has set its login, and after the owner has left', () => {
  const users = [
    { name: 'ann', owned: [bytesOf('ü/')] },
    { name: 'old/ci', owned: [], ownerPrefix: 'old/' },
  ]
  const teams = ['ü/new', 'old/ci', 'ü/', 'ann', 'old/new'].map((name) => teamOf(users, name))
  expect(teams).toEqual([bytesOf('ü/'), 'old/', undefined, undefined, undefined])
})
