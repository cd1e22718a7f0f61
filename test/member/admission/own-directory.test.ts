import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { restoredPosition } from '../../../src/consensus/driver/index.js'
import { newIdentities } from '../../../src/member/admission/identities.js'
import { OwnDirectory } from '../../../src/member/admission/own-directory.js'

test.each([
  { initialIds: [1n], hashes: 0, restoredHash: 0 },
  { initialIds: [1n, 2n], hashes: 1, restoredHash: 7 },
  { initialIds: [2n], hashes: 1, restoredHash: 7 },
])('restored member 1 of $initialIds hashes $hashes times', async (each) => {
  const { initialIds, hashes, restoredHash } = each
  const identities = newIdentities(10n, 5)
  const options = { memberId: 1n, initialIds, identities, isStored: true, hasData: true }
  const directory = new OwnDirectory(options, silentLogger)
  const store = {
    status: { recorded: { revision: 5, directories: new Map() } },
    getRaftStatus: () => ({ term: restoredPosition.term, applied: restoredPosition.index }),
    hash: vi.fn(async () => ({ hash: 7 })),
  }
  await directory.open(store, async () => {}, undefined)
  expect(directory.standing).toMatchObject({ restoredRevision: 5, restoredHash })
  expect(store.hash).toHaveBeenCalledTimes(hashes)
})
