import { expect, test } from 'vitest'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { type ServedMember, serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

const flag = '--initial-auto-compaction-retention=50ms'
const start = (directory: string, ...flags: string[]) =>
  serveMember('--data-dir', directory, '--listen-client-urls=http://127.0.0.1:0', ...flags)

/** Returns whether a revision is compacted by the time that a member with the flag has done so. */
async function compacts(served: ServedMember): Promise<boolean> {
  const isCompacted = async ({ member: { store } }: ServedMember) => {
    const key = Buffer.from('key')
    const { revision } = (await store.put({ key, value: key })).header
    await store.put({ key, value: key })
    return () =>
      store.range({ key, revision }).then(
        () => false,
        ({ code }) => code === 'compacted',
      )
  }
  const own = await isCompacted(served)
  await using folder = await temporaryFolder('initial-retention')
  await using control = await start(folder.path, '--auto-compaction-retention=200ms')
  await waitFor('a compaction', await isCompacted(control))
  return own()
}

test('a new member compacts, also after a restart, unless it is told otherwise', async () => {
  await using folder = await temporaryFolder('initial-retention')
  for (const _ of ['first start', 'restart']) {
    await using served = await start(folder.path, flag)
    await waitFor('a compaction', () => compacts(served))
  }
  await using served = await start(folder.path, flag, '--auto-compaction-retention=0')
  expect(await compacts(served)).toBe(false)
})

test('data from before the flag keeps its history', async () => {
  await using folder = await temporaryFolder('initial-retention')
  await (await start(folder.path)).member.close()
  await using served = await start(folder.path, flag)
  expect(await compacts(served)).toBe(false)
})

test('an empty member with peers keeps their history', async () => {
  await using folder = await temporaryFolder('initial-retention')
  const [a, b] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const member = (name: string, url: string) =>
    start(
      `${folder.path}/${name}`,
      flag,
      `--name=${name}`,
      `--listen-peer-urls=${url}`,
      `--initial-advertise-peer-urls=${url}`,
      `--initial-cluster=a=${a},b=${b}`,
    )
  const members = await Promise.all([member('a', a), member('b', b)])
  await using first = members[0]
  await using _second = members[1]
  expect(await compacts(first)).toBe(false)
})
