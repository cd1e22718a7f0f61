import { describe, expect, test } from 'vitest'
import { EtcdSnapshot, encodeSnapshot } from '../../../src/store/backup/etcd-snapshot.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { KeyValueState, restoreContents } from '../../../src/store/mvcc/index.js'
import {
  AlarmRequest,
  AlarmType,
  AuthRoleAddRequest,
  AuthRoleGrantPermissionRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  ChangeAuth,
  Command,
  CommandHeader,
  LeaseCheckpoint,
  LeaseCheckpointRequest,
  Permission,
  RangeRequest,
  Stamp,
} from '../../../src/wire/index.js'
import { cases } from '../../support/effort.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Commands } from '../mvcc/random-commands.js'
import { bytes, operation, StateHarness } from '../mvcc/state-harness.js'
import { collect, memoryFile } from './memory-file.js'

const pause = () => Promise.resolve()
const origin = {
  appliedIndex: 12,
  appliedTerm: 3,
  members: [{ id: 2n ** 63n, name: 'a', peerUrls: [], clientUrls: [], isLearner: false }],
}

async function snapshotOf(state: KeyValueState): Promise<Buffer> {
  const contents = state.capture(pause)
  try {
    const { pieces } = await encodeSnapshot(contents, origin)
    return Buffer.concat(await collect(pieces))
  } finally {
    contents.close()
  }
}

async function restored(snapshot: Buffer): Promise<KeyValueState> {
  const engine = new MemoryEngine()
  const reader = await EtcdSnapshot.open(memoryFile(snapshot))
  await restoreContents(engine, reader, { index: 1, term: 1 })
  return KeyValueState.open(engine)
}

const auth = (change: Partial<ChangeAuth>) =>
  Command.create({ changeAuth: ChangeAuth.create(change) })
/** Commands that populate all state other than keys. */
const others = [
  operation.grant(5n),
  Command.create({
    leaseCheckpoint: LeaseCheckpointRequest.create({
      checkpoints: [LeaseCheckpoint.create({ id: 5n, remainingTtl: 7 })],
    }),
  }),
  auth({ userAdd: AuthUserAddRequest.create({ name: 'ann', hashedPassword: 'aGFzaA==' }) }),
  auth({ roleAdd: AuthRoleAddRequest.create({ name: 'reader' }) }),
  auth({ userGrantRole: AuthUserGrantRoleRequest.create({ user: 'ann', role: 'reader' }) }),
  auth({
    roleGrantPermission: AuthRoleGrantPermissionRequest.create({
      name: 'reader',
      perm: Permission.create({ key: bytes('a'), rangeEnd: bytes('b') }),
    }),
  }),
  Command.create({
    alarm: AlarmRequest.create({ action: 1, memberId: 9n, alarm: AlarmType.NOSPACE }),
  }),
]

