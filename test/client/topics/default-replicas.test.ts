import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { createWithReplicas } from '../../../src/client/topics/default-replicas.js'

/** Creates a topic without a count, through a member that responds as 0.10.0 does. */
function createOnOldMember(voters: number, online: number) {
  const create = async (count: number) => {
    if (count === 0)
      throw new MetastoreError('invalid-topic', 'the replication factor must be at least 1, got 0')
    if (count > online) throw new MetastoreError('too-few-brokers')
    return count
  }
  const members = [{ isLearner: true }, ...Array(voters).fill({ isLearner: false })]
  return createWithReplicas(undefined, create, async () => ({ members }))
}

test.each([
  [1, 1, 1],
  [3, 2, 2],
  [5, 5, 3],
])('an old cluster of %i voters with %i online gives %i copies', async (voters, online, copies) => {
  expect(await createOnOldMember(voters, online)).toBe(copies)
})

test.each([2, 3])('an old cluster of %i voters never gives a single copy', async (voters) => {
  await expect(createOnOldMember(voters, 1)).rejects.toMatchObject({ code: 'too-few-brokers' })
})
