import { execFileSync } from 'node:child_process'
import { createCipheriv, randomBytes } from 'node:crypto'
import { expect, test, vi } from 'vitest'
import { createHeader } from '../../../../src/archive/target/encryption/header.js'
import {
  encrypt,
  openDecrypted,
  openObject,
  parseBackupKeys,
} from '../../../../src/archive/target/index.js'
import { concatenate } from '../../../../src/archive/target/target.js'
import { createSite, newKey, oldKey, outcomeOf } from './site.js'

const chunk = 65_536
const sealed = chunk + 16
const keys = await parseBackupKeys(oldKey, 'backup.key')
const headerBytes = (await createHeader(keys)).bytes.length

async function stored(plain: Buffer, key = oldKey) {
  const { raw, open } = await createSite()
  const target = open(key)
  await target.put('a', plain)
  const view = async (given = keys) => openDecrypted(await openObject(raw, 'a', {}), given, 'a')
  return { raw, target, view, bytes: await raw.get('a') }
}

test.each([0, 1, chunk - 1, chunk, chunk + 1, 2 * chunk, 257 * chunk + 5])(
  'the age program and metastore read %i bytes from each other',
  async (size) => {
    const plain = randomBytes(size)
    const key = execFileSync('age-keygen', { encoding: 'utf8', stdio: 'pipe' })
    const { raw, target, view, bytes } = await stored(plain, key + oldKey)
    const age = (mode: string, input: Buffer) =>
      execFileSync('age', [mode, '-i', target.keyFile], { input, maxBuffer: 1 << 25 })
    expect(age('-d', bytes)).toEqual(plain)
    await raw.put('a', age('-e', plain))
    const file = await view()
    expect([await target.get('a'), await target.size('a'), await file.size()]).toEqual([
      plain,
      size,
      size,
    ])
    for (const start of [0, chunk - 1, chunk, Math.max(0, size - 1), size, size + 2 * chunk]) {
      for (const length of [0, 1, chunk, chunk + 2]) {
        const expected = plain.subarray(start, start + length)
        expect(await target.get('a', { start, length })).toEqual(expected)
        expect(await file.read(length, start)).toEqual(expected)
      }
    }
  },
)

test('a truncated, extended or reordered file is damaged, wherever the read starts', async () => {
  const { raw, target, view, bytes } = await stored(randomBytes(2 * chunk))
  const second = headerBytes + sealed
  const cuts = [
    30,
    headerBytes - 1,
    headerBytes,
    headerBytes + 16,
    second,
    second + 1,
    second + 16,
    -1,
  ]
  for (const broken of [
    ...cuts.map((end) => bytes.subarray(0, end)),
    Buffer.concat([bytes, Buffer.of(0)]),
    Buffer.concat([
      bytes.subarray(0, headerBytes),
      bytes.subarray(second),
      bytes.subarray(headerBytes, second),
    ]),
  ]) {
    await raw.put('a', broken)
    for (const start of [0, chunk, 5 * chunk]) {
      expect(await outcomeOf(target.get('a', { start }))).toBe('data-corrupt')
    }
    expect(await outcomeOf(view())).toBe('data-corrupt')
  }
})

test('an authentic but empty final chunk is invalid after another', async () => {
  const { raw, target } = await stored(Buffer.of(1))
  const { bytes, payloadKey } = await createHeader(keys)
  const chunks = [chunk, 0].flatMap((size, index) => {
    const nonce = Buffer.alloc(12).fill(index, 10)
    const cipher = createCipheriv('chacha20-poly1305', payloadKey, nonce, { authTagLength: 16 })
    return [cipher.update(Buffer.alloc(size)), cipher.final(), cipher.getAuthTag()]
  })
  await raw.put('a', Buffer.concat([bytes, ...chunks]))
  expect(await target.get('a', { length: 1 })).toEqual(Buffer.of(0))
  expect(await outcomeOf(target.get('a'))).toBe('data-corrupt')
})

test('any changed byte is damage, but another key is not', async () => {
  const { raw, target, view, bytes } = await stored(Buffer.of(1))
  for (const at of bytes.keys()) {
    await raw.put('a', bytes.with(at, bytes[at] ^ 1))
    expect(await outcomeOf(target.get('a')), `byte ${at}`).toBe('data-corrupt')
  }
  await raw.put('a', encrypt(await parseBackupKeys(newKey, 'other'), []))
  const keyless = openDecrypted(await openObject(raw, 'a', {}), undefined, 'a')
  const reads = [target.get('a'), target.size('a'), view(), keyless]
  expect(await Promise.all(reads.map(outcomeOf))).toEqual(Array(4).fill('backup-key'))
})

test('an object that is re-encrypted during a read is not damaged', async () => {
  const plain = randomBytes(2 * chunk)
  const { raw, target, bytes } = await stored(plain)
  await target.put('a', plain)
  vi.spyOn(raw, 'stream').mockImplementationOnce(async function* () {
    yield bytes.subarray(0, 1000)
  })
  expect(await outcomeOf(target.get('a', { start: chunk }))).toBe('backup-failed')
})

test('encryption reads less than 1 MiB ahead, from a source that reuses its buffer', async () => {
  const plain = randomBytes(2_000_000)
  let read = 0
  function* source() {
    const buffer = Buffer.alloc(50_000)
    while (read < plain.length) {
      read += plain.copy(buffer, 0, read)
      yield buffer
    }
  }
  const chunks = encrypt(keys, source())
  const first = await chunks.next()
  expect(read).toBeLessThan(1 << 20)
  const { raw, target } = await stored(Buffer.of())
  await raw.put('a', Buffer.concat([first.value, await concatenate(chunks)]))
  expect(await target.get('a')).toEqual(plain)
})
