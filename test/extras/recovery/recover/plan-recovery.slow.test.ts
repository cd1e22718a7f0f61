import { expect, test } from 'vitest'
import type { History } from '../../../../src/archive/format/index.js'
import { covers, hasWritesOf } from '../../../../src/extras/recovery/ancestry/compare.js'
import type { RecoveryFacts } from '../../../../src/extras/recovery/recover/facts.js'
import { planRecovery } from '../../../../src/extras/recovery/recover/plan-recovery.js'

const urlOf = (name: string) => `http://${name}:2380`
const members = ['a', 'b', 'c'].map((name, at) => ({
  id: BigInt(at + 1),
  name,
  peerUrls: [urlOf(name)],
  isLearner: false,
  isConnected: false,
}))
const at = (index: number, term = 2, revision = index) => ({
  index,
  term,
  revision,
  timeMs: revision,
})
const history = (end = at(10), more: Partial<History> = {}): History => ({
  clusterId: 7n,
  forkId: '',
  origins: ['x'],
  memberIds: [1n, 2n, 3n],
  end,
  ...more,
})
const forced = (index: number) =>
  history(at(30, 500), { memberIds: [1n], terms: [at(1), at(index, 500)] })

const fork = (givenUp = []) => ({
  id: '1',
  dateMs: 9,
  revision: 99,
  parent: history(),
  givenUp,
  replaces: ['x'],
  awaited: { voters: 3, members },
})
const recovered = (givenUp = []) =>
  history(at(30, 3, 99), { forkId: '1', ancestry: [fork(givenUp)] })

test('consent covers one history, up to one position', () => {
  const source = recovered([history(at(20))])
  expect(covers(source, history(at(20)))).toBe(true)
  for (const more of [{ end: at(21) }, { forkId: '2' }, { origins: ['y'] }])
    expect(covers(source, history(at(20), more))).toBe(false)
})

test.each([
  ['an earlier entry', history(at(11)), history(), true],
  ['a later entry without a revision', history(), history(at(11, 2, 10)), false],
  ['a later election', history(), history(at(11, 3, 10), { lastWrite: at(10) }), true],
  ["a deposed leader's tail", history(at(11, 3)), history(at(15), { committed: at(10) }), true],
  [
    'a tail that may be acknowledged',
    history(at(11)),
    history(at(15), { committed: at(10) }),
    false,
  ],
  [
    'committed entries that a later term lacks',
    history(at(11, 3, 10)),
    history(at(15, 2, 10)),
    false,
  ],
  ['another write with the same revision', history(), history({ ...at(10), timeMs: 9 }), false],
  [
    'entries that it has yet to apply',
    history(at(10, 2, 8), { hasUnapplied: true }),
    history(),
    true,
  ],
  ['the log before it was forced', forced(11), history(), true],
  ['the log that it was forced away from', forced(10), history(), false],
  [
    'entries that an old disk has reused',
    history(at(30, 3), { terms: [at(1), at(5, 3)] }),
    history(),
    false,
  ],
  ['the log before an unknown fork', history(at(30, 500)), history(), false],
  ['another forced member', history(at(40, 501), { memberIds: [2n] }), forced(11), false],
  ['the parent of a fork', recovered(), history(), true],
  ['what the parent wrote after a fork', recovered(), history(at(11)), false],
  ['a sibling at the same position', recovered(), { ...recovered(), forkId: '2' }, false],
  ['an overruled member', history(at(30, 3)), history(at(10), { isForked: true }), false],
  ['another bootstrap', history(at(30)), history(at(10), { origins: ['y'] }), false],
  ['another cluster', history(at(30)), history(at(10), { clusterId: 8n }), false],
  ['a cluster that came back empty', history(), history(at(30, 2, 1), { origins: ['y'] }), true],
])('whether a copy has the writes of %s', (_, holder, other, expected) => {
  expect(hasWritesOf(holder, other)).toBe(expected)
})

// `holds` is the truth that the planner never sees: one letter per write, and T for topic records.
const own = (holds: string, history: History, more = {}) => ({
  kind: 'data',
  holds,
  memberId: 1n,
  members,
  history,
  ...more,
})
const peer = (holds: string, history: History | undefined, more = {}) => ({
  ...own(holds, history),
  name: 'b',
  url: urlOf('b'),
  clusterId: 7n,
  memberId: 2n,
  ...more,
})
const seed = (consent = '') =>
  peer('o', recovered(consent ? [history(at(20))] : []), {
    isServing: true,
    members: [members[1]],
    consent,
  })
const claim = (name: string, isDeliberate = false) => ({
  id: '1',
  name,
  peerUrls: [urlOf(name)],
  clusterId: 7n,
  position: at(10),
  isPending: true,
  dateMs: 9,
  term: 2,
  isDeliberate,
})

