import { rmSync, writeFileSync } from 'node:fs'
import { describe, expect, test, vi } from 'vitest'
import {
  openRawTarget,
  parseBackupKeys,
  type Target,
} from '../../../../src/archive/target/index.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { testTargetContract } from '../target-contract.js'
import { createSite, filesIn, newKey, oldKey, outcomeOf } from './site.js'

const secret = Buffer.from('hunter2')
const current = 'continuous/current'
const snapshot = 'metastore-2026-01-01T00-00-00.000Z.db'
const run = `continuous/${'a'.repeat(16)}-${'b'.repeat(16)}-${'0'.repeat(16)}`
const segment = `${run}/1.seg`
const contents = [current, snapshot, `${run}/run`, segment, 'restores/lineage-1-2']
const { ids, recipients } = await parseBackupKeys(oldKey + newKey, 'keys')

async function written(keys?: string, names = [...contents, `owners/${snapshot}.1`]) {
  const site = await createSite()
  const target = site.open(keys)
  for (const name of names) await target.put(name, secret)
  return { ...site, target }
}

async function expectLockedOut(target: Target) {
  const before = filesIn(target.locate())
  const attempts = [current, segment].flatMap((name) => [
    target.put(name, secret),
    target.delete(name),
    target.get(name, { start: 1 }),
    target.size(name),
    target.list('continuous'),
  ])
  expect(new Set(await Promise.all(attempts.map(outcomeOf)))).toEqual(new Set(['backup-key']))
  expect(filesIn(target.locate())).toEqual(before)
}

describe('an encrypted directory', () =>
  testTargetContract(async () => (await createSite()).open(oldKey)))

test('stores neither plaintext nor the recipient, and lists like an unencrypted archive', async () => {
  const [{ target, directory }, plain] = [await written(oldKey), await written()]
  expect(JSON.stringify(filesIn(directory))).not.toMatch(new RegExp(`${secret}|${recipients[0]}`))
  for (const folder of ['', 'continuous', 'owners']) {
    expect(await target.list(folder)).toEqual(await plain.target.list(folder))
  }
  let seen: Buffer | undefined
  await target.put('a', secret, {
    async beforeCommit(file) {
      seen = await file.read(99, 0)
    },
  })
  expect(seen).toEqual(secret)
})

test.each([
  ['no key', undefined],
  ['another key', newKey],
])('%s can do nothing, even if the marker is lost', async (_, keys) => {
  const { open, raw } = await written(oldKey)
  await expectLockedOut(open(keys))
  rmSync(raw.locate('encryption'), { recursive: true })
  await expectLockedOut(open(keys))
  await open(oldKey).put(current, secret)
  expect(await raw.list('encryption')).toEqual([`v1-${ids[0]}`])
})

test.each([...contents, 'owners/a'])('a key is rejected beside an unencrypted %s', async (name) => {
  const { open } = await written(undefined, [name])
  await expectLockedOut(open(oldKey))
  expect(await open('').get(name)).toEqual(secret)
})

test.each([undefined, oldKey])('unrelated files decide nothing (%#)', async (keys) => {
  const { open } = await written(undefined, [
    'notes',
    'encryption/notes',
    'continuous/.keep',
    `${snapshot}.1.part`,
  ])
  expect(await outcomeOf(open(keys).put(current, secret))).toBe('ok')
})

test('planted plaintext is damage, and stray ciphertext is not', async () => {
  const [{ target, raw }, plain] = [await written(oldKey), await written()]
  await plain.raw.put(current, await raw.get(current))
  expect(await outcomeOf(plain.target.get(current))).toBe('backup-key')
  for (const planted of [secret, Buffer.of()]) {
    await raw.put(current, planted)
    expect(await outcomeOf(target.get(current))).toBe('data-corrupt')
  }
})

test.each([undefined, newKey])(
  'a member that is overtaken on a new target withdraws (%#)',
  async (keys) => {
    const { open, raw, directory } = await createSite()
    const [rival, slow] = [open(keys), await openRawTarget(directory)]
    vi.spyOn(slow, 'put').mockImplementationOnce(async (...marker) => {
      await rival.put(keys ? 'a' : current, secret)
      await raw.put(...marker)
    })
    expect(await outcomeOf(open(oldKey, slow).put(current, secret))).toBe('backup-key')
    expect(await outcomeOf(rival.put(current, secret))).toBe('ok')
  },
)

