import { expect, test } from 'vitest'
import type { Member } from '../../../src/settings/fleet/fleet-members.js'
import {
  type Facts,
  firstRecord,
  reconcile,
  retried,
} from '../../../src/settings/fleet/reconcile.js'
import {
  encodeRecord,
  parseRecord,
  type RolloutRecord,
  type Stage,
} from '../../../src/settings/fleet/rollout-record.js'
import { seededRandom } from '../../support/seeded-random.js'

const stateAt = (revision: number) => ({ revision, marks: [{ keys: 1, modRevision: revision }] })
const idle = firstRecord(['app/'], { id: 1, state: stateAt(1) })
const failure = { reason: 'it exited', instance: 'a' }
const baking: Stage = { name: 'baking' }
const spreading: Stage = { name: 'spreading' }
const checking: Stage = { name: 'checking', failure }
const paused: Stage = { name: 'paused', failure }
const halted: Stage = { name: 'halted', cause: 'failed', failure }

/** Trial 3, of version 2. */
function trying(stage: Stage, wave: string[] = [], counts = {}): RolloutRecord {
  const version = { id: 2, state: stateAt(2) }
  return { ...idle, wave, trial: { id: 3, version, stage, lost: 0, repeats: 0, ...counts } }
}

const member = (name: string, status: Partial<Member> = {}): Member => ({
  name,
  health: 'ready',
  runs: [1],
  joinedAt: 1,
  hasLeft: false,
  ...status,
})
const ahead = (name: string, status = {}) => member(name, { runs: [2], ...status })
const proven = (name: string, status = {}) => ahead(name, { health: 'proven', ...status })
const failed = (status = {}, stableFailsToo?: boolean) =>
  member('a', { failure: { trial: 3, reason: 'it exited', stableFailsToo }, ...status })
const fleetOf = (size: number) => Array.from({ length: size }, (_, at) => member(`m${at}`))
const storedAt = (revision: number, ...sameAs: number[]) => ({
  stored: { state: stateAt(revision), sameAs, alike: sameAs, undoesPart: false },
})

function next(record: RolloutRecord, members: Member[], facts: Partial<Facts> = {}) {
  return reconcile(record, { nextId: 9, members, isQuiet: false, stored: undefined, ...facts })
}

const invitedBy = ({ invited }: RolloutRecord) => invited.map(({ instance }) => instance)

test('a change invites the youngest instance, and admits it once it accepts', () => {
  const invited = next(idle, [member('a'), member('b')], storedAt(2))
  expect(invited).toMatchObject({ trial: { id: 9, stage: baking }, wave: [] })
  expect(invited.invited).toEqual([{ id: 9, instance: 'b' }])
  expect(next(invited, [member('a'), member('b', { accepts: 8 })])).toEqual(invited)
  const admitted = next(invited, [member('a'), member('b', { accepts: 9 })])
  expect(admitted).toMatchObject({ invited: [], wave: ['b'] })
})

test.for<[string, RolloutRecord, Member[], string]>([
  ['is ready', trying(baking, ['a']), [ahead('a')], 'baking'],
  ['is proven', trying(baking, ['a']), [ahead('a', { health: 'proven' })], 'spreading'],
  ['vanishes', trying(baking, ['a']), [], 'baking'],
  ['vanishes as the second', trying(baking, ['a'], { lost: 1 }), [], 'lost'],
  ['vanishes after its wave', trying(spreading, [], { pioneers: ['a'], lost: 1 }), [], 'lost'],
  ['leaves cleanly', trying(baking, ['a'], { lost: 1 }), [ahead('a', { hasLeft: true })], 'baking'],
  ['fails', trying(spreading, ['a']), [failed({ health: 'starting' })], 'checking'],
  ['is ready without the change', trying(checking), [failed()], 'checking'],
  ['lasts without the change', trying(checking), [failed({}, false)], 'failed'],
  ['stops before that', trying(checking), [failed({ hasLeft: true })], 'paused'],
  [
    'rejects it while down',
    trying(baking),
    [failed({ health: 'down', runs: [] }, false)],
    'failed',
  ],
  ['fails without it too', trying(checking), [failed({}, true)], 'paused'],
  ['vanishes during that check', trying(checking), [], 'paused'],
  ['fails beside another', trying(checking), [failed(), member('c', { health: 'down' })], 'paused'],
  ['is inconclusive a third time', trying(checking, [], { repeats: 2 }), [], 'paused'],
  ['is inconclusive a fourth time', trying(checking, [], { repeats: 3 }), [], 'inconclusive'],
])('the stage after the admitted instance %s', ([, record, members, expected]) => {
  const { stage } = next(record, [member('b'), ...members]).trial
  expect(stage.name === 'halted' ? stage.cause : stage.name).toBe(expected)
})

