import { expect, test } from 'vitest'
import { type Point, readCatalogue } from '../../../src/archive/format/index.js'
import { replayArchive, verifyArchive } from '../../../src/archive/replay/index.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { mayBeSameEntry, TermStarts } from '../../../src/store/index.js'
import {
  AuthUserAddRequest,
  ChangeAuth,
  ClockGlitch,
  Command,
  CommandHeader,
  Compare,
  PermissionType,
  QuotaMargin,
  RequestOp,
  SetQuota,
  TxnRequest,
} from '../../../src/wire/index.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { approved, setQuota, setSchema } from '../../store/mvcc/rules/rule-commands.js'
import { operation } from '../../store/mvcc/state-harness.js'
import { rollback } from '../../store/mvcc/writes/rollback-commands.js'
import { cases } from '../../support/effort.js'
import { bytes, deleteOp, putOp, rangeOp, txnOp } from '../../support/requests.js'
import { seededRandom } from '../../support/seeded-random.js'
import { ArchivedState, at, noPause } from '../archived-state.js'

const padding = '~'.repeat(3000)
const instantClock = {
  nowMs: () => 0,
  schedule: (_, run) => ({ cancel: () => {}, done: queueMicrotask(run) }),
}
const txn = (init: Partial<TxnRequest>) => Command.create({ txn: TxnRequest.create(init) })
const withHeader = (command: Command, header: Partial<CommandHeader>) => ({
  ...command,
  header: CommandHeader.create({ ...command.header, ...header }),
})
const auth = (change: Partial<ChangeAuth>) =>
  Command.create({ changeAuth: ChangeAuth.create(change) })
const storeQuota = (bytes: number) => Command.create({ setQuota: SetQuota.create({ bytes }) })

async function open(hasStandIns: boolean) {
  const files = new SimulatedDisk(instantClock, seededRandom(1))
  const archive = await ArchivedState.open(await openTarget('/archive', { files }))
  archive.standIns.isEnabled = hasStandIns
  return archive
}

/** Everything that a restore to the point yields, or its error. */
async function restored({ target }: ArchivedState, point: Point) {
  try {
    const workspace = { engine: new MemoryEngine() }
    const { state } = await replayArchive({ target, point, workspace })
    const contents = state.capture(noPause)
    const applyState = (await contents.applyState()).toString('hex')
    contents.close()
    const infos = Array.from({ length: state.revision }, (_, at) => state.revisionInfo(at + 1))
    return { applyState, infos, ...(await state.hashAll(noPause)) }
  } catch (error) {
    return { error: String(error) }
  }
}

function commandsOf(seed: number) {
  const { below } = seededRandom(seed)
  const pick = <T>(...all: T[]) => all[below(all.length)] as T
  const folder = () => (below(25) === 0 ? '__metastore/' : pick('a/', 'a/', 'quota/', 'schema/'))
  const key = () => `${folder()}${below(4)}`
  const range = (prefix = folder()): [string, string] =>
    pick([key(), ''], [prefix, `${prefix}${below(5)}${padding}`], [`${prefix}${padding}`, 'z'])
  const put = () => {
    const { requestPut } = putOp(key(), pick('v', 'w', 'x'.repeat(1500)))
    const kept = below(8) === 0 && { ignoreValue: true, value: bytes('') }
    return RequestOp.create({ requestPut: { ...requestPut, lease: pick(0n, 0n, 0n, 1n), ...kept } })
  }
  const branch = (depth: number): RequestOp[] =>
    Array.from({ length: below(4) }, () =>
      pick(
        put,
        put,
        () => deleteOp(...range()),
        () => rangeOp(key() + padding),
        () => (depth > 0 ? txnOp(request(depth - 1)) : put()),
      )(),
    )
  const request = (depth: number) => ({
    compare: [Compare.create({ key: bytes(key() + pick('', padding)), version: below(2) })],
    success: branch(depth),
    failure: branch(depth),
  })
  let timeMs = 100
  return async ({ state }: ArchivedState): Promise<Command> => {
    const past = Math.max(1, state.revision - below(4))
    const undated = pick(operation.compact(past), storeQuota(pick(0, 0, 3000, 9000)))
    if (below(8) === 0) return withHeader(undated, { allRights: true })
    const write = pick(
      txn(request(1)),
      txn(request(1)),
      txn(request(0)),
      Command.create({ put: put().requestPut }),
      operation.deleteRange(...range()),
      rollback(range(), past),
      pick(operation.grant(1n), operation.grant(pick(1n, 2n)), operation.revoke(1n)),
    )
    const header = {
      user: pick('root', 'root', 'root', 'ann'),
      requiredVersion: below(30) === 0 ? '0.12.0' : '',
      mayUseReservedPrefix: below(4) > 0,
      quotaMargin: pick(undefined, undefined, QuotaMargin.ROLLOUT, QuotaMargin.UNDO),
      limitsCost: write.txn && below(2) === 0,
      leaseLimit: write.leaseGrant && below(2),
      leaseUser: write.leaseRevoke && pick(undefined, 'ann'),
    }
    const command = withHeader(write, header)
    const checked = below(5) === 0 ? command : await approved(state, command).catch(() => command)
    timeMs += below(10) - 3
    const glitch = ClockGlitch.create({ firstRevision: state.revision, afterMs: timeMs - 4 })
    return at(below(40) === 0 ? 0 : timeMs, checked, below(40) === 0 ? { glitch } : {})
  }
}

