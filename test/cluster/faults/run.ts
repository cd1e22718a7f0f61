import { setTimeout as pause } from 'node:timers/promises'
import type { Random } from '../../../src/base/random.js'
import { KvService, MaintenanceService } from '../../../src/wire/generated/services.js'
import { HashKVRequest, PutRequest } from '../../../src/wire/index.js'
import { seededRandom } from '../../support/seeded-random.js'
import { waitFor } from '../../support/wait-for.js'
import { Histories, Watcher } from './histories.js'
import { Leases } from './leases.js'
import { Locks } from './locks.js'
import { Nemesis, type NemesisOptions } from './nemesis.js'
import { Registers } from './registers.js'
import { type Member, Roster } from './roster.js'

export interface FaultRunOptions extends NemesisOptions {
  readonly members: number
  readonly durationMs: number
  readonly seed: number
}

export interface FaultRunResult {
  /** The number of times each fault was injected. */
  readonly faults: ReadonlyMap<string, number>
  readonly kills: number
  readonly failoversMs: readonly number[]
  readonly operations: number
  readonly revisions: number
}

const registerClients = 6
const lockClients = 3
const leaseClients = 2
const watchers = 3
/** Keys are retired and checked after this time, because checking a long history is too slow. */
const generationMs = 2000
const keys = 4
/** The maximum pause between a client's requests. */
const thinkMs = 20
/** The time allowed for all members to recover from a fault, with slack for a busy machine. */
const recoveryMs = 60_000
const probeTimeoutMs = 5000

/** Injects faults into real member processes under load. Throws on any violation. */
export async function runFaults(options: FaultRunOptions): Promise<FaultRunResult> {
  await using roster = await Roster.start(options.members)
  const run = new FaultRun(roster, options)
  try {
    return await run.run()
  } catch (error) {
    options.log(roster.lastLines)
    throw error
  } finally {
    run.end()
  }
}

class FaultRun {
  readonly #roster: Roster
  readonly #options: FaultRunOptions
  readonly #random: Random
  readonly #histories = new Histories()
  readonly #nemesis: Nemesis
  #clientsOver = false
  #watchersOver = false
  #failure: unknown

  constructor(roster: Roster, options: FaultRunOptions) {
    this.#roster = roster
    this.#options = options
    this.#random = seededRandom(options.seed)
    this.#nemesis = new Nemesis(roster, seededRandom(options.seed + 1), this.#histories, options)
  }