test.for<[string, Stage, number[], Member, number, number]>([
  ['waits for a running trial', baking, [2], member('a'), 3, 2],
  ['waits for a check', checking, [1, 2], failed(), 3, 2],
  ['replaces a trial that an instance cannot read', baking, [2], member('a', { refuses: 2 }), 9, 9],
  ['joins a paused trial', paused, [2], member('a'), 3, 9],
  ['joins a halted trial', halted, [2], member('a'), 3, 9],
  ['replaces a halted trial of leased keys', halted, [1, 2], member('a'), 9, 9],
])('a change to leased keys %s', ([, stage, alike, instance, id, version]) => {
  const stored = { state: stateAt(5), sameAs: [], alike, undoesPart: false }
  const { trial } = next(trying(stage), [instance], { stored })
  expect(trial).toMatchObject({ id, version: { id: version } })
})

test('a pause ends once all are ready, and one has recovered or the fleet is quiet', () => {
  const recovered = member('a', { recoveredIn: 3 })
  const down = member('b', { health: 'down' })
  const repeated = { id: 9, stage: baking, repeats: 1 }
  expect(next(trying(paused), [member('b')]).trial.stage).toEqual(paused)
  expect(next(trying(paused), [recovered, down], { isQuiet: true }).trial.stage).toEqual(paused)
  expect(next(trying(paused), [recovered]).trial).toMatchObject(repeated)
  expect(next(trying(paused), [member('b')], { isQuiet: true }).trial).toMatchObject(repeated)
})

test('a halt lasts until a retry', () => {
  const record = trying(halted)
  expect(next(record, [ahead('a', { health: 'proven' })], { isQuiet: true })).toEqual(record)
  expect(retried(record, 9).trial).toMatchObject({ id: 9, stage: baking })
  expect(retried(trying(spreading), 9)).toEqual(trying(spreading))
})

const late = (status = {}) => ahead('late', { joinedAt: 7, ...status })
const witness = proven('a', { outlasted: 6 })
const lastBake = (counts = {}) => trying(spreading, [], { lastBake: 6, ...counts })

test.for<[string, RolloutRecord, Member[], boolean]>([
  ['a single instance is proven', trying(baking, ['a']), [proven('a')], true],
  ['it affects nobody', trying(baking), [member('a', { runs: [1, 2] })], true],
  ['all are ready', trying(baking), [ahead('a'), ahead('b')], false],
  ['one is behind', trying(spreading), [proven('a'), member('b')], false],
  ['the last wave is ready', lastBake(), [witness, ahead('b')], false],
  ['the last wave is proven', lastBake(), [proven('a'), proven('b')], true],
  ['a probe has just failed', lastBake(), [witness, proven('b', { isFaltering: true })], false],
  ['the last wave was replaced', lastBake(), [proven('a'), late()], false],
  ['the whole fleet has stopped', lastBake(), [ahead('a', { hasLeft: true })], false],
  ['an arrival is still baking', lastBake(), [witness, late()], true],
  ['an arrival is waiting', lastBake(), [witness, late({ health: 'waiting', runs: [] })], true],
  ['an arrival is down with it', lastBake(), [witness, late({ health: 'down' })], false],
  [
    'a job has finished beside a new one',
    lastBake(),
    [{ ...witness, hasLeft: true }, late()],
    true,
  ],
  [
    'an arrival cannot read it',
    lastBake(),
    [witness, member('b', { joinedAt: 4, refuses: 2 })],
    true,
  ],
  ['an instance has just been lost', lastBake({ pioneers: ['b'] }), [witness], false],
  ['the fleet has baked again since a loss', lastBake({ lost: 1 }), [witness], true],
])('whether a change becomes stable when %s', ([, record, members, isStable]) => {
  expect(next(record, members).stable.id).toBe(isStable ? 2 : 1)
})

