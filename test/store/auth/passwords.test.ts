import { expect, test } from 'vitest'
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

test('limits pending passwords and accepts none after close', async () => {
  const passwords = new BcryptPasswords(4)
  const codes = await Promise.all(
    Array.from({ length: 100 }, () =>
      passwords.hash('x').then(
        () => 'done',
        (error: { code: string }) => error.code,
      ),
    ),
  )
  expect(codes.filter((code) => code === 'done')).toHaveLength(64)
  expect(codes.filter((code) => code === 'too-many-requests')).toHaveLength(36)
  const waiting = rejection(passwords.hash('x'))
  await passwords.close()
  expect(await waiting).toBe('server-stopped')
  expect(await rejection(passwords.hash('x'))).toBe('server-stopped')
})
