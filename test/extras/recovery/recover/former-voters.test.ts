import { expect, test } from 'vitest'
import { awaitedBy } from '../../../../src/extras/recovery/recover/former-voters.js'

const machine = (name: string) => ({ name, peerUrls: [`http://${name}:2380`] })

test.each([
  ['backup', 'ab'],
  ['snapshot', 'abc'],
])('a recovery from a named %s that lacks a configured member waits for %s', (kind, awaited) => {
  const facts = {
    ...machine('a'),
    local: { kind: 'empty' },
    peers: [],
    named: { kind, members: [...'ab'].map(machine) },
    initialCluster: [...'abc'].map(machine),
  }
  expect(awaitedBy(facts, '1').members.map(({ name }) => name)).toEqual([...awaited])
})