test('the last bake begins once the original fleet is ready, and again after a loss', () => {
  const begun = (record: RolloutRecord, other: Member) =>
    next(record, [proven('a'), other]).trial.lastBake
  expect(begun(trying(spreading), ahead('b', { health: 'starting' }))).toBeUndefined()
  expect(begun(trying(spreading), ahead('b'))).toBe(9)
  expect(begun(trying(spreading), late({ health: 'waiting', runs: [] }))).toBe(9)
  expect(begun(lastBake(), late())).toBe(6)
  expect(begun(lastBake({ pioneers: ['b'] }), late())).toBe(9)
})

test('the last instances of a large fleet count as lost too', () => {
  const fleet = fleetOf(200).map(({ name }) => ahead(name))
  const names = fleet.map(({ name }) => name)
  const starting = names.map((name) => ahead(name, { health: 'starting' }))
  const record = next(next(trying(spreading, names), starting), fleet)
  expect(record.wave).toEqual([])
  expect(next(record, fleet.slice(0, -2)).trial.stage).toMatchObject({ cause: 'lost' })
})

test.for<[string, RolloutRecord, Member[], boolean]>([
  ['is baking', trying(baking, ['a']), [ahead('a')], false],
  ['is spreading', trying(spreading), [proven('a'), member('b')], false],
  [
    'is compacted for an arrival',
    trying(baking),
    [ahead('a'), late({ runs: [], refuses: 2 })],
    false,
  ],
  ['is compacted for all', trying(spreading), [late({ runs: [], refuses: 2 })], true],
  ['has reached nobody', trying(baking), [member('a')], true],
  ['has an instance that is down', lastBake(), [proven('a'), ahead('b', { health: 'down' })], true],
  ['is being checked', trying(checking), [failed()], true],
  ['is paused', trying(paused), [member('a')], true],
  ['has halted', trying(halted), [member('a')], true],
])('whether a change replaces a trial that %s', ([, record, members, replaces]) => {
  expect(next(record, members, storedAt(5)).trial.id).toBe(replaces ? 9 : 3)
})

test('the newest values follow a trial that has finished', () => {
  const finished = next(trying(baking, ['a']), [proven('a')], storedAt(5))
  expect(finished.stable.id).toBe(2)
  expect(next(finished, [ahead('a')], storedAt(6)).trial.version.state).toEqual(stateAt(6))
})

test('a partial undo replaces a healthy trial, but not twice in a row', () => {
  const undo = (revision: number) => ({ ...storedAt(revision).stored, undoesPart: true })
  const record = next(trying(baking, ['a']), [ahead('a')], { stored: undo(5) })
  expect(record.trial.id).toBe(9)
  expect(next(record, [ahead('a')], { stored: undo(6), nextId: 10 }).trial.id).toBe(9)
})

test.for<[string, Partial<Member>, string[]]>([
  ['healthy', {}, ['c', 'b']],
  ['starting', { health: 'starting' }, []],
  ['failing its probes too', { isFaltering: true }, []],
])('whether failing instances follow a first one that is %s', ([, status, expected]) => {
  const down = ['b', 'c'].map((name) => member(name, { health: 'down', accepts: 9 }))
  const members = [ahead('a', status), ...down, member('d'), late({ health: 'waiting', runs: [] })]
  const invited = next(trying(baking, ['a']), members)
  expect(invitedBy(invited)).toEqual(expected)
  expect(next(invited, members).wave).toEqual(['a', ...expected])
})

test('one new instance follows early for each that has exited with the stable values', () => {
  const waiting = ['c', 'd'].map((name) =>
    member(name, { health: 'waiting', runs: [], accepts: 9 }),
  )
  const members = [ahead('a'), member('b', { health: 'down', hasLeft: true }), ...waiting]
  const admitted = next(next(trying(baking, ['a']), members), members)
  expect(next(admitted, members)).toMatchObject({ wave: ['a', 'd'], invited: [] })
})

test('an instance that followed early and is lost leaves no place for another', () => {
  const waiting = member('c', { health: 'waiting', runs: [] })
  const members = [ahead('a'), member('b', { health: 'down', hasLeft: true }), waiting]
  expect(next(trying(baking, ['a', 'd']), members)).toMatchObject({ wave: ['a'], invited: [] })
})