const dimensions = {
  local: {
    old: own('o', history()),
    new: own('on', history(at(20))),
    forked: own('of', forced(11), { members: [members[0]] }),
    topics: own('o', history(at(10), { hasTopics: true })),
    removed: own('o', history(), { isRemoved: true }),
    empty: { kind: 'empty' },
    damaged: { kind: 'damaged' },
    running: { kind: 'running' },
  },
  peer: {
    unreachable: { kind: 'unreachable', name: 'b' },
    empty: { kind: 'empty', url: urlOf('b') },
    waitingSelf: { kind: 'empty', url: urlOf('a') },
    starting: { kind: 'starting', url: urlOf('b') },
    old: peer('o', history()),
    new: peer('on', history(at(20))),
    serving: peer('on', history(at(20)), { isServing: true }),
    twin: peer('on', history(at(20)), {
      isServing: true,
      members: members.map((each) => ({ ...each, isConnected: true })),
    }),
    seed: seed(),
    namedSeed: seed('on'),
  },
  backup: {
    none: undefined,
    empty: { kind: 'empty' },
    snapshots: {
      kind: 'empty',
      holds: 'ons',
      snapshot: { location: 's.db', revision: 99, dateMs: 99 },
    },
    unreachable: { kind: 'unreachable', holds: '?', problem: '' },
    unusable: { kind: 'unusable', holds: '?', problem: '' },
    old: own('o', history()),
    new: own('on', history(at(20))),
    claimed: own('o', history(), { claim: { ...claim('c'), id: '3' } }),
    offered: own('o', history(), {
      offers: [{ name: 'c', peerUrls: [urlOf('c')], history: history(at(20)), holds: 'on' }],
    }),
    ownClaim: own('o', history(), { claim: claim('a', true) }),
  },
  from: {
    none: undefined,
    local: 'local',
    backup: 'backup',
    snapshot: 'snapshot',
    cluster: 'cluster',
  },
  prepared: {
    none: undefined,
    seed: {
      kind: 'seed',
      id: '1',
      stage: 'prepared',
      isReady: true,
      isClaimed: true,
      source: 'local',
      highest: at(10),
      ancestry: [fork()],
    },
    interrupted: { kind: 'seed', id: '1', isReady: false, ancestry: [fork()] },
    join: { kind: 'join', peerUrls: [urlOf('b')], isReady: true, isMoved: true },
  },
  peerUrls: { same: [urlOf('a')], moved: [urlOf('moved')] },
  hasLiveWriter: { no: false, yes: true },
}

type Case = { [Name in keyof typeof dimensions]?: keyof (typeof dimensions)[Name] }

/** Each dimension defaults to its first value. */
function decide(given: Case, more = {}) {
  const values = Object.fromEntries(
    Object.entries(dimensions).map(([name, all]) => [
      name,
      all[given[name] ?? Object.keys(all)[0]],
    ]),
  )
  const facts = {
    ...values,
    name: 'a',
    command: 'metastore recover',
    peers: [values.peer],
    backup: values.backup && { ...values.backup, location: '/backup', isContinuous: true },
    named:
      given.from === 'snapshot'
        ? { kind: 'snapshot', point: { kind: 'latest' }, position: at(0, 0, 5) }
        : undefined,
  }
  return { values, plan: planRecovery({ ...facts, ...more } as RecoveryFacts) }
}

test('two running clusters are rejected, also without --from', () => {
  const rival = { ...seed(), name: 'c', url: urlOf('c'), memberId: 3n, members: [members[2]] }
  expect(decide({}, { peers: [seed(), rival] }).plan).toMatchObject({
    action: 'reject',
    reason: 'members b and c run as separate clusters',
  })
})

test('a member of the replaced cluster has no quorum with the seed', () => {
  const old = peer('o', history(), { name: 'c', url: urlOf('c'), memberId: 3n })
  expect(decide({}, { peers: [seed(), old] }).plan.action).toBe('join')
})

test('the writes of a seed that has yet to admit members keep nobody from joining it', () => {
  const beside = (isStarting: boolean, given: Case = {}) => {
    const seed = { fork: fork(), isNamed: false, isStarting, term: 2 }
    const offer = { name: 'b', peerUrls: [urlOf('b')], history: history(), seed }
    const peers = [{ kind: 'offer', name: 'b', url: urlOf('b'), offer }]
    return decide({ local: 'empty', backup: 'old', hasLiveWriter: 'yes', ...given }, { peers }).plan
  }
  expect(beside(true)).toMatchObject({ action: 'join', isRunning: false })
  expect(beside(true, { from: 'backup' }).action).toBe('reject')
  expect(beside(false).reason).toContain('still writes')
})

test('a member that has moved and lost its data is not sent to itself', () => {
  const offers = [{ name: 'a', peerUrls: [urlOf('a')], history: history(at(20)) }]
  const backup = { ...own('o', history()), offers }
  const { plan } = decide({ local: 'empty', from: 'local', peerUrls: 'moved' }, { backup })
  expect(plan.next).toEqual([
    'to keep the backup: metastore recover --from backup',
    expect.stringContaining('from http://a:2380 still exists'),
  ])
})

test('half of the voters need a recovery, not just a start', () => {
  const local = own('o', history(), { members: members.slice(0, 2) })
  expect(decide({}, { local }).plan.action).toBe('seed')
})

