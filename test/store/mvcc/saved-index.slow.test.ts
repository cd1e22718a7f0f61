import { describe, expect, test } from 'vitest'
import { KeyValueState, restoreContents, Sweeper } from '../../../src/store/mvcc/index.js'
import { RangeRequest } from '../../../src/wire/index.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { failed, SimulatedDisk } from '../../sim/simulated-disk.js'
import type { SimulatedFile } from '../../sim/simulated-file.js'
import { cases, effort } from '../../support/effort.js'
import { seededRandom } from '../../support/seeded-random.js'
import { applyAll } from './apply-commands.js'
import { Commands } from './random-commands.js'
import { RecordingEngine } from './recording-engine.js'
import { operation } from './state-harness.js'

const directory = '/data'
const noPause = () => Promise.resolve()

/** A state whose rows and files outlive it. */
class Member {
  readonly clock = new SimulatedClock()
  readonly disk: SimulatedDisk
  readonly #commands: Commands
  engine = new RecordingEngine()
  #state: KeyValueState | undefined

  constructor(seed: number) {
    this.disk = new SimulatedDisk(this.clock, seededRandom(seed))
    this.#commands = new Commands(seededRandom(seed))
  }

  get state(): KeyValueState {
    if (this.#state === undefined) throw new Error('the member is not started')
    return this.#state
  }

  async start(): Promise<void> {
    await this.clock.complete(this.disk.makeDirectory(directory))
    await this.clock.complete(this.disk.syncDirectory('/'))
    this.#state = await this.clock.complete(openWithFile(this.engine, this.disk))
  }

  async change(count: number): Promise<void> {
    for (let done = 0; done < count; done++) {
      const { state } = this
      await applyAll(state, this.#commands.any(state.revision))
    }
  }

  async save(pause = noPause): Promise<void> {
    await this.clock.complete(this.state.saveIndex(pause, () => true))
  }

  /** Saves while writes and sweeps continue. */
  saveAmidChanges(): Promise<void> {
    return this.save(async () => {
      await this.change(5)
      await sweep(this.engine, this.state)
    })
  }

  /** Keeps all flushed rows plus `more` later commits. */
  crash(more: number): void {
    const { commits, unflushed } = this.engine
    this.engine = RecordingEngine.after(commits.slice(0, commits.length - unflushed + more))
    this.disk.losePower()
    this.clock.dropAll()
  }
}

function openWithFile(engine: RecordingEngine, disk: SimulatedDisk): Promise<KeyValueState> {
  return KeyValueState.open(engine, { indexFolder: { fileSystem: disk, directory } })
}

async function backupOf(state: KeyValueState): Promise<string[]> {
  const contents = state.capture(noPause)
  const found: string[] = []
  for await (const changes of contents.changes()) {
    for (const { main, sub, keyValue } of changes) found.push(`${main}.${sub} ${keyValue.key}`)
  }
  contents.close()
  return found
}

function copyOf({ commits }: RecordingEngine): RecordingEngine {
  return RecordingEngine.after(commits)
}

async function sweep(engine: RecordingEngine, state: KeyValueState): Promise<void> {
  const sweeper = new Sweeper(engine, state, noPause)
  await sweeper.sweep()
  await sweeper.close()
}

/** The client-visible state. */
async function contentsOf(state: KeyValueState): Promise<unknown> {
  const everything = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
  const { revision, compactedRevision } = state
  const at = async (asked: number) => {
    const { keyValues, count } = await state.range(
      RangeRequest.create({ ...everything, revision: asked }),
    )
    const names = RangeRequest.create({ ...everything, revision: asked, keysOnly: true })
    expect((await state.range(names)).keyValues.map(({ encoded }) => encoded)).toEqual(
      keyValues.map((keyValue) => keyValue.withoutValue().encoded),
    )
    return { count, pairs: keyValues.map(({ encoded }) => encoded.toString('latin1')) }
  }
  const oldest = await at(Math.max(compactedRevision, 1))
  const leases = state.leases.ids().map((id) => [id, state.attachedKeys(id).map(String)])
  for (let back = 25; back < 60; back += 7)
    await at(Math.max(compactedRevision, revision - back, 1))
  const newest = await at(0)
  return { revision, compactedRevision, quota: state.quota, leases, oldest, newest }
}

/** Compares a freshly started state with one rebuilt from all rows. */
async function expectSameAsFromRows(member: Member): Promise<void> {
  const engine = copyOf(member.engine)
  const fromRows = await KeyValueState.open(engine)
  expect(member.state.unsavedChanges).toBeLessThan(fromRows.unsavedChanges)
  expect(await contentsOf(member.state)).toEqual(await contentsOf(fromRows))
  // Tombstone rows are kept until the saved index reflects them, but backups omit them.
  await sweep(member.engine, member.state)
  await sweep(engine, fromRows)
  expect(await backupOf(member.state)).toEqual(await backupOf(fromRows))
  await member.save()
  await sweep(member.engine, member.state)
  const rows = (await member.engine.allRows()).filter((row) => !row.startsWith('i '))
  expect(rows).toEqual(await engine.allRows())
}

async function savedMember(seed = 1): Promise<Member> {
  const member = new Member(seed)
  await member.start()
  await member.change(300)
  await member.saveAmidChanges()
  await member.change(20)
  return member
}

describe('a saved key index', () => {
  test('matches a full rebuild despite changes during and after the save', async () => {
    for (let seed = 1; seed <= cases(30); seed++) {
      const member = await savedMember(seed)
      for (let round = 0; round < 3; round++) {
        await member.start()
        await expectSameAsFromRows(member)
        await member.change(30)
        await member.saveAmidChanges()
        await member.change(30)
      }
    }
  })

  test('recovers from a crash during an entry that was applied during the save', async () => {
    const member = new Member(1)
    await member.start()
    const { state, engine, clock } = member
    await applyAll(state, operation.grant(7n), operation.put('a', '1', 7n))
    const revoke = operation.revoke(7n)
    await state.apply(3, 1, revoke)
    const saving = state.saveIndex(
      () => new Promise((goOn) => clock.schedule(10, goOn)),
      () => true,
    )
    await clock.advance(5_000)
    const crashed = copyOf(engine)
    state.commit()
    await clock.complete(saving)
    const restarted = await clock.complete(openWithFile(crashed, member.disk))
    await applyAll(restarted, revoke)
    expect(await contentsOf(restarted)).toEqual(await contentsOf(state))
    await member.start()
    await expectSameAsFromRows(member)
  })

  test('counts compacted changes as unsaved', async () => {
    const member = new Member(1)
    await member.start()
    const { state } = member
    await applyAll(state, ...['1', '2', '3'].map((value) => operation.put('a', value, 0n)))
    await member.save()
    await applyAll(state, operation.compact(state.revision))
    await sweep(member.engine, state)
    expect(state.unsavedChanges).toBe(2)
  })

  test('supports keys as large as a memory segment or larger', async () => {
    const member = new Member(1)
    await member.start()
    for (const bytes of [1_040_000, 1, 950_000, 1_500_000, 1_030_000]) {
      await applyAll(member.state, operation.put('k'.repeat(bytes), 'v', 0n))
    }
    await member.save()
    await member.start()
    await expectSameAsFromRows(member)
  })

  test('is created when a backup is restored', async () => {
    for (let seed = 1; seed <= cases(10); seed++) {
      const [source, member] = [await savedMember(seed), new Member(seed)]
      await member.start()
      const contents = source.state.capture(noPause)
      const folder = { fileSystem: member.disk, directory }
      const position = { index: 1, term: 1 }
      await member.clock.complete(restoreContents(member.engine, contents, position, folder))
      contents.close()
      await member.start()
      await expectSameAsFromRows(member)
    }
  })

  test('survives a crash at every step of saving the next one', async () => {
    let steps = 0
    for (let isOver = false; !isOver; steps++) {
      const losses = [0, 1, 1000]
      for (const more of effort < 1 ? losses.splice(steps % 3, 1) : losses) {
        const member = await savedMember(steps)
        let done = 0
        member.disk.failure = (_, path) => (done++ === steps ? failed('EIO', path) : undefined)
        await member.saveAmidChanges().catch(() => {})
        isOver = done <= steps
        member.crash(more)
        member.disk.failure = () => undefined
        await member.start()
        await expectSameAsFromRows(member)
      }
    }
    expect(steps).toBeGreaterThan(8)
  })

  test('is trusted only if intact and described by the same database', async () => {
    const other = await savedMember(2)
    const [name = ''] = await other.clock.complete(other.disk.list(directory))
    const foreign = other.disk.file(`${directory}/${name}`)
    const damages: readonly ((file: SimulatedFile) => void)[] = [
      (file) => file.truncate(file.size - 1),
      (file) => file.truncate(0),
      (file) => file.write(Buffer.of(255), 2),
      (file) => file.write(Buffer.of(255), file.size >> 1),
      (file) => file.write(foreign.read(foreign.size, 0), 0),
    ]
    for (const damage of damages) {
      const member = await savedMember()
      const [name = ''] = await member.clock.complete(member.disk.list(directory))
      const file = member.disk.file(`${directory}/${name}`)
      const whole = file.read(file.size, 0)
      damage(file)
      await member.start()
      const { unsavedChanges } = member.state
      const expected = await contentsOf(await KeyValueState.open(copyOf(member.engine)))
      expect(await contentsOf(member.state)).toEqual(expected)
      // Tombstones that the file lacks are now swept, so it must stay invalid.
      file.write(whole, 0)
      await sweep(member.engine, member.state)
      await member.start()
      expect(member.state.unsavedChanges).toBeGreaterThan(unsavedChanges / 2)
      expect(await contentsOf(member.state)).toEqual(expected)
    }
  })

  test('is not recorded if the data was replaced during the save', async () => {
    const member = await savedMember()
    const commits = member.engine.commits.length
    await member.clock.complete(member.state.saveIndex(noPause, () => false))
    expect(member.engine.commits.length).toBe(commits)
  })
})
