import { expect, test, vi } from 'vitest'
import { GroupPeers } from '../../../src/topics/partitions/group-peers.js'

test('a peer stays until its last group is gone, and only changed groups are visited', () => {
  const groups = new Map([
    [10n, [2n, 3n]],
    [11n, [3n]],
  ])
  const peersOf = vi.fn((group: bigint) => groups.get(group) ?? [])
  const peers = new GroupPeers(peersOf)
  for (const group of groups.keys()) peers.changed(group)
  expect(peers.current()).toEqual(new Set([2n, 3n]))
  peersOf.mockClear()
  groups.delete(10n)
  peers.changed(10n)
  expect([peers.current(), peers.current()]).toEqual([new Set([3n]), new Set([3n])])
  expect(peersOf.mock.calls).toEqual([[10n]])
})
