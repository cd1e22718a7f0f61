import { expect, test } from 'vitest'
import { describeArchive, summarizeArchive } from '../../../src/domain/problems/archive-summary.js'
import { certificateProblems } from '../../../src/domain/problems/certificates.js'
import { clockSkewOf } from '../../../src/domain/problems/clocks.js'
import { findProblems } from '../../../src/domain/problems/find-problems.js'
import { byKind, problem } from '../../../src/domain/problems/kinds.js'
import { heldProblems } from '../../../src/member/report/local-problems.js'
import { ArchiveStatus, Member, MemberStatus, StatusResponse } from '../../../src/wire/index.js'

const [minute, hour, day] = [60, 3600, 86_400]

function observed(id: number, status: object = {}, details: object = {}, isLearner = false) {
  return {
    member: Member.create({ id: BigInt(id), name: `m${id}`, isLearner }),
    status: StatusResponse.create({ leader: 1n, ...status }),
    details: MemberStatus.create(details),
  }
}
const down = (id: number, details = {}) => ({ ...observed(id, {}, details), status: undefined })
const noSpace = { errors: ['memberID:1 alarm:NOSPACE '], dbSize: 100, dbSizeQuota: 100 }
const offline = (detail: string) => ({
  problems: { descriptions: [], findings: [problem('partitions-offline', detail)] },
})
const writer = (archivedRevision: number) => ({
  archive: ArchiveStatus.create({ writing: true, archivedRevision }),
  problems: { descriptions: [], findings: [] },
})
const unarchived = {
  problems: { descriptions: [], findings: [problem('backup-behind', 'no snapshot yet')] },
}
const held = (awaited: string[]) => heldProblems({ partitions: ['orders/0'], awaited })[0]
const recovering = (awaited: string[], archive = {}) => ({
  problems: { descriptions: [], findings: [held(awaited), problem('recovery-incomplete', 'm3')] },
  recovery: { awaited: [{ name: 'm3' }] },
  archive: ArchiveStatus.create({ writing: true, ...archive }),
})
const overdue = (overdue: boolean) => ({ backups: { failing: false, overdue } })
const omitting = (omitsRecords?: boolean) => ({ backups: { failing: false, omitsRecords } })

test.each([
  ['one member', [observed(1)], []],
  ['a learner', [observed(1), observed(2, {}, {}, true)], []],
  ['two voters', [observed(1), observed(2)], ['no-fault-tolerance']],
  ['four of five', [...[1, 2, 3, 4].map((id) => observed(id)), down(5)], ['member-unreachable']],
  [
    'a member that only its peers reach',
    [observed(1), observed(2), down(3, { status: StatusResponse.create({ leader: 1n }) })],
    ['member-unreachable'],
  ],
  [
    'a lagging member',
    [observed(1, { raftIndex: 20_000, raftAppliedIndex: 19_000 }), observed(2, {}, {}, true)],
    ['member-behind'],
  ],
  ['79% of the quota', [observed(1, { dbSize: 79, dbSizeQuota: 100 })], []],
  ['80% of the quota', [observed(1, { dbSize: 80, dbSizeQuota: 100 })], ['quota-low']],
  ['a full quota', [observed(1, noSpace)], ['quota-full']],
  ['full memory', [observed(1, noSpace, { hasMemoryAlarm: true })], ['memory-full']],
  ['corruption', [observed(1, { errors: ['alarm:CORRUPT'] })], ['data-corrupt']],
  [
    'a cut-off member that takes all partitions for offline',
    [observed(1, {}, offline('1')), observed(2), observed(3, { leader: 0n }, offline('9'))],
    ['partitions-offline', 'no-leader', 'no-fault-tolerance'],
  ],
  [
    'a recent snapshot on one member only',
    [observed(1, {}, overdue(true)), observed(2, {}, overdue(false)), observed(3)],
    [],
  ],
  [
    'a lagging archive',
    [observed(1, {}, { archive: ArchiveStatus.create({ writing: true, lagMs: 61_000 }) })],
    ['backup-behind'],
  ],
  [
    'a recovery that has two of its members',
    [observed(1, {}, recovering(['m3'], { lagMs: 61_000 })), observed(2)],
    ['partitions-waiting', 'recovery-incomplete'],
  ],
  [
    'a failing backup during a recovery',
    [observed(1, {}, recovering(['m3'], { lagMs: 61_000, failing: true }))],
    ['partitions-waiting', 'backup-failing', 'backup-behind', 'recovery-incomplete'],
  ],
  [
    'a member that is down during a recovery',
    [observed(1, {}, recovering(['m3'])), observed(2), down(4)],
    ['partitions-waiting', 'member-unreachable', 'no-fault-tolerance', 'recovery-incomplete'],
  ],
  [
    "a standby that has yet to learn of the writer's progress",
    [observed(1, {}, writer(7)), observed(2, {}, unarchived), observed(3)],
    [],
  ],
  [
    'a missing snapshot while a restarted writer is still reading the archive',
    [observed(1, {}, writer(0)), observed(2, {}, unarchived), observed(3)],
    ['backup-behind'],
  ],
  [
    'a member that omits topic records beside one that includes them',
    [observed(1, {}, omitting(true)), observed(2, {}, omitting(false)), observed(3)],
    ['backup-records-differ'],
  ],
  [
    'a member that does not say, beside members that agree on topic records',
    [
      observed(1, {}, omitting(false)),
      observed(2, {}, omitting(false)),
      observed(3, {}, omitting()),
    ],
    [],
  ],
])('judges %s', (_, observations, expected) => {
  expect(findProblems(observations, 0).map(({ id }) => id)).toEqual(expected)
})