test.each<[Case, string]>([
  [{}, 'seed local'],
  [{ backup: 'old' }, 'seed local'],
  [{ backup: 'new' }, 'seed backup'],
  [{ backup: 'new', from: 'local' }, 'seed local'],
  [{ backup: 'new', local: 'topics' }, 'seed backup'],
  [{ backup: 'new', local: 'forked' }, 'choose'],
  [{ backup: 'old', local: 'forked' }, 'nothing'],
  [{ backup: 'old', local: 'damaged' }, 'seed backup'],
  [{ backup: 'claimed' }, 'join'],
  [{ backup: 'claimed', from: 'local' }, 'seed local'],
  [{ backup: 'ownClaim', prepared: 'seed' }, 'nothing'],
  [{ backup: 'ownClaim', prepared: 'interrupted' }, 'choose'],
  [{ backup: 'old', local: 'empty', prepared: 'join' }, 'nothing'],
  [{ backup: 'offered', local: 'empty' }, 'join'],
  [{ backup: 'offered', local: 'new' }, 'seed local'],
  [{ peer: 'serving', from: 'cluster' }, 'join'],
  [{ local: 'empty' }, 'reject'],
  [{ local: 'empty', from: 'snapshot' }, 'seed snapshot'],
  [{ local: 'removed' }, 'choose'],
  [{ local: 'removed', peer: 'serving' }, 'join'],
  [{ peer: 'waitingSelf' }, 'reject'],
  [{ peer: 'starting', backup: 'claimed' }, 'join'],
  [{ backup: 'old', prepared: 'seed' }, 'seed local'],
  [{ peer: 'serving', prepared: 'seed' }, 'nothing'],
  [{ peer: 'new' }, 'nothing'],
  [{ peer: 'new', peerUrls: 'moved' }, 'begin-elsewhere'],
  [{ peer: 'serving' }, 'nothing'],
  [{ peer: 'serving', peerUrls: 'moved' }, 'choose'],
  [{ peer: 'serving', peerUrls: 'moved', from: 'cluster' }, 'join'],
  [{ peer: 'serving', local: 'forked' }, 'choose'],
  [{ peer: 'seed' }, 'join'],
  [{ peer: 'seed', local: 'new', from: 'cluster' }, 'join'],
  [{ peer: 'namedSeed', local: 'new' }, 'join'],
  [{ peer: 'namedSeed', local: 'forked' }, 'choose'],
])('%j: %s', (given, expected) => {
  const { plan } = decide(given)
  expect(plan.action === 'seed' ? `seed ${plan.source}` : plan.action).toBe(expected)
})

test.each(['backup', 'snapshot'] as const)(
  'a restore from a %s says beforehand what else it gives up',
  (from) => {
    const { givesUp } = decide({ from, local: 'topics', backup: 'claimed' }).plan
    expect(givesUp.join('\n')).toMatch(/^the recovery that member c began/m)
    expect(givesUp.some((loss) => loss.startsWith('all topic records'))).toBe(from === 'snapshot')
  },
)

function brokenRules(given: Case): string[] {
  const { values, plan } = decide(given)
  const { local, peer, backup, from, hasLiveWriter } = values
  const lacks = (kept: string, ...others: { holds?: string }[]) =>
    others.some((each) => [...(each?.holds ?? '')].some((write) => !kept.includes(write)))
  const [seeds, joins] = [plan.action === 'seed', plan.action === 'join']
  const loses =
    plan.action === 'seed'
      ? lacks(values[plan.source]?.holds ?? '', local, peer, backup, backup?.offers?.[0])
      : joins && lacks(peer.isServing ? peer.holds : (backup?.offers?.[0].holds ?? 'o'), local)
  const isNamed = from !== undefined || (joins && !lacks(peer.consent ?? '', local))
  const rules = {
    'acts beside its running self':
      (given.local === 'running' || given.peer === 'twin') && plan.action !== 'reject',
    'makes a second cluster':
      seeds &&
      (peer.isServing ||
        given.peer === 'starting' ||
        hasLiveWriter ||
        (given.backup === 'claimed' && !from)),
    'loses writes unasked': loses && !isNamed,
    'loses writes silently': loses && plan.givesUp.length === 0,
    'ignores the named source':
      from && (plan.action === 'seed' ? plan.source !== from : joins && from !== 'cluster'),
    'leaves a member that cannot start':
      plan.action === 'nothing' && given.prepared === 'interrupted',
    'gives no next step': !seeds && !joins && plan.action !== 'nothing' && plan.next.length === 0,
  }
  return Object.keys(rules).filter((rule) => rules[rule])
}

test('no combination breaks a rule', () => {
  const cases = Object.entries(dimensions).reduce<Case[]>(
    (all, [name, values]) =>
      all.flatMap((each) => Object.keys(values).map((value) => ({ ...each, [name]: value }))),
    [{}],
  )
  const broken = cases.flatMap((each) =>
    brokenRules(each).map((rule) => `${rule}: ${JSON.stringify(each)}`),
  )
  expect(broken.slice(0, 5)).toEqual([])
})
