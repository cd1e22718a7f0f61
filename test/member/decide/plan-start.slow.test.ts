import { describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { isAt } from '../../../src/base/network/peer-address.js'
import { identityFromFlags } from '../../../src/member/decide/facts.js'
import {
  findSelf,
  factsOf as peerFactsOf,
  peersToAsk,
  peersWithData,
  selfAt,
} from '../../../src/member/decide/find-members.js'
import { listProblems } from '../../../src/member/decide/list-problems.js'
import { mayRestore, ownOffer } from '../../../src/member/decide/plan-loading.js'
import { planRecovered } from '../../../src/member/decide/plan-recovered.js'
import { findLostIds, planStart } from '../../../src/member/decide/plan-start.js'
import { SeedOffer } from '../../../src/wire/index.js'
import { clusterFlags, configurationOf, peerUrlOf } from '../../sim/world/machine.js'

/** Each letter names a member, and a capital one a learner. The cluster's IDs are not those of any flags. */
const membersOf = (letters: string) =>
  [...letters].map((letter) => {
    const name = letter.toLowerCase()
    const id = BigInt(name.charCodeAt(0))
    return { id, name, peerUrls: [peerUrlOf(name)], isLearner: letter !== name }
  })
const [clusterId, memberId] = [9n, 97n]
const identity = { clusterId, memberId, initialMembers: membersOf('abc') }
const error = new MetastoreError('data-lost', 'as found')
const etcdOffer = SeedOffer.create({ appliedIndex: 10, revision: 5, term: 3, membershipId: 1n })
const backup = ['--backup-directory=/backup', '--backup-continuous', '--restore-if-empty=false']
const restoring = [...backup, '--restore-if-empty']

const disks = {
  empty: {},
  lost: { error },
  data: { identity },
  damaged: { identity, error },
  'second-cluster': { identity, error },
  etcd: { identity, offer: etcdOffer },
  'etcd-restore': { identity },
}
const withData = (letters: string, hasRun: boolean, changes = {}) => ({
  ...identity,
  kind: 'data',
  members: membersOf(letters).map((member) => ({ ...member, hasRun })),
  restoredRevision: 5,
  appliedIndex: 1,
  isServing: true,
  ...changes,
})
const offering = (offer?: object) => ({ kind: 'empty', clusterId, offer })
const peers = {
  pending: undefined,
  down: { kind: 'unreachable', problem: 'refused' },
  silent: { kind: 'silent', problem: 'starting' },
  incompatible: { kind: 'incompatible', problem: 'too old' },
  empty: offering(),
  archived: offering(SeedOffer.create({ appliedIndex: 5 })),
  etcd: offering(etcdOffer),
  expects: withData('abc', false),
  remembers: withData('abc', true),
  without: withData('bc', true),
}
const archiveOf = (letters: string) => ({
  kind: 'restorable',
  clusterId,
  revision: 5,
  members: membersOf(letters),
})
const archives = {
  none: { kind: 'none', members: [] },
  unread: { kind: 'unread', members: [] },
  empty: { kind: 'empty', members: [] },
  unreachable: { kind: 'unreachable', members: [], error },
  unusable: { kind: 'unusable', members: membersOf('abc'), error },
  own: archiveOf('abc'),
  other: archiveOf('xyz'),
}

const flagsOf = (list: string, words: string[] = []) =>
  configurationOf([...clusterFlags('a', [...list]), ...words])

/** Member a's facts. `at` has each peer's response. */
function factsOf({ list = 'abc', words = [], disk = 'empty', at = {}, ...rest }) {
  const responses = Object.entries(at).flatMap(([name, peer]) =>
    peer ? [[peerUrlOf(name), { ...peer, url: peerUrlOf(name) }]] : [],
  )
  return {
    flags: rest.flags ?? flagsOf(list, words),
    disk: { kind: disk, ...disks[disk] },
    peers: new Map(responses),
    lostIds: [],
    archive: archives.none,
    waitedMs: 0,
    ...rest,
  }
}

const switches = [
  { forceNewCluster: true },
  { initialClusterState: 'existing' },
  { initialClusterState: 'existing', replacedMember: 'a' },
  { autoReplace: true },
  { restoreIfEmpty: true },
  { migrateFromEtcd: true },
]

/** The table in the architecture page. Undefined stands for waiting or exiting. */
function expectedStart(disk: string, flags, pair: string[], archive: string) {
  const all = (...kinds: string[]) => pair.every((each) => kinds.includes(each))
  const some = (...kinds: string[]) => pair.some((each) => kinds.includes(each))
  if (flags.forceNewCluster && (disk === 'data' || disk === 'second-cluster')) return 'force'
  if (disk === 'data') return 'restart'
  if (disk === 'etcd-restore') return 'migrate'
  if (disk === 'etcd' && some('expects', 'remembers', 'without')) return 'join'
  if (disk === 'etcd') return all('etcd') ? 'migrate' : undefined
  if (disk === 'second-cluster' || (disk === 'damaged' && !flags.autoReplace)) return undefined
  const restores = flags.restoreIfEmpty && archive !== 'none' && disk !== 'damaged'
  if (some('expects', 'remembers')) {
    const isRestored = restores && all('expects', 'without', 'empty', 'archived', 'etcd')
    if (flags.replacedMember && !isRestored) return 'replace'
    if (some('remembers') || disk === 'damaged') return flags.autoReplace ? 'replace' : undefined
    return some('pending', 'silent') ? undefined : 'join'
  }
  if (disk === 'damaged' || archive === 'unread') return undefined
  if (restores && archive === 'own') return all('empty', 'archived') ? 'restore' : undefined
  if (disk === 'lost' || flags.migrateFromEtcd || flags.initialClusterState !== 'new')
    return undefined
  if ((restores && archive !== 'empty') || !all('empty', 'down')) return undefined
  if (all('empty')) return 'create'
  return restores ? undefined : 'hold'
}

test.each(Object.keys(disks))('every combination of inputs with the disk %s', (disk) => {
  const kinds = Object.keys(peers)
  const pairs = kinds.flatMap((b, at) => kinds.slice(at).map((c) => [b, c]))
  const wrong = []
  for (let bits = 0; bits < 2 ** switches.length; bits++) {
    const set = switches.filter((_, at) => bits & (1 << at))
    const flags = Object.assign({}, flagsOf('abc'), ...set)
    for (const pair of pairs) {
      const facts = factsOf({ flags, disk, at: { b: peers[pair[0]], c: peers[pair[1]] } })
      for (const [name, archive] of Object.entries(archives)) {
        const plan = planStart({ ...facts, archive })
        const kind = plan.heldBy ? 'hold' : plan.kind
        const start = kind === 'wait' || kind === 'reject' ? undefined : kind
        const isFromFlags = plan.identity !== undefined && plan.identity.clusterId !== clusterId
        if (
          start !== expectedStart(disk, flags, pair, name) ||
          isFromFlags !== (plan.kind === 'create')
        ) {
          wrong.push(`${JSON.stringify(set)} ${pair} ${name}: ${plan.kind}`)
        }
      }
    }
  }
  expect(wrong.slice(0, 5)).toEqual([])
})

const { down, empty, archived, expects, remembers, without } = peers
const foreign = withData('bxy', true, { clusterId: 1n, initialMembers: membersOf('bxy') })
const fresh = withData('abc', false, { restoredRevision: 0 })
const plan = (given: object) => planStart(factsOf(given))

describe('joining', () => {
  test('a recovered member joins only the cluster that the recovery chose', () => {
    const recovery = { kind: 'join', clusterId, peerUrls: [peerUrlOf('b')] }
    const kindWith = (b: object) => planRecovered(factsOf({ recovery, at: { b } })).kind
    expect([kindWith(withData('bxy', true)), kindWith(foreign)]).toEqual(['replace', 'wait'])
  })

  test.each([
    ['a peer that never saw the member run', fresh, 'reject'],
    ['a restore', expects, 'join'],
  ])('a recorded loss, and %s', (_, b, kind) => {
    expect(plan({ disk: 'lost', lostIds: [memberId], at: { b, c: down } }).kind).toBe(kind)
  })

  test('a rejection waits for the other peers, one of which may have added the member again', () => {
    expect(plan({ at: { b: remembers } }).kind).toBe('wait')
  })

  test.each([
    ['restored with this member', expects, 'join'],
    ['restored before it was added', { ...expects, initialMembers: membersOf('bc') }, 'replace'],
    ['never restored', fresh, 'replace'],
  ])('--replace in a cluster that was %s', (_, b, kind) => {
    const words = [...restoring, '--replace=a']
    expect(plan({ words, archive: archives.own, at: { b, c: empty } }).kind).toBe(kind)
  })

  test('--replace does not restore beside listed members that the backup has missed', () => {
    const given = { words: [...restoring, '--replace=a'], archive: archiveOf('a'), waitedMs: 1e6 }
    expect(plan({ ...given, at: { b: down, c: down } }).kind).toBe('wait')
  })

  test('a peer that missed a restore does not object', () => {
    const c = withData('abc', true, { restoredRevision: 0, appliedIndex: 99 })
    expect(plan({ at: { b: expects, c } }).kind).toBe('join')
  })

  test('a migration does not join a cluster that started empty', () => {
    const at = { b: fresh, c: fresh }
    expect(plan({ words: ['--migrate-from-etcd'], at }).error.message).toContain('no etcd data')
    expect(plan({ at }).kind).toBe('join')
  })

  test.each([
    [{}, 'join'],
    [{ restoredRevision: 4 }, 'wait'],
    [{ clusterId: 8n }, 'wait'],
  ])("etcd's files follow only a cluster that has them: %o", (changes, kind) => {
    expect(plan({ disk: 'etcd', at: { b: withData('abc', false, changes) } }).kind).toBe(kind)
  })

  test("an added member cannot take another's name", () => {
    const [added, other] = membersOf('ab')
    const members = [
      { ...added, name: '' },
      { ...other, name: 'a' },
    ]
    const { missing } = plan({ list: 'ab', at: { b: { ...fresh, members } } })
    expect(missing).toEqual(['another member is already named "a"'])
  })

  test('a member that has moved is replaced at its new address', () => {
    const moved = { id: 1n, name: 'a', peerUrls: [peerUrlOf('z')], hasRun: true }
    const successor = { id: 2n, name: 'd', peerUrls: [peerUrlOf('a')], hasRun: true }
    const words = ['--auto-replace', `--initial-advertise-peer-urls=${peerUrlOf('z')}`]
    const at = { b: { ...fresh, members: [successor, moved] } }
    expect(plan({ words, at })).toMatchObject({ replaces: 'a', peerUrls: moved.peerUrls })
  })

  test('a loss is recorded for a known or removed member, but not beside a stranger', () => {
    const lostIds = (b) => findLostIds(factsOf({ at: { b } }))
    const both = [memberId, identityFromFlags(flagsOf('abc')).memberId]
    expect([remembers, without, expects, foreign].map(lostIds)).toEqual([both, both, [], []])
  })

  test("another cluster's archive does not excuse a peer with data", () => {
    const archive = { ...archives.other, clusterId: 7n }
    expect(plan({ words: backup, archive, at: { b: without, c: empty } }).kind).toBe('reject')
  })
})

describe('restoring', () => {
  const restored = (list: string, saved: string, at: object, waitedMs = 0) => {
    const { kind, identity } = plan({
      list,
      words: restoring,
      archive: archiveOf(saved),
      at,
      waitedMs,
    })
    return kind === 'restore' ? identity.initialMembers.map(({ name }) => name).join('') : kind
  }
  const ahead = offering(SeedOffer.create({ appliedIndex: 6 }))

  test.each([
    ['a grown cluster that is unreachable', 'a', 'abc', { b: down, c: archived }, 'wait'],
    ['a grown cluster', 'a', 'abc', { b: archived, c: archived }, 'abc'],
    ['listed members that have gone', 'abc', 'ad', { b: down, c: down, d: archived }, 'ad'],
    ['an address that another cluster has taken', 'ab', 'ad', { b: foreign, d: archived }, 'ad'],
    ['a voter in another cluster', 'ab', 'ab', { b: foreign }, 'wait'],
    ['an unreachable learner', 'a', 'aB', { b: down }, 'a'],
    ['a learner with data', 'a', 'aB', { b: remembers, c: down }, 'reject'],
    ['a voter that sees more of the archive', 'ab', 'ab', { b: ahead }, 'wait'],
    ['a longer list', 'abc', 'a', { b: archived, c: ahead }, 'abc'],
    ['a longer list that is starting', 'abc', 'a', { b: archived, c: down }, 'wait'],
    ["another cluster's archive", 'a', 'xyz', {}, 'reject'],
  ])('%s', (_, list, saved, at, expected) => {
    expect(restored(list, saved, at)).toBe(expected)
  })

  test('listed members that could be a quorum are awaited, but not a voter that never started', () => {
    expect(restored('abc', 'a', { b: down, c: down }, 1e9)).toBe('wait')
    const archive = archiveOf('ab')
    archive.members[1].name = ''
    expect(plan({ list: 'a', words: restoring, archive, at: { b: down } }).kind).toBe('restore')
  })

  test('without the flag, the first member of a grown cluster creates nothing', () => {
    const given = { list: 'a', words: backup, at: { b: down, c: down } }
    expect(plan({ ...given, archive: archives.own }).kind).toBe('wait')
    expect(plan({ ...given, archive: archives.other }).kind).toBe('create')
  })

  test('otherwise, only voters are awaited without a limit', () => {
    const at = { b: archived, c: down }
    expect([restored('abc', 'ab', at, 60_000), restored('abc', 'abc', at, 1e9)]).toEqual([
      'ab',
      'wait',
    ])
  })
})

test.each([
  ['a', 'abc', [], 'could start a second cluster'],
  ['a', 'abc', backup, 'could start a second cluster'],
  ['abc', 'abcde', [], 'could start a second cluster'],
  ['abc', 'ade', ['--auto-replace'], 'would not find its cluster'],
  ['abc', 'ade', ['--auto-replace', ...backup], undefined],
  ['a', 'abc', restoring, undefined],
  ['abc', 'a', restoring, 'would not restore'],
  ['abc', 'ab', restoring, undefined],
  ['abc', 'Abc', restoring, undefined],
  ['abc', 'abc', [...restoring, '--replace=a'], undefined],
  ['a', 'abc', ['--initial-cluster-state=existing'], undefined],
  ['a', 'aB', [], undefined],
  ['abc', 'abd', ['--auto-replace'], undefined],
])('the list %s in the cluster %s with %j: %s', (list, members, words, outcome) => {
  const [found] = listProblems(flagsOf(list, words), membersOf(members), 1n)
  expect(found?.detail).toBe(outcome && `without its data, member a ${outcome}`)
})

const withFlags = (changes: object, list = 'abc') => ({ flags: { ...flagsOf(list), ...changes } })
const autoReplace = withFlags({ autoReplace: true, autoReplaceAfterMs: 7 })
const existing = withFlags({ initialClusterState: 'existing' })
const waits = (...texts: string[]) => ({
  kind: 'wait',
  missing: texts.map((text) => expect.stringContaining(text)),
})
const exits = (text: string) => ({ kind: 'reject', message: expect.stringContaining(text) })
/** Peers b and c are down unless they are given. */
function outcome(given: object, b: object = down, c: object = down) {
  const result = plan({ at: { b, c }, ...given })
  return { ...result, message: result.error?.message }
}
const [a, b, c] = membersOf('abc')
const listing = (...members: object[]) => ({ ...fresh, members })

describe('a member that cannot start says why', () => {
  const badList = withFlags({ initialClusterProblem: new Error('bad list') })
  const restoringFrom = (archive) => ({ words: restoring, archive })

  test.each([
    ['an incompatible peer', {}, [down, peers.incompatible], exits('too old')],
    ['a silent peer', {}, [peers.silent], waits('starting')],
    ['a peer with a backup', {}, [archived], waits('b: starts from other data')],
    ['an invalid list', badList, [], exits('bad list')],
    ['a loss and an invalid list', { ...badList, disk: 'lost' }, [], exits('as found')],
    ['a known loss', { disk: 'lost' }, [remembers], exits('as found')],
    ['a loss that a peer reports', {}, [remembers], exits(b.id.toString(16))],
    ['a loss that only the second peer reports', {}, [expects, remembers], { kind: 'reject' }],
    ['a peer at an unlisted URL', {}, [withData('ac', true)], { kind: 'reject' }],
    ['no cluster to join', existing, [empty], waits('has none', 'refused')],
    ['no peers', withFlags({ initialClusterState: 'existing' }, 'a'), [], { kind: 'reject' }],
    ['no cluster to rejoin', { ...autoReplace, disk: 'lost' }, [], { hint: 'as found' }],
    ['not added yet', existing, [without], waits('no member with these URLs')],
    ['unlisted, with an unread backup', { archive: archives.unread }, [without], { kind: 'wait' }],
    ['a grown cluster', { list: 'a', archive: archives.own }, [], waits('the backup lists')],
    ['an unreachable backup', restoringFrom(archives.unreachable), [], waits('as found')],
    [
      'a bad backup and a peer down',
      restoringFrom(archives.unusable),
      [empty],
      waits('c: refused'),
    ],
    ['a bad backup', restoringFrom(archives.unusable), [empty, empty], exits('as found')],
    [
      'a bad backup that a peer can load',
      restoringFrom(archives.unusable),
      [empty, peers.archived],
      { kind: 'wait' },
    ],
  ])('%s', (_, given, responses, expected) => {
    expect(outcome(given, ...responses)).toMatchObject(expected)
  })
})

test.each([
  ['a member that is down', {}, down, 'create'],
  ['an empty backup', { words: restoring, archive: archives.empty }, down, 'create'],
  ['a backup to restore', { words: restoring, archive: archives.own }, down, 'wait'],
  ['a member that is starting', {}, peers.silent, 'wait'],
  ['a member with a backup', {}, archived, 'wait'],
  ['a member with data', {}, remembers, 'reject'],
  ['a known loss', { disk: 'lost' }, down, 'reject'],
])('--confirm-first-start and %s', (_, given, peer, kind) => {
  const words = [...(given.words ?? []), '--confirm-first-start']
  const result = outcome({ ...given, words }, empty, peer)
  expect([result.kind, result.heldBy]).toEqual([kind, undefined])
})

describe('replacing', () => {
  test.each([
    ['a', 'is listed', remembers, 'replace'],
    ['a', 'has moved', listing({ ...a, peerUrls: [peerUrlOf('z')] }, b), 'replace'],
    ['a', 'is listed under another name', listing({ ...a, name: 'z' }, b), 'replace'],
    ['a', 'was removed and added again', listing({ ...a, name: '' }, b), 'join'],
    ['c', 'is not listed', without, 'replace'],
  ])('--replace=%s when this member %s', (replacedMember, _, peer, kind) => {
    expect(outcome(withFlags({ replacedMember }), peer).kind).toBe(kind)
  })

  test('only a member that still has its damaged data skips the delay', () => {
    expect(outcome({ ...autoReplace, disk: 'damaged' }, expects).silentMs).toBe(0)
    expect(outcome(autoReplace, remembers).silentMs).toBe(7)
  })

  test('a renamed member replaces its listed name', () => {
    expect(outcome(autoReplace, listing({ ...a, name: 'z', hasRun: true })).replaces).toBe('z')
  })

  test('a damaged member that was added again joins under its new ID', () => {
    const peer = listing({ ...b, hasRun: true }, { ...a, id: 1n })
    const { identity } = outcome({ ...autoReplace, disk: 'damaged' }, peer, fresh)
    expect(identity.memberId).toBe(1n)
  })

  test('a restore does not renew a member that was added after it', () => {
    const peer = { ...expects, initialMembers: [b, c] }
    expect(outcome({ disk: 'lost', lostIds: [memberId] }, peer).kind).toBe('reject')
  })

  test('a joining member records only the ID that a peer knows', () => {
    expect(findLostIds(factsOf({ ...existing, at: { b: remembers } }))).toEqual([memberId])
    expect(findLostIds(factsOf({ ...existing, at: { b: down } }))).toEqual([])
  })
})

describe('seeding', () => {
  const etcdWith = (changes) => offering({ ...etcdOffer, ...changes })

  test.each([
    ['a later term', etcdWith({ term: 4 }), { kind: 'migrate', term: 4 }],
    ['more entries', etcdWith({ appliedIndex: 11 }), { kind: 'wait', missing: ['b'] }],
    ['other members', etcdWith({ membershipId: 2n }), exits('cannot migrate')],
    ["another cluster's files", { ...peers.etcd, clusterId: 1n }, waits('other data')],
    ['no response yet', null, waits('has not responded')],
  ])('a migration beside a peer with %s', (_, peer, expected) => {
    expect(outcome({ disk: 'etcd' }, peer, peers.etcd)).toMatchObject(expected)
  })

  test('a member that was added later needs no etcd data', () => {
    const peer = { ...fresh, initialMembers: [b, c] }
    expect(outcome({ words: ['--migrate-from-etcd'] }, peer).kind).toBe('join')
  })

  test('an unusable backup is not offered as an empty one', () => {
    const offered = (kind) => ownOffer(factsOf({ archive: archives[kind] }))?.appliedIndex
    expect(['unread', 'empty', 'unusable', 'own'].map(offered)).toEqual([undefined, 0, 1, 5])
  })

  test('a member without a data directory does not restore', () => {
    const given = withFlags({ restoreIfEmpty: true, dataDirectory: undefined })
    expect(mayRestore(factsOf({ ...given, archive: archives.own }))).toBe(false)
  })

  test('the lowest ID loads, whatever the order of the list', () => {
    const given = { words: restoring, archive: archiveOf('cba'), list: 'a' }
    expect(outcome(given, archived, archived).kind).toBe('restore')
  })

  const shrunk = { ...archiveOf('ab'), clusterId: identityFromFlags(flagsOf('abc')).clusterId }

  test.each([
    ['is awaited at first', {}, down, undefined],
    ['is included however late it appears', { waitedMs: 1e9 }, empty, 3],
    ['stays removed if the list is the original one', { archive: shrunk }, empty, 2],
    [
      'is ignored by a joining member',
      { words: [...restoring, '--initial-cluster-state=existing'] },
      empty,
      2,
    ],
  ])('a listed member that the backup lacks %s', (_, given, peer, size) => {
    const { identity } = outcome(
      { words: restoring, archive: archiveOf('ab'), ...given },
      empty,
      peer,
    )
    expect(identity?.initialMembers.length).toBe(size)
  })
})

describe('finding members', () => {
  const moved = { ...a, peerUrls: [peerUrlOf('z')] }

  test('one common address suffices, with any scheme', () => {
    expect(isAt({ peerUrls: ['http://x:1', 'http://y:1'] }, ['https://y:1'])).toBe(true)
  })

  test('a member at another address is found by its initial, stored or resolved ID', () => {
    const initial = { ...moved, id: identityFromFlags(flagsOf('abc')).memberId }
    expect(findSelf(flagsOf('abc'), [b, initial])).toBe(initial)
    expect(selfAt(factsOf({ disk: 'damaged' }), listing(b, moved))).toBe(moved)
    expect(selfAt(factsOf({}), { ...listing(b, moved), aliasId: memberId })).toBe(moved)
    expect(selfAt(factsOf({}), listing(b, moved))).toBeUndefined()
  })

  test('peers that list this member are ordered by restore, then by progress', () => {
    const at = {
      b: { ...fresh, appliedIndex: 9 },
      c: expects,
      d: { ...expects, appliedIndex: 2 },
      e: without,
    }
    const urls = peersWithData(factsOf({ at })).map(({ url }) => url)
    expect(urls).toEqual([...'dcb'].map((name) => peerUrlOf(name)))
  })

  test("a restore does not pass over a peer of the backup's cluster", () => {
    expect(outcome({ words: restoring, archive: archiveOf('a') }, without).kind).toBe('reject')
  })

  test.each([
    ["etcd's files", { disk: 'etcd' }],
    ['the backup', { archive: archives.own }],
    ['a peer', { at: { b: expects } }],
  ])('the members known from %s are asked', (_, given) => {
    expect(peersToAsk(factsOf({ list: 'a', ...given }))).toMatchObject([b, c])
  })

  test('a member is unreachable only once all of its URLs have failed', () => {
    const kindOf = (at, peerUrls = [...b.peerUrls, ...c.peerUrls]) =>
      peerFactsOf(factsOf({ at }), { peerUrls })?.kind
    expect(kindOf({ b: down })).toBeUndefined()
    expect(kindOf({ b: down, c: empty })).toBe('empty')
    expect(kindOf({ b: down, c: down })).toBe('unreachable')
    expect(kindOf({}, [])).toBe('unreachable')
  })
})

test('a backup with the same quorum does not prevent a new cluster', () => {
  expect(outcome({ words: backup, archive: archives.own }, empty).kind).toBe('create')
})

describe('members that were added before the first start', () => {
  const plan = (later: string, options) =>
    planStart({ ...factsOf(options), disk: { kind: 'empty', addedLater: [...later] } })
  const both = (peer) => ({ b: peer, c: peer })

  test('are left out of the bootstrap, but still count as signs of a cluster', () => {
    const at = both(peers.down)
    expect(plan('bc', { at }).identity).toEqual(identityFromFlags(flagsOf('a')))
    expect(plan('bc', { at: both(peers.remembers) }).kind).toBe('reject')
    expect(plan('bc', { at, words: backup, archive: archives.own }).kind).toBe('wait')
  })

  test('never bootstrap, and outwait a slow bootstrap', () => {
    const words = ['--initial-cluster-state=existing']
    expect(plan('a', { at: both(peers.down), words }).expires).toBe(true)
    expect(plan('a', { at: both(peers.empty), words })).toEqual({
      kind: 'wait',
      reason: expect.any(String),
      missing: ['b', 'c'],
    })
    expect(plan('a', { at: both(peers.down) }).kind).toBe('wait')
  })

  test('add themselves after a grace period, unless their name is taken', () => {
    const late = { at: both(peers.without), waitedMs: 5000 }
    expect(plan('a', late)).toMatchObject({ kind: 'replace', mayBeRemoved: true })
    expect(plan('a', { ...late, waitedMs: 4999 }).kind).toBe('wait')
    expect(plan('b', late).kind).toBe('reject')
    const members = [...peers.without.members, { ...membersOf('z')[0], name: 'a' }]
    expect(plan('a', { ...late, at: both({ ...peers.without, members }) }).kind).toBe('reject')
  })
})
