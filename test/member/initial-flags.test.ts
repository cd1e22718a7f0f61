import { expect, test } from 'vitest'
import { serveMember } from '../support/served-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'

test('the initial flags count only while a member has no data', async () => {
  await using folder = await temporaryFolder('initial-flags')
  const membersWith = async (...flags: readonly string[]) => {
    await using served = await serveMember(
      '--data-dir',
      folder.path,
      '--listen-client-urls=http://127.0.0.1:0',
      '--initial-advertise-peer-urls=http://127.0.0.1:1',
      ...flags,
    )
    const members = await served.member.store.members()
    return members.map(({ id, peerUrls }) => ({ id, peerUrls }))
  }
  const elsewhere = '--initial-cluster=default=http://127.0.0.2:1'
  await expect(membersWith(elsewhere)).rejects.toThrow('but missing from')
  const members = await membersWith('--initial-cluster=default=http://localhost:1')
  expect(members).toMatchObject([{ peerUrls: ['http://localhost:1'] }])
  expect(await membersWith(elsewhere, '--initial-cluster-token=other')).toEqual(members)
  expect(await membersWith('--initial-cluster=nonsense')).toEqual(members)
})
