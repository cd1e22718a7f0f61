import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { PeerFacts } from '../../../src/member/decide/facts.js'
import { planStart } from '../../../src/member/decide/plan-start.js'
import { clusterFlags, configurationOf, peerUrlOf } from '../../sim/world/machine.js'

const backup = ['--backup-directory=/backup', '--backup-continuous', '--restore-if-empty']

test('an archive that cannot be restored is rejected only once its unlisted members are empty', () => {
  const members = ['a', 'b'].map((name, at) => ({
    id: BigInt(at + 1),
    name,
    peerUrls: [peerUrlOf(name)],
    isLearner: false,
  }))
  const planWith = (peer: PeerFacts) =>
    planStart({
      flags: configurationOf([...clusterFlags('a', ['a']), ...backup]),
      disk: { kind: 'empty' },
      lostIds: [],
      peers: new Map([[peerUrlOf('b'), peer]]),
      archive: { kind: 'unusable', members, error: new MetastoreError('data-corrupt') },
      waitedMs: 0,
    })
  expect(planWith({ kind: 'unreachable', problem: 'down' })).toMatchObject({
    kind: 'wait',
    missing: ['b: down'],
    hint: expect.stringContaining('metastore recover --'),
  })
  expect(planWith({ kind: 'empty', clusterId: 1n, offer: undefined }).kind).toBe('reject')
})
