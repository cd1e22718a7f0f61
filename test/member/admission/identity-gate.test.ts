import { expect, onTestFinished, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { newIdentities } from '../../../src/member/admission/identities.js'
import { IdentityGate } from '../../../src/member/admission/identity-gate.js'
import { Introduction } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'

test("a peer's messages are delivered only from the directory that it introduced", async () => {
  const [peer, original, wiped] = [2n, 20n, 21n]
  const gate = new IdentityGate({
    memberId: 1n,
    identities: { ...newIdentities(10n), admitted: new Map([[peer, original]]) },
    isStored: true,
    clock: new FakeClock(),
    logger: silentLogger,
    retryIntervalMs: 100,
    memberIds: () => [],
    mayCreate: () => true,
  })
  onTestFinished(() => gate.close())
  const store = {
    recorded: { directories: new Map() },
    members: async () => [{ id: 1n }, { id: peer }],
    hasParticipated: () => true,
    getRaftStatus: () => ({ applied: 1 }),
  }
  await gate.start(store, async () => {}, undefined)
  const admitted = [{ memberId: peer, directoryId: original }]
  const introduction = Introduction.create({ directoryId: original, admitted })

  expect(gate.accepts(peer, original)).toBe(false)
  await gate.respond(peer, introduction)
  expect(gate.accepts(peer, original)).toBe(true)

  expect(gate.accepts(peer, wiped)).toBe(false)
  expect(gate.isOpenTo(peer)).toBe(false)
  await gate.respond(peer, Introduction.create({ directoryId: wiped }))
  expect(gate.accepts(peer, wiped)).toBe(false)

  // The original volume is mounted again.
  await gate.respond(peer, introduction)
  expect(gate.accepts(peer, original)).toBe(true)
})