test('a write adds no key to an archive, even if the marker is lost', async () => {
  const { open, raw, target } = await written(oldKey)
  for (const name of ['restores/lineage-3-4', current]) {
    await open(newKey + oldKey).put(name, secret)
    expect(await raw.list('encryption')).toEqual([`v1-${ids[0]}`])
    expect(await target.get(name)).toEqual(secret)
    rmSync(raw.locate('encryption'), { recursive: true })
  }
})

test.each([
  ['restores/lineage-3-4', 'ok'],
  [snapshot.replace('2026', '2027'), 'ok'],
  [current, 'backup-key'],
  [`${run}/run`, 'backup-key'],
  [`${run}.members`, 'backup-key'],
])('once another key has encrypted %s, a write without it gives %s', async (name, outcome) => {
  const { target, open } = await written(oldKey)
  const other = open(newKey + oldKey)
  await other.encryption.addFirstKey()
  if (name !== `${run}/run`) await target.put('a', secret)
  await other.put(name, secret)
  expect(await outcomeOf(target.put('a', secret))).toBe(outcome)
  writeFileSync(target.keyFile, oldKey + newKey)
  expect(await outcomeOf(target.put('a', secret))).toBe('ok')
})

test.each([undefined, oldKey])(
  'a running member stops once another has taken its emptied target (%#)',
  async (keys) => {
    const { target, open, directory } = await written(keys)
    rmSync(directory, { recursive: true })
    await open(newKey).put(current, secret)
    expect(await outcomeOf(target.put(current, secret))).toBe('backup-key')
    await expectLockedOut(target)
  },
)

test('a running member marks its emptied target again', async () => {
  const { target, open, directory } = await written(oldKey)
  rmSync(directory, { recursive: true })
  for (const name of [segment, current]) await target.put(name, secret)
  await expectLockedOut(open())
})

test('the key changes one member at a time, without a restart', async () => {
  const { target, open } = await written(oldKey)
  const counts = async () => (await target.encryption.usage()).map(({ objects }) => objects)
  writeFileSync(target.keyFile, newKey + oldKey)
  await target.encryption.addFirstKey()
  await target.put(current, secret)
  const midway = open(oldKey + newKey)
  await midway.put(segment, await midway.get(current))
  expect(await outcomeOf(open(oldKey).delete(snapshot))).toBe('backup-key')
  expect(await counts()).toEqual([2, 5])
  expect(await target.encryption.reencrypt(() => true)).toBe(4)
  expect(await counts()).toEqual([6, 0])
  rmSync(target.keyFile)
  expect(await outcomeOf(target.list(''))).toBe('backup-key')
  writeFileSync(target.keyFile, newKey)
  for (const name of contents) expect(await target.get(name)).toEqual(secret)
  await target.delete(snapshot)
  await expectLockedOut(open(oldKey))
})

test('re-encryption does not bring back a deleted object', async () => {
  const { open, raw } = await written(oldKey, [segment])
  const target = open(newKey + oldKey)
  await target.encryption.addFirstKey()
  await target.put(current, secret)
  const put = raw.put.bind(raw)
  const remove = vi.spyOn(raw, 'delete')
  let deleting: Promise<void> | undefined
  vi.spyOn(raw, 'put').mockImplementationOnce((name, chunks) =>
    put(name, chunks, {
      async beforeCommit() {
        deleting = target.delete(segment)
        await raw.list('')
        await remove.mock.results[0]?.value
      },
    }),
  )
  await target.encryption.reencrypt(() => true)
  await deleting
  expect(await target.size(segment)).toBeUndefined()
})

test.each([undefined, oldKey])('a newer marker needs a newer release (%#)', async (keys) => {
  const { open, raw } = await createSite()
  await raw.put(`encryption/v2-${ids[0]}`, Buffer.of())
  expect(await outcomeOf(open(keys).put(current, secret))).toBe('program-too-old')
})

test.each([undefined, oldKey])('segments and reads cost no listing (%#)', async (keys) => {
  const { target, raw } = await written(keys)
  const list = vi.spyOn(raw, 'list')
  await target.put(segment, await target.get(current))
  expect(list).not.toHaveBeenCalled()
})

test.each([
  ['backup-denied', 'ok'],
  ['backup-unreachable', 'backup-unreachable'],
] as const)('if listing fails with %s, an unencrypted put gives %s', async (code, outcome) => {
  const { open, raw } = await createSite()
  vi.spyOn(raw, 'list').mockRejectedValue(new MetastoreError(code))
  expect(await outcomeOf(open().put('a', secret))).toBe(outcome)
})
