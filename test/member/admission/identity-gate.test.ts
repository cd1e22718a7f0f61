import { expect, onTestFinished, test, vi } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { peerTooOld } from '../../../src/consensus/peers/index.js'
import { newIdentities } from '../../../src/member/admission/identities.js'
import { IdentityGate } from '../../../src/member/admission/identity-gate.js'
import { Introduction } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'

const [peer, original, wiped] = [2n, 20n, 21n]
const admitted = [{ memberId: peer, directoryId: original }]
const introduction = Introduction.create({ directoryId: original, admitted })

async function startGate(versionOf: () => Promise<string | undefined>) {
  const ask = vi.fn(async () => ({ takenPart: true, introduction }))
  const gate = new IdentityGate({
    memberId: 1n,
    identities: { ...newIdentities(10n), admitted: new Map([[peer, original]]) },
    isStored: true,
    clock: new FakeClock(),
    logger: silentLogger,
    retryIntervalMs: 100,
    memberIds: () => [],
    mayCreate: () => true,
    timeoutMs: 100,
    versionOf,
    ask,
  })
  onTestFinished(() => gate.close())
  const store = {
    status: { recorded: { directories: new Map() }, hasParticipated: () => true },
    members: async () => [{ id: 1n }, { id: peer }],
    getRaftStatus: () => ({ applied: 1 }),
  }
  await gate.start(store, async () => {}, undefined)
  return { gate, ask }
}

test.each(['0.10.0', undefined])('a peer that restarts as release %s is shut out', async (old) => {
  let version: string | undefined = '0.11.0'
  const { gate, ask } = await startGate(async () => version)
  await gate.respond(peer, introduction)
  version = old
  await expect(gate.respond(peer, introduction)).rejects.toThrow(peerTooOld)
  expect(gate.accepts(peer, original)).toBe(false)
  expect(gate.accepts(peer, 0n)).toBe(false)
  await expect(gate.openTo(peer, new CancelSource())).rejects.toMatchObject({ code: 'no-leader' })
  expect(ask).not.toHaveBeenCalled()

  version = '0.11.0'
  await gate.openTo(peer, new CancelSource())
  expect(gate.accepts(peer, original)).toBe(true)
})

test('a peer that cannot be asked for its version is neither trusted nor called old', async () => {
  const { gate } = await startGate(() => Promise.reject(new MetastoreError('no-leader')))
  await expect(gate.respond(peer, introduction)).rejects.toMatchObject({ code: 'no-leader' })
  expect(gate.accepts(peer, original)).toBe(false)
})

test("a peer's messages are delivered only from the directory that it introduced", async () => {
  const { gate } = await startGate(async () => '0.11.0')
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
