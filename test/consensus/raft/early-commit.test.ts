import { describe, expect, test } from 'vitest'
import { configurationOf } from '../../../src/consensus/raft/index.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Cluster } from './cluster.js'

/** Elects member 1, and exchanges the heartbeats after which early commit begins. */
function start({ voters = [1n, 2n, 3n], learners = [], older = [], checkQuorum = false } = {}) {
  const cluster = new Cluster()
  const configuration = { ...configurationOf(voters), learners }
  const members = [...voters, ...learners].map((id) => {
    const earlyCommit = () => !older.includes(id)
    return cluster.add({
      id,
      configuration,
      random: seededRandom(1),
      checkQuorum,
      earlyCommit,
      deferCommitUpdates: true,
      limits: { maxAppendBytes: 1 },
    })
  })
  const [leader] = members
  /** The members whose disks complete no write. */
  const stalled = new Set()
  const reads = new Map()
  let lastRead = 0
  function work(member) {
    do {
      while (!stalled.has(member) && member.writes.length > 0) cluster.persist(member)
      member.raft.sendCommitUpdate()
      for (const { requestId, index } of cluster.takeReady(member).readStates)
        reads.set(requestId, index)
    } while (member.raft.hasReady() || (!stalled.has(member) && member.writes.length > 0))
  }
  /** Runs until nothing is left to do, and loses the messages that `arrives` rejects. */
  function run(arrives = (_message) => true) {
    do {
      for (const message of cluster.network.splice(0).filter(arrives)) cluster.deliver(message)
      for (const member of members) work(member)
    } while (cluster.network.length > 0)
  }
  function tick(count, arrives?) {
    for (let at = 0; at < count; at++) {
      leader.raft.tick()
      run(arrives)
    }
  }
  /** Returns the entry's index. By default, the leader gets no response. */
  function write(arrives = fromLeader) {
    leader.raft.propose([{ data: Buffer.from('x') }])
    run(arrives)
    return leader.raft.logStatus.lastIndex
  }
  /** Returns a function that returns the read index, once there is one. */
  function read(arrives?, through?) {
    const id = ++lastRead
    cluster.safety.readRequested(id)
    leader.raft.readIndex(id, through && { from: through.id, term: through.raft.term })
    run(arrives)
    return () => reads.get(id)
  }
  const committedOn = (index) =>
    members.filter(({ raft }) => raft.logStatus.commit >= index).map(({ id }) => id)
  leader.raft.campaign()
  run()
  tick(2)
  return { cluster, members, leader, stalled, run, tick, write, read, committedOn }
}

const fromLeader = ({ from }) => from === 1n
const only =
  (id) =>
  ({ to }) =>
    to === id
const without =
  (id) =>
  ({ from, to }) =>
    from !== id && to !== id
const heartbeats = ({ type }) => type.startsWith('heartbeat')
const change = (kind, id, transition = 'auto') => ({
  changes: [{ kind, id }],
  transition,
  context: new Uint8Array(),
})