describe('a snapshot', () => {
  test('restores the whole state after random operations', async () => {
    for (let seed = 1; seed <= cases(20); seed++) {
      const random = seededRandom(seed)
      const commands = new Commands(random)
      await using harness = await openHarness()
      for (const command of others) await harness.apply(command)
      for (let count = random.below(800); count >= 0; count--) {
        if (random.below(40) === 0) commands.narrow()
        const stamp = Stamp.create({
          timeMs: 5000 - count,
          author: `user ${count % 7}`,
          reason: 'why'.repeat(count % 3),
        })
        const command = commands.any(harness.state.revision)
        // The oldest revisions are unknown.
        await harness.apply(count > 600 ? command : { ...command, stamp })
        if (random.below(200) === 0) await harness.sweep()
      }
      const before = harness.state
      const after = await restored(await snapshotOf(before))
      expect(await after.hashAll(pause), `seed ${seed}`).toEqual(await before.hashAll(pause))
      const oldest = Math.max(before.compactedRevision, 1)
      for (let revision = oldest; revision <= before.revision; revision += 1 + random.below(90)) {
        const hash = await after.hashKeyValues(revision, pause)
        expect(hash, `seed ${seed}`).toEqual(await before.hashKeyValues(revision, pause))
      }
      await expectSameKeys(before, after)
      for (let revision = oldest; revision <= before.revision; revision++) {
        expect(after.revisionInfo(revision), `seed ${seed}`).toEqual(before.revisionInfo(revision))
      }
    }
  })

  test('of an empty state is valid', async () => {
    await using harness = await openHarness()
    const after = await restored(await snapshotOf(harness.state))
    expect([after.revision, after.compactedRevision]).toEqual([1, -1])
  })

  test('is unaffected by concurrent writes', async () => {
    await using harness = await openHarness()
    for (let index = 0; index < 500; index++)
      await harness.apply(operation.put(`k${index}`, 'a', 0n))
    const hash = await harness.state.hashAll(pause)
    const contents = harness.state.capture(async () => {
      await harness.apply(operation.put('k7', 'b', 0n))
      await harness.apply(operation.deleteRange('k8', 'k9'))
    })
    const { pieces } = await encodeSnapshot(contents, origin)
    const after = await restored(Buffer.concat(await collect(pieces)))
    contents.close()
    expect(await after.hashAll(pause)).toEqual(hash)
  })
})

async function openHarness(): Promise<StateHarness & AsyncDisposable> {
  const harness = await StateHarness.open('memory')
  return Object.assign(harness, { [Symbol.asyncDispose]: () => harness.close() })
}

/** The hashes do not cover counts or attached keys. */
async function expectSameKeys(before: KeyValueState, after: KeyValueState): Promise<void> {
  for (const id of before.leases.ids()) {
    expect(await after.attachedKeys(id)).toEqual(await before.attachedKeys(id))
  }
  const all = RangeRequest.create({ key: Buffer.alloc(1), rangeEnd: Buffer.alloc(1) })
  const [left, right] = [await before.range(all), await after.range(all)]
  expect(right.count).toBe(left.count)
  expect(right.keyValues.map(({ encoded }) => encoded)).toEqual(
    left.keyValues.map(({ encoded }) => encoded),
  )
  for (const { key, modRevision } of left.keyValues) {
    expect(after.revisionInfo(modRevision, key)).toEqual(before.revisionInfo(modRevision, key))
  }
}

test('declares no version that an older etcd would reject', async () => {
  await using harness = await openHarness()
  const snapshot = await snapshotOf(harness.state)
  expect(['storageVersion', 'clusterVersion'].filter((row) => snapshot.includes(row))).toEqual([])
})

describe('keys under __metastore/ after a restore', () => {
  async function snapshotWithBrokerKey(prefixOwner: 'users' | 'topics' | undefined) {
    await using harness = await openHarness()
    const header = CommandHeader.create({ keepsTopics: true })
    await harness.state.apply(1, 1, { ...operation.put('__metastore/brokers/1', '{}', 0n), header })
    harness.state.commit()
    const contents = harness.state.capture(pause)
    const pieces = await collect(
      (await encodeSnapshot({ ...contents, prefixOwner }, origin)).pieces,
    )
    contents.close()
    return Buffer.concat(pieces)
  }

  test.each([
    ['topics', true],
    ['users', false],
    [undefined, true],
  ] as const)('with the recorded owner %s: reserved is %s', async (owner, isReserved) => {
    const state = await restored(await snapshotWithBrokerKey(owner))
    expect(state.reservation.isReserved).toBe(isReserved)
  })

  test('are user keys if etcd wrote the snapshot', async () => {
    const snapshot = await snapshotWithBrokerKey(undefined)
    // etcd never writes an empty list of learners.
    snapshot.write('"auto_leav":0', snapshot.indexOf('"learners":[]'))
    expect((await restored(snapshot)).reservation.isReserved).toBe(false)
  })
})