  async run(): Promise<FaultRunResult> {
    const watching = Array.from(
      { length: watchers },
      () => new Watcher(this.#histories, this.#random),
    )
    const watched = this.#all(watching.map((watcher) => this.#watch(watcher)))
    const clients = this.#all(this.#startClients())
    await this.#suffer()
    this.#clientsOver = true
    await clients
    await this.#sameEverywhere(watching)
    this.#watchersOver = true
    await watched
    this.#throwFailure()
    this.#histories.check()
    const { counts: faults, failoversMs } = this.#nemesis
    const { operations, lastRevision: revisions } = this.#histories
    return { faults, kills: this.#roster.kills, failoversMs, operations, revisions }
  }

  /** Stops the clients and watchers, which would otherwise keep running after a failed fault. */
  end(): void {
    this.#clientsOver = true
    this.#watchersOver = true
  }

  async #suffer(): Promise<void> {
    const endMs = performance.now() + this.#options.durationMs
    while (performance.now() < endMs && this.#failure === undefined) {
      await this.#nemesis.injectFault().catch((error: unknown) => {
        // Clients stop when they find a violation, which may have caused the fault to time out.
        throw this.#failure ?? error
      })
      await this.#recovered()
    }
    this.#throwFailure()
  }

  /** Waits until every member accepts writes. */
  async #recovered(): Promise<void> {
    for (const { client, name } of this.#roster.members) {
      const put = PutRequest.create({ key: Buffer.from('probe'), value: Buffer.from(name) })
      let failure = ''
      const isTaken = async () => {
        const answer = await client.unary(KvService.put, put, probeTimeoutMs)
        if ('failure' in answer) failure = answer.failure.message
        return 'response' in answer
      }
      await waitFor(`${name} accepts writes`, isTaken, recoveryMs).catch((cause: unknown) => {
        throw new Error(`${name} does not accept writes: ${failure}`, { cause })
      })
    }
  }

  #startClients(): Promise<void>[] {
    const random = this.#random
    const registers = new Registers(random, this.#histories)
    const locks = new Locks(random)
    const leases = new Leases(random, this.#histories)
    const times = (count: number, live: () => Promise<void>) => Array.from({ length: count }, live)
    return [
      ...this.#inGenerations('register', registerClients, registers),
      ...this.#inGenerations('lock', lockClients, locks),
      ...times(leaseClients, () => this.#live(() => leases.act(() => this.#anyMember()))),
    ]
  }

  /**
   * Moves all clients to new keys together. The old keys are checked once the last client has left
   * them.
   */
  #inGenerations(
    prefix: string,
    count: number,
    load: {
      act(member: Member, key: string): Promise<boolean>
      judge(key: string): void
    },
  ): Promise<void>[] {
    const present = new Map<number, number>()
    const keyOf = (generation: number, at: number) => `${prefix}/${generation}/${at}`
    const leave = (left: number) => {
      present.set(left, (present.get(left) ?? 0) - 1)
      for (const [generation, count] of present) {
        if (count > 0 || (generation === generationNow() && !this.#clientsOver)) continue
        present.delete(generation)
        for (let at = 0; at < keys; at++) load.judge(keyOf(generation, at))
      }
    }
    let member = this.#anyMember()
    return Array.from({ length: count }, () =>
      this.#live(async () => {
        const generation = generationNow()
        present.set(generation, (present.get(generation) ?? 0) + 1)
        const isAnswered = await load.act(member, keyOf(generation, this.#random.below(keys)))
        if (!isAnswered || this.#random.below(20) === 0) member = this.#anyMember()
        leave(generation)
        return isAnswered
      }),
    )
  }

  async #live(act: () => Promise<boolean>): Promise<void> {
    while (!this.#clientsOver && this.#failure === undefined) {
      const isAnswered = await act()
      await pause(isAnswered ? this.#random.below(thinkMs) : thinkMs)
    }
  }

  async #watch(watcher: Watcher): Promise<void> {
    const isOver = () => this.#watchersOver || this.#failure !== undefined
    while (!isOver()) {
      await watcher.watch(this.#anyMember(), isOver)
      await pause(thinkMs)
    }
  }

  /** Checks that all members have the same data and that the watchers have seen all of it. */
  async #sameEverywhere(watching: readonly Watcher[]): Promise<void> {
    let seen = ''
    const look = async () => {
      this.#throwFailure()
      const answers = await Promise.all(
        this.#roster.members.map(({ client }) =>
          client.call(MaintenanceService.hashKv, HashKVRequest.create()),
        ),
      )
      const hashes = answers.map(({ hash, header }) => `${hash} at ${header?.revision}`)
      const revisions = watching.map(({ revision }) => revision)
      seen = `${hashes.join(', ')}; watchers: ${revisions.join(', ')}`
      const last = answers[0]?.header?.revision
      return new Set(hashes).size === 1 && revisions.every((revision) => revision === last)
    }
    await waitFor('all members and watchers agree', look, recoveryMs).catch((error: unknown) => {
      throw new Error(`the members do not agree: ${seen}`, { cause: error })
    })
  }

  #anyMember(): Member {
    const { members } = this.#roster
    return members[this.#random.below(members.length)] as Member
  }

  async #all(lives: readonly Promise<void>[]): Promise<void> {
    const fail = (error: unknown) => {
      this.#failure ??= error
    }
    await Promise.all(lives.map((life) => life.catch(fail)))
  }

  #throwFailure(): void {
    if (this.#failure !== undefined) throw this.#failure
  }
}

function generationNow(): number {
  return Math.floor(performance.now() / generationMs)
}