test.for<[string, Member[], boolean]>([
  ['it is alone', [proven('a')], true],
  ['another has just left', [proven('a'), member('b', { hasLeft: true })], false],
  ['it finishes a job', [proven('a', { outlasted: 3 }), member('b', { hasLeft: true })], true],
])('whether the only live instance bakes once if %s', ([, members, isStable]) => {
  expect(next(trying(baking, ['a']), members).stable.id).toBe(isStable ? 2 : 1)
})

test('nobody gets a change while an instance is down with it', () => {
  const members = [...fleetOf(8), ahead('a', { health: 'down' })]
  expect(invitedBy(next(trying(spreading), members))).toEqual(['a'])
})

test('an undo needs no trial, and a rewrite keeps the one under way', () => {
  const undone = next(trying(halted), [ahead('a'), member('b')], storedAt(5, 1))
  expect(undone).toMatchObject({ trial: undefined, stable: { id: 1, state: stateAt(5) } })
  expect(invitedBy(undone)).toEqual(['a'])
  const { trial } = next(trying(halted), [member('a')], storedAt(5, 2))
  expect(trial).toMatchObject({ id: 3, stage: halted, version: { id: 2, state: stateAt(5) } })
})

test('a fix waits for a start, and an older change is ignored', () => {
  const idAfter = (health: Member['health'], revision: number) =>
    next(trying(checking, ['a']), [failed({ health })], storedAt(revision)).trial?.id
  expect([idAfter('starting', 5), idAfter('ready', 5), idAfter('ready', 1)]).toEqual([3, 9, 3])
})

test.for([
  [1, 1],
  [7, 1],
  [8, 2],
  [200, 50],
])('a wave in a fleet of %i has %i', ([size, width]) => {
  expect(next(trying(spreading), fleetOf(size)).invited).toHaveLength(width)
})

test('an instance that is down goes first, and one that is starting holds up the wave', () => {
  const down = member('a', { health: 'down' })
  const starting = member('a', { health: 'starting' })
  expect(invitedBy(next(trying(spreading), [down, ...fleetOf(3)]))).toEqual(['a'])
  expect(invitedBy(next(trying(spreading), [starting, ...fleetOf(3)]))).toEqual([])
})

test('any facts give a record that parses, admits only those who accept, and keeps healthy ones to a quarter', () => {
  const { below } = seededRandom(1)
  const pick = <T>(...items: T[]): T => items[below(items.length)]
  let admissions = 0
  for (let round = 0; round < 2000; round++) {
    const members = fleetOf(1 + below(12)).map(({ name }) =>
      member(name, {
        health: pick('ready', 'ready', 'ready', 'ready', 'waiting', 'starting', 'down', 'proven'),
        runs: pick([1], [1], [2], [1, 2], []),
        accepts: pick(undefined, 4, 4, 5),
        hasLeft: below(10) === 0,
      }),
    )
    const names = members.map(({ name }) => name)
    const wave = names.filter(() => below(12) === 0)
    const invited = names.map((instance) => ({ id: 4, instance }))
    const stage = pick(baking, spreading, checking, paused, halted, undefined)
    const record = { ...(stage ? trying(stage) : idle), wave, invited }
    const after = next(record, members, pick({}, {}, storedAt(5), storedAt(5, 1)))
    expect(parseRecord(encodeRecord(after), 10)).toEqual({ record: after })
    const added = members.filter(({ name }) => after.wave.includes(name) && !wave.includes(name))
    if (added.length === 0) continue
    admissions++
    expect(added.filter(({ accepts, hasLeft }) => accepts !== 4 || hasLeft)).toEqual([])
    if (added.every(({ health }) => health === 'down' || health === 'waiting')) continue
    const quarter = after.trial?.stage.name === 'baking' ? 1 : Math.max(1, members.length / 4)
    const serving = added.filter(({ health }) => health !== 'down' && health !== 'waiting')
    const kept = after.wave.length - added.length
    expect(kept + serving.length).toBeLessThanOrEqual(quarter)
  }
  expect(admissions).toBeGreaterThan(100)
})