test.each([
  // Automatic renewal starts with a third of the lifetime left.
  [hour, 19 * minute, undefined],
  [day, 7 * hour, undefined],
  [day, 5 * hour, 'expiring'],
  [day, 2 * hour, 'expired'],
  [10 * minute, 10 * minute, 'expiring'],
  [365 * day, 31 * day, undefined],
  [365 * day, 29 * day, 'expiring'],
  [365 * day, 2 * day, 'expired'],
  [365 * day, -1, 'expired'],
  [365 * day, 366 * day, 'expired'],
])('a certificate for %s s with %s s left is %s', (lifetime, validUntil, state) => {
  const certificate = { shownTo: 'peers', validUntil, validFrom: validUntil - lifetime }
  expect(certificateProblems('a', [certificate], 0).map(({ id }) => id)).toEqual(
    state ? [`certificate-${state}`] : [],
  )
})

test('a CA gets more notice', () => {
  const ca = { caValidFrom: -3600 * day, caValidUntil: 80 * day }
  expect(certificateProblems('a', [{ shownTo: 'peers', validUntil: 80 * day, ...ca }], 0)).toEqual([
    problem('ca-expiring', "member a's CA for peers expires in 80 d 0 h"),
  ])
})

test('a slow response is not taken for a wrong clock', () => {
  const own = { name: 'a', atLeastMs: 0, atMostMs: 0 }
  expect(clockSkewOf([own, { name: 'b', atLeastMs: -5000, atMostMs: -900 }])).toBeUndefined()
  expect(clockSkewOf([own, { name: 'b', atLeastMs: -5000, atMostMs: -2000 }])?.detail).toBe(
    "member a's clock is 2 s ahead of b's",
  )
})

test('an idle archive is up to date only while some member can write it', () => {
  const report = (name: string, fields: object) => ({
    ...ArchiveStatus.create({ archivedRevision: 7, ...fields }),
    name,
    hasLeader: true,
  })
  const state = (...reports) => describeArchive(summarizeArchive(reports))[0]
  expect(state(report('a', { writing: true, failing: true }))).toBe('not working')
  expect(state(report('a', { failing: true }), report('b', { writing: true }))).toBe('up to date')
})

test.each([
  [['m3'], false],
  [[], false],
  [['m3', 'the backup'], true],
])(
  'partitions that wait for %j in a recovery have a next step of their own: %s',
  (awaited, hasOwn) => {
    const [{ remedy }] = findProblems([observed(1, {}, recovering(awaited))], 0)
    expect(remedy === held(awaited).remedy).toBe(hasOwn)
  },
)

test("a kind's remedy includes the further step of any one member", () => {
  const plain = problem('disk-full', 'a')
  const extended = { ...plain, remedy: `First this.\n${plain.remedy}` }
  expect(byKind([plain, extended, plain]).map(({ remedy }) => remedy)).toEqual([extended.remedy])
})

test.each([
  ['0.11.0', 'one member at a time'],
  ['0.10.0', 'Run 0.11.0 on every member first'],
])('the next step for a member on %s is: %s', (version, step) => {
  const members = [observed(1, {}, { version }), observed(2, {}, { version: '0.12.0' })]
  expect(findProblems(members, 0).at(-1)?.remedy).toContain(step)
})