async function setUp(archive: ArchivedState) {
  const perm = { permType: PermissionType.READWRITE, key: bytes('a/'), rangeEnd: bytes('r') }
  await archive.apply(setQuota('quota/', 3000), await setSchema(archive.state, 'schema/'))
  for (const name of ['root', 'ann']) {
    await archive.apply(
      auth({ userAdd: AuthUserAddRequest.create({ name, options: { noPassword: true } }) }),
      auth({ roleAdd: { name } }),
      auth({ userGrantRole: { user: name, role: name } }),
    )
  }
  await archive.apply(auth({ roleGrantPermission: { name: 'ann', perm } }))
  await archive.apply(at(50, operation.put('first', '', 0n)), auth({ enable: {} }))
  await archive.base()
}

test.each(Array.from({ length: cases(8) }, (_, seed) => seed))(
  'an archive with stand-ins restores like one without (seed %i)',
  async (seed) => {
    const [whole, short] = [await open(false), await open(true)]
    await setUp(whole)
    await setUp(short)
    const next = commandsOf(seed)
    const points: Point[] = [{ kind: 'latest' }]
    for (let count = 1; count <= 60; count++) {
      const command = await next(whole)
      for (const archive of [whole, short]) {
        await archive.apply(command)
        if (count % 20 > 0) continue
        archive.hashes.push(await archive.hashAll())
        await archive.segment()
      }
      if (count % 20 === 10) points.push({ kind: 'revision', revision: whole.state.revision })
      if (count % 5 === 0) points.push({ kind: 'time', timeMs: command.stamp?.timeMs || 100 })
    }
    for (const point of points) {
      expect([point, await restored(short, point)]).toEqual([point, await restored(whole, point)])
    }
    const { target } = short
    const { hashes } = await verifyArchive({
      target,
      catalogue: await readCatalogue(target),
      withWorkspace: (work) => work({ engine: new MemoryEngine() }),
      onProblem: expect.unreachable,
    })
    expect(hashes).toBeGreaterThan(3)
    expect(short.log.filter((data, at) => !mayBeSameEntry(data, whole.log[at]))).toEqual([])
    expect(Buffer.concat(short.log).length).toBeLessThan(Buffer.concat(whole.log).length / 3)
  },
)

/** Applies the commands after `a/1` to `a/3`, with and without stand-ins. */
async function both(...commands: Command[]) {
  const [whole, short] = [await open(false), await open(true)]
  for (const archive of [whole, short]) {
    await archive.apply(...['a/1', 'a/2', 'a/3'].map((key) => at(10, operation.put(key, '', 0n))))
    await archive.base()
    await archive.segment(...commands)
  }
  return { whole, short, last: short.log.at(-1) }
}
const large = putOp('b', padding)
const noChange = (timeMs: number) => at(timeMs, operation.deleteRange(padding, ''))
const reserved = withHeader(
  txn({ success: [putOp('b', '')], failure: [large, putOp('__metastore/x', '')] }),
  {
    mayUseReservedPrefix: true,
  },
)

