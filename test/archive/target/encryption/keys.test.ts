import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { keyFileReader } from '../../../../src/archive/target/encryption/keys.js'
import {
  generateBackupKey,
  openTarget,
  parseBackupKeys,
} from '../../../../src/archive/target/index.js'
import { SimulatedClock } from '../../../sim/simulated-clock.js'
import { newKey, oldKey } from './site.js'

const text = oldKey + newKey
const keys = await parseBackupKeys(text, 'backup.key')
const secret = oldKey.split('\n')[1]
const reveals = (value: unknown) =>
  inspect(value, { depth: 9 }).toUpperCase().includes(secret.slice(20, 40))

test.each([
  ['CRLF and a BOM', `\ufeff${text.replaceAll('\n', '\r\n')}`],
  ['UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['indentation', text.replaceAll('\n', ' \n\n\t')],
  ['no line break between two files', oldKey.trim() + newKey],
  ['a repeated key', text + oldKey],
])('a key file may have %s', async (_, contents) => {
  expect((await parseBackupKeys(contents, 'backup.key')).ids).toEqual(keys.ids)
})

test.each([
  ['no line that starts', '# nothing\n'],
  ['line 3 is a recipient', oldKey + keys.recipients[0]],
  ['line 1 is not valid UTF-8', Buffer.from(`# Schlüssel\n${text}`, 'latin1')],
  ['SSH or PEM', '-----BEGIN OPENSSH PRIVATE KEY-----\n'],
  ['passphrase', 'age-encryption.org/v1\n-> scrypt \0'],
  ['passphrase', '-----BEGIN AGE ENCRYPTED FILE-----\n'],
  ['plugin', 'AGE-PLUGIN-YUBIKEY-1ABC'],
  ['mistyped', secret.slice(0, -1) + (secret.endsWith('Q') ? 'P' : 'Q')],
  ['mistyped', secret.toLowerCase()],
  ['neither a comment', secret.slice(5)],
  ['65536 bytes', oldKey.padEnd(65_537)],
  ['32 keys', (await Promise.all(Array.from({ length: 33 }, generateBackupKey))).join('')],
])('an invalid key file is explained with "%s"', async (problem, contents) => {
  const error = await parseBackupKeys(contents, 'backup.key').catch((error) => error)
  expect(error).toMatchObject({ code: 'backup-key', message: expect.stringContaining(problem) })
  expect(reveals(error)).toBe(false)
})

test('neither parsed keys nor a key in place of its path show the secret', async () => {
  const error = await (await openTarget('none', { keyFile: secret }))
    .list('')
    .catch((error) => error)
  expect([error.code, reveals(error), reveals(keys)]).toEqual(['backup-key', false, false])
})

test('a key file may be empty while it is overwritten, but may not stay empty', async () => {
  const clock = new SimulatedClock()
  let contents = oldKey
  const file = { read: async () => Buffer.from(contents), [Symbol.asyncDispose]: async () => {} }
  const read = keyFileReader({ open: async () => file } as never, 'backup.key', clock)
  await read()
  const readDuringCopy = async (copied: string) => {
    contents = ''
    const result = read().catch((error) => error)
    await clock.advance(500)
    contents = copied
    await clock.advance(1000)
    return result
  }
  expect(await readDuringCopy(text)).toMatchObject({ ids: keys.ids })
  expect(await readDuringCopy('')).toMatchObject({ code: 'backup-key' })
  contents = text
  expect(await read()).toMatchObject({ ids: keys.ids })
})