describe('a follower commits before the leader', () => {
  test.each([
    ['with three voters', {}, [2n, 3n]],
    ['with two voters', { voters: [1n, 2n] }, [2n]],
    ['but not with four', { voters: [1n, 2n, 3n, 4n] }, []],
    ['but not with five', { voters: [1n, 2n, 3n, 4n, 5n] }, []],
    ['unless it is a learner', { learners: [4n] }, [2n, 3n]],
    ['unless it runs an older release', { older: [2n] }, [3n]],
    ['unless the leader runs an older release', { older: [1n] }, []],
  ])('%s', (_name, options, expected) => {
    const { write, committedOn } = start(options)
    expect(committedOn(write())).toEqual(expected)
  })

  test.each([
    ['the leader', 0],
    ['that follower', 1],
  ])('only once %s has synced the entry', (_name, at) => {
    const { members, stalled, run, write, committedOn } = start()
    stalled.add(members[at])
    const index = write(only(2n))
    expect(committedOn(index)).toEqual([])
    stalled.clear()
    run(only(2n))
    expect(committedOn(index)).toEqual([2n])
  })

  test('except while a membership change is pending', () => {
    const { leader, tick, write, committedOn } = start({ learners: [4n] })
    leader.raft.proposeConfigurationChange(change('remove', 4n))
    const changeIndex = write() - 1
    tick(1, heartbeats)
    write()
    expect(committedOn(changeIndex)).toEqual([])
    tick(2)
    expect(committedOn(write())).toEqual([2n, 3n])
  })

  test('except in joint consensus', () => {
    const { leader, tick, write, committedOn } = start({ learners: [4n] })
    leader.raft.proposeConfigurationChange(change('remove', 4n, 'explicit'))
    tick(3)
    expect(committedOn(write())).toEqual([])
  })

  test('but not an entry of an earlier term', () => {
    const { members, leader, stalled, write, run, committedOn } = start()
    stalled.add(leader)
    const [first, second] = [write(only(2n)), write(only(2n)), write(only(2n))]
    const { raft } = members[1]
    raft.campaign()
    const isLost = ({ type, reject, index }) =>
      type === 'append-response' && !reject && index > second
    for (let tick = 0; tick < 3; tick++) {
      run((message) => without(1n)(message) && !isLost(message))
      raft.tick()
    }
    expect(raft.progress()).toContainEqual(expect.objectContaining({ id: 3n, match: second }))
    expect(committedOn(first)).toEqual([])
  })

  test('only once the leader has compared their logs', () => {
    const { members, run, committedOn } = start()
    const { raft } = members[1]
    raft.campaign()
    for (let tick = 0; tick < 3; tick++) {
      run(({ type }) => type !== 'append-response')
      raft.tick()
    }
    expect(raft.status().role).toBe('leader')
    expect(committedOn(raft.logStatus.lastIndex)).toEqual([])
  })

  test('only as far as each append reaches', () => {
    const { leader, run, committedOn } = start()
    const { firstIndex } = leader.raft.propose(
      [...'abc'].map((text) => ({ data: Buffer.from(text) })),
    )
    run(({ to, previousIndex }) => to === 2n && previousIndex <= firstIndex)
    expect([committedOn(firstIndex + 1), committedOn(firstIndex + 2)]).toEqual([[2n], []])
  })

  test("but never another leader's entry at the same index", () => {
    const { cluster, members, stalled, run, write, committedOn } = start()
    stalled.add(members[1])
    const index = write(only(2n))
    const entries = [{ index, term: 2, kind: 'normal', data: Buffer.from('y') }]
    const previous = { previousIndex: index - 1, previousTerm: 1 }
    cluster.deliver({
      type: 'append-request',
      from: 3n,
      to: 2n,
      term: 2,
      ...previous,
      entries,
      commit: 0,
    })
    stalled.clear()
    run(() => false)
    expect(committedOn(index)).toEqual([])
  })

  test('and rejects an index that the append does not vouch for', () => {
    const { raft } = start().members[1]
    const route = { type: 'append-request', from: 1n, to: 2n, term: 1 }
    const append = { ...route, previousIndex: 1, previousTerm: 1, entries: [], commit: 1 }
    expect(
      [1, 2, -1].map((lastIndex) => raft.validate({ ...append, permit: { lastIndex, token: 0 } })),
    ).toEqual([undefined, 'the permit is beyond the append', 'field out of range'])
  })
})

describe('a read sees what only one follower has committed', () => {
  test('if the other one confirms the leader', () => {
    const { write, read, tick } = start()
    const index = write(only(2n))
    const result = read((message) => heartbeats(message) && without(2n)(message))
    expect(result()).toBeUndefined()
    tick(1, without(2n))
    expect(result()).toBe(index)
  })

  test('through the other one, without a heartbeat round', () => {
    const { members, write, read } = start()
    const index = write(only(2n))
    expect(read(() => false, members[2])()).toBe(index)
  })

  test('through an older release, which gets only a committed index', () => {
    const { members, write, read, tick } = start({ older: [3n] })
    const index = write(only(2n))
    const result = read(() => false, members[2])
    expect(result()).toBeUndefined()
    tick(1)
    expect(result()).toBe(index)
  })

  test.each([false, true])('after it has forgotten that in a crash (downgraded: %s)', (isOlder) => {
    const older = []
    const { cluster, members, write, read, tick, committedOn } = start({ older })
    const follower = members[1]
    const { hardState } = follower.disk
    const index = write(only(2n))
    if (isOlder) older.push(2n)
    follower.disk.hardState = hardState
    cluster.restart(follower, 0)
    expect(committedOn(index)).toEqual([])
    const result = read(heartbeats)
    expect(result()).toBe(isOlder ? undefined : index)
    tick(1)
    expect(result()).toBe(index)
  })

  test('despite a late response to an earlier round', () => {
    const { cluster, write, read, run } = start()
    const sent = []
    read((message) => sent.push(message) > 0)
    write(only(2n))
    const result = read((message) => heartbeats(message) && without(2n)(message))
    cluster.network.push(...sent.filter(({ type }) => type === 'heartbeat-response'))
    run(heartbeats)
    expect(result()).toBeUndefined()
  })

  test('on a leader that is being removed', () => {
    const { leader, write, read, run } = start()
    const index = write()
    leader.raft.proposeConfigurationChange(change('remove', 1n))
    run(({ type }) => type !== 'timeout-now')
    expect(read(heartbeats)()).toBe(index)
  })
})

