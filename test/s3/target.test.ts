import crypto, { randomBytes } from 'node:crypto'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { openRawTarget, openTarget } from '../../src/archive/target/index.js'
import { chunksOf, testTargetContract } from '../archive/target/target-contract.js'
import { newS3Url } from './s3-url.js'
import { bucket } from './seaweed.js'

async function open(url = newS3Url(), opener = openTarget) {
  const target = await opener(url)
  onTestFinished(() => target.close())
  return target
}

afterEach(() => vi.unstubAllEnvs())

testTargetContract(open)

test.each([0, 1] as const)('a large object is uploaded in parts (FIPS: %i)', async (fips) => {
  const mode = vi.spyOn(crypto, 'getFips').mockReturnValue(fips)
  onTestFinished(() => mode.mockRestore())
  const target = await open()
  await target.put('small', Buffer.of(1))
  const bytes = randomBytes(17 * 1024 * 1024)
  await target.put('large', chunksOf(bytes.subarray(0, 5), bytes.subarray(5)))
  expect(await target.get('large')).toEqual(bytes)
})

test('a listing has more than one page', async () => {
  const target = await open(newS3Url(), openRawTarget)
  const names = Array.from({ length: 1010 }, (_, at) => String(1000 + at))
  await Promise.all(names.map((name) => target.put(name, Buffer.alloc(0))))
  expect(await target.list('')).toEqual(names)
})

test('a prefix is literal, and may be absent', async () => {
  const url = newS3Url()
  const odd = await open(`${url}/ my bäckups/100% a+b%20#/`)
  await odd.put('a', Buffer.from('1'))
  expect(await odd.list('')).toEqual(['a'])
  const [root, folder] = [await open(`s3://${bucket}`), url.split('/')[3] ?? '']
  expect(await root.list('')).toContain(folder)
  expect(String(await root.get(`${folder}/ my bäckups/100% a+b%20#/a`))).toBe('1')
})

test('a missing bucket or a wrong secret is not a missing object', async () => {
  const url = newS3Url()
  const missing = await open('s3://no-such-bucket')
  const noBucket = {
    code: 'backup-failed',
    message: expect.stringContaining('bucket does not exist'),
  }
  await expect(missing.size('a')).rejects.toMatchObject(noBucket)
  await expect(missing.list('')).rejects.toMatchObject(noBucket)
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'wrong')
  await expect((await open(url)).size('a')).rejects.toMatchObject({ code: 'backup-denied' })
})
