import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { isTemporary } from '../../../src/base/errors/error-kinds.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { PasswordSource } from '../../../src/client/transport/password-source.js'
import { FakeClock } from '../../support/fake-clock.js'

beforeEach(() => {
  const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warning.mockRestore())
})

async function logIn(password: string) {
  if (password !== 'right') throw new MetastoreError('login-failed')
}
const failureOf = (source: PasswordSource) => source.use(logIn).catch((error) => error)

test.each([
  ['is wrong', () => 'wrong', 'authentication failed'],
  ['throws', () => JSON.parse(''), 'cannot get the password: '],
  ['rejects', () => Promise.reject(new Error('no token')), 'cannot get the password: no token'],
  ['is empty', () => '', 'non-empty string'],
  ['is no string', () => Buffer.from('right'), 'non-empty string'],
])('a function that %s fails for good only until it has worked', async (_name, bad, text) => {
  const read = vi.fn(bad)
  const source = new PasswordSource(read, new FakeClock())
  const failed = { code: 'login-failed', message: expect.stringContaining(text) }
  const first = await failureOf(source)
  expect(first).toMatchObject(failed)
  expect(isTemporary(first)).toBe(false)
  for (const outages of [1, 2]) {
    read.mockResolvedValueOnce('right')
    await source.use(logIn)
    for (const error of [await failureOf(source), await failureOf(source)]) {
      expect(error).toMatchObject(failed)
      expect(isTemporary(error)).toBe(true)
    }
    expect(process.emitWarning).toHaveBeenCalledTimes(outages)
  }
  expect(read).toHaveBeenCalledTimes(7)
})

test('an outage of the cluster is not blamed on the password', async () => {
  const source = new PasswordSource(() => 'right', new FakeClock())
  await source.use(logIn)
  const outage = new MetastoreError('no-leader')
  await expect(source.use(() => Promise.reject(outage))).rejects.toBe(outage)
  expect(process.emitWarning).not.toHaveBeenCalled()
})

test('a function that hangs fails the login', async () => {
  const clock = new FakeClock()
  const failure = failureOf(new PasswordSource(() => new Promise(() => {}), clock))
  await clock.advance(10_000)
  expect((await failure).message).toContain('did not return within 10000 ms')
})