describe('a read does not wait for an entry that cannot be committed', () => {
  test("if both followers' disks are stalled", () => {
    const { members, stalled, write, read } = start()
    stalled.add(members[1]).add(members[2])
    const index = write()
    expect(read()()).toBe(index - 1)
  })

  test.each([
    ['has been silent', ({ tick }) => tick(3, without(2n))],
    ['is reported down', ({ leader }) => leader.raft.reportDown(2n)],
  ])('if one follower %s and the disk of the other stalls', (_name, fail) => {
    const group = start()
    fail(group)
    group.stalled.add(group.members[2])
    const index = group.write(without(2n))
    expect(group.read(without(2n))()).toBe(index - 1)
  })

  test('if both disks have stalled and a follower then falls silent', () => {
    const { members, stalled, write, read, tick } = start()
    stalled.add(members[1]).add(members[2])
    const index = write()
    tick(4)
    expect(read(without(2n))()).toBe(index - 1)
  })

  test('if the acknowledgement of the previous entry was lost', () => {
    const { members, stalled, write, read } = start()
    const index = write()
    stalled.add(members[1]).add(members[2])
    write()
    expect(read()()).toBe(index)
  })

  test('if one disk has stalled and the other follower then falls silent', () => {
    const { members, stalled, write, read, tick } = start()
    stalled.add(members[2])
    write()
    tick(3)
    const index = write(without(2n))
    expect(read(without(2n))()).toBe(index - 1)
  })

  test('if one follower is catching up and the other then falls silent', () => {
    const { cluster, members, stalled, write, read, tick } = start()
    stalled.add(members[2])
    for (let at = 0; at < 10; at++) write(() => true)
    for (let at = 0; at < 5; at++) {
      cluster.persist(members[2])
      tick(1)
    }
    const index = write(without(2n))
    expect(read(without(2n))()).toBe(index - 1)
  })
})

test('early commit continues under load while a follower stays one heartbeat behind', () => {
  const { cluster, members, stalled, write, tick, committedOn } = start()
  stalled.add(members[2])
  for (let at = 0; at < 10; at++) {
    const earlier = members[2].writes.length
    expect(committedOn(write())).toEqual([2n])
    for (let done = 0; done < earlier; done++) cluster.persist(members[2])
    tick(1)
  }
})

describe('a revoked permit commits nothing', () => {
  test('when the stalled write completes', () => {
    const { members, stalled, write, tick, run, committedOn } = start()
    stalled.add(members[1]).add(members[2])
    const index = write()
    tick(4)
    stalled.clear()
    run(() => false)
    expect(committedOn(index)).toEqual([])
  })

  test.each([false, true])('when it arrives late (after a restart: %s)', (restarts) => {
    const { cluster, members, write, tick, run, committedOn } = start()
    const delayed = []
    const index = write((message) => void delayed.push(message))
    tick(4, heartbeats)
    if (restarts) cluster.restart(members[1], 0)
    cluster.network.push(...delayed)
    run(fromLeader)
    expect(members[1].raft.logStatus.stable).toBe(index)
    expect(committedOn(index)).toEqual([])
  })
})

test('a late report of an old revocation does not cover newer permits', () => {
  const { cluster, members, leader, stalled, write, tick, read } = start()
  const sent = []
  const record = (message) => sent.push(message) > 0
  stalled.add(members[1]).add(members[2])
  write()
  tick(4, record)
  stalled.clear()
  tick(2)
  write(only(2n))
  for (const message of sent) if (message.type === 'heartbeat-response') cluster.deliver(message)
  leader.raft.reportDown(2n)
  expect(read((message) => heartbeats(message) && without(2n)(message))()).toBeUndefined()
})

test("a report does not acknowledge an earlier leader's entries", () => {
  const { cluster, members } = start()
  cluster.deliver({ type: 'heartbeat-request', from: 3n, to: 2n, term: 2, commit: 0, readRound: 0 })
  expect(members[1].raft.logStatus.stable).toBe(1)
  expect(members[1].raft.ready().messages).toMatchObject([{ report: { stable: 0 } }])
})

test('early commit resumes after a follower restarts, and stops when it is downgraded', () => {
  const older = []
  const { cluster, members, write, tick, read, committedOn } = start({ older })
  cluster.restart(members[1], 0)
  tick(1)
  expect(committedOn(write())).toEqual([2n, 3n])
  older.push(2n)
  cluster.restart(members[1], 0)
  tick(1)
  write()
  expect(read(() => false, members[1])()).toBeUndefined()
})

test('early commit resumes after a stall, and while a follower stays down', () => {
  const { members, stalled, write, tick, committedOn } = start({ checkQuorum: true })
  stalled.add(members[2])
  write()
  tick(3)
  expect(committedOn(write())).toEqual([])
  stalled.clear()
  tick(2)
  expect(committedOn(write())).toEqual([2n, 3n])
  tick(25, without(3n))
  expect(committedOn(write(only(2n)))).toEqual([2n])
})

test('a leadership transfer continues if only a report acknowledges the last entry', () => {
  const { members, leader, write, tick } = start()
  write()
  leader.raft.transferLeadership(2n)
  tick(1, ({ type }) => type !== 'append-response')
  expect(members[1].raft.status().role).toBe('leader')
})
