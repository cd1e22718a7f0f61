import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { BcryptPasswords } from '../../../src/store/auth/passwords.js'
import { rejection } from '../../support/requests.js'

test('hashes are compatible with etcd, and passwords that bcrypt would truncate are rejected', async () => {
  const passwords = new BcryptPasswords(4)
  try {
    const hash = await passwords.hash('secret')
    expect(hash).toMatch(/^\$2[aby]\$04\$.{53}$/)
    expect(await passwords.matches('secret', hash)).toBe(true)
    expect(await passwords.matches('secret', hash)).toBe(true)
    expect(await passwords.matches('Secret', hash)).toBe(false)
    const ofEtcd = '$2a$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW'
    expect(await passwords.matches('secret', ofEtcd)).toBe(true)
    await passwords.hash('x'.repeat(72))
    expect(await rejection(passwords.hash('x'.repeat(73)))).toBe('password-too-long')
  } finally {
    await passwords.close()
  }
})

test('clients take turns, a canceled login leaves the queue, and only a flooder is rejected', async () => {
  const passwords = new BcryptPasswords(4)
  const hash = await passwords.hash('x')
  const order: string[] = []
  const flooder = new CancelSource()
  const flood = { client: 'flooder', signal: flooder, requestBytes: 1024 * 1024 }
  const guesses = Array.from({ length: 40 }, () =>
    passwords.matches('guess', hash, flood).then(
      () => order.push('flooder'),
      (error) => error.code,
    ),
  )
  expect(await passwords.matches('x', hash, { client: 'quiet' })).toBe(true)
  expect(order.length).toBeLessThanOrEqual(2)
  flooder.abort(undefined)
  const codes = await Promise.all(guesses)
  expect(order.length).toBeLessThanOrEqual(3)
  expect([codes[20], codes[39]]).toEqual(['context-canceled', 'too-many-requests'])
  await passwords.close()
})

test('a rush of logins waits, and none is accepted after close', async () => {
  const passwords = new BcryptPasswords(4)
  const hash = await passwords.hash('x')
  const logins = Array.from({ length: 1000 }, () => passwords.matches('x', hash))
  expect(await Promise.all(logins)).not.toContain(false)
  const waiting = rejection(passwords.hash('x'))
  await passwords.close()
  expect(await waiting).toBe('server-stopped')
  expect(await rejection(passwords.hash('x'))).toBe('server-stopped')
})