test.each([
  ['an untaken branch', [txn({ success: [putOp('b', '')], failure: [large] })]],
  ['a read', [txn({ success: [rangeOp(padding), putOp('b', ''), deleteOp(padding)] })]],
  ['the bounds of a deletion', [operation.deleteRange('a/2', padding)]],
  ['those in a transaction', [txn({ success: [putOp('0', ''), deleteOp('a/2', padding)] })]],
  ['those of a rollback', [rollback(['a', padding], 2)]],
  [
    'a write under NOSPACE',
    [storeQuota(2000), txn({ success: [large] }), txn({ success: [large] })],
  ],
  ['a repeated claim of the reserved prefix', [reserved, reserved]],
])('%s takes no space', async (_, commands) => {
  const { whole, short, last } = await both(...commands.map((each) => at(20, each)))
  expect(last.length).toBeLessThan(60)
  expect(await restored(short, { kind: 'latest' })).toEqual(
    await restored(whole, { kind: 'latest' }),
  )
})

test.each([
  ['raises NOSPACE', [storeQuota(2000), txn({ success: [large] })]],
  ['raises the required version', [withHeader(noChange(20), { requiredVersion: '0.12.0' })]],
  ['claims the reserved prefix in an untaken branch', [reserved]],
  ['is mostly its values', [txn({ success: [large], failure: [rangeOp('b'.repeat(2000))] })]],
  ['is small', [txn({ success: [putOp('b', '')], failure: [rangeOp('b'.repeat(900))] })]],
])('an entry that %s stays whole', async (_, commands) => {
  const { whole, last } = await both(...commands)
  expect(last).toEqual(whole.log.at(-1))
})

test('a shortened transaction is not checked against the limits of the whole one', async () => {
  const write = txn({ success: [putOp('b', '')], failure: [large] })
  const { last } = await both(withHeader(write, { limitsScan: true, limitsCost: true }))
  const { header } = Command.decode(Buffer.from(last))
  expect([header?.limitsScan, header?.limitsCost]).toEqual([undefined, undefined])
})

test('a write that changes nothing still dates earlier entries, a term and a glitch', async () => {
  const glitch = ClockGlitch.create({ firstRevision: 4, afterMs: 45 })
  const dated = [noChange(30), noChange(20), noChange(40), at(50, noChange(50), { glitch })]
  const { whole, short } = await both(
    operation.compact(3),
    ...dated,
    at(60, txn({ success: [large] })),
  )
  for (const timeMs of [15, 25, 35, 47, 55]) {
    const point = { kind: 'time', timeMs } as const
    expect(await restored(short, point)).toEqual(await restored(whole, point))
  }
  const terms = new TermStarts({ index: 3, term: 0 })
  for (const index of [4, 5]) terms.add({ index, term: 1 }, short.log[index - 1])
  expect(terms.list.at(-1)?.firstWriteMs).toBe(30)
})

test('a stand-in is not taken for an entry of another history', async () => {
  const write = (timeMs: number) => at(timeMs, txn({ success: [putOp('b', '')], failure: [large] }))
  for (const make of [write, noChange]) {
    const [own, other] = [await both(make(5)), await both(make(6))]
    const copies = [own.whole.log.at(-1), other.whole.log.at(-1), other.last, Buffer.of()]
    expect(copies.map((copy) => mayBeSameEntry(own.last, copy))).toEqual([
      true,
      false,
      false,
      false,
    ])
  }
})

test.each(['0a07d001fdf5ef95042207120512030a0161', '0a052001c801014200'])(
  'the stand-in %s of 0.12.0 is recognized',
  (hex) => {
    const original = Buffer.from('220e120512030a01611a0512030a0162', 'hex')
    expect(mayBeSameEntry(Buffer.from(hex, 'hex'), original)).toBe(true)
  },
)
