import { KvService } from '../../../src/wire/generated/services.js'
import { PutRequest, type RangeRequest } from '../../../src/wire/index.js'
import { seededRandom } from '../../support/seeded-random.js'
import { waitFor } from '../../support/wait-for.js'
import type { Comparable } from './comparable.js'
import { differences, usualTtlTolerance } from './compare.js'
import type { Answered, ComparedServer } from './compared-server.js'
import { DifferenceError } from './difference-error.js'
import { Draw } from './draw.js'
import { drawOperations } from './generate.js'
import { finalHashes, hashKv } from './generate-hashes.js'
import { markerKey } from './keys.js'
import { hashBeforeRemoval, knownDifferences } from './known-differences.js'
import { type KnownState, newKnownState } from './known-state.js'
import { LockstepWatches } from './lockstep-watches.js'
import { type Call, call, type Operation } from './operation.js'

const patienceMs = 5_000

export interface LockstepOptions {
  /** Undefined if the operations are given rather than drawn. */
  readonly seed: number | undefined
  readonly oracle: ComparedServer
  readonly subjects: readonly ComparedServer[]
  /** Whether the subjects run the oracle's version, in which case no differences are allowed. */
  readonly sameVersion: boolean
}

/** Applies each operation to all servers in turn and compares the results. */
export class Lockstep {
  readonly known: KnownState = newKnownState()
  readonly #options: LockstepOptions
  readonly #watches: LockstepWatches
  #operationNumber = 0
  #ttlTolerance = usualTtlTolerance
  #operation: Operation = { kind: 'quiet' }

  constructor(options: LockstepOptions) {
    this.#options = options
    this.#watches = new LockstepWatches(options, this.known, (side, lines, answers) => {
      throw this.#difference(side, lines, answers)
    })
  }

  /**
   * Draws and performs `count` operations, then waits for all events.
   * @throws DifferenceError at the first unknown difference
   */
  async run(count: number): Promise<void> {
    const draw = new Draw(seededRandom(this.#options.seed ?? 0))
    const waiting: Operation[] = []
    for (let number = 1; number <= count; number++) {
      if (waiting.length === 0) waiting.push(...drawOperations(draw, this.known))
      const operation = waiting.shift()
      if (operation !== undefined) await this.perform(operation)
    }
    await this.#quiet()
    const { revision, compactedRevision } = this.known
    for (const hash of finalHashes(compactedRevision, revision)) await this.perform(hash)
  }

  async perform(operation: Operation): Promise<void> {
    this.#operationNumber++
    this.#operation = operation
    switch (operation.kind) {
      case 'call':
        return this.#performCall(operation)
      case 'keep-alive':
        return this.#compareAll((side) => side.keepAlive(operation.leaseId))
      case 'range-stream':
        return this.#performRangeStream(operation.request)
      case 'unnamed-lease':
        return this.#compareAll((side) => side.unnamedLease(operation.ttl))
      case 'watch-create':
        return this.#watches.create(operation.stream, operation.request)
      case 'quiet':
        return this.#quiet()
      case 'restart':
        return this.#restart(operation.hard)
    }
    // These operations depend on which events have been delivered, so wait for all of them first.
    await this.#quiet()
    if (operation.kind === 'watch-cancel') {
      return this.#watches.cancel(operation.stream, operation.watchId)
    }
    if (operation.kind === 'watch-progress') return this.#watches.progress(operation.stream)
    return this.#watches.close(operation.stream)
  }

  async #performCall(operation: Call): Promise<void> {
    if (operation.name === 'compact') await this.#quiet()
    const answers = await this.#ask(operation)
    const difference = this.#differenceIn(operation, answers)
    if (difference !== undefined) throw difference
    this.#learn(operation, answers[0]?.response)
  }

  async #performRangeStream(request: RangeRequest): Promise<void> {
    const whole = call('range', KvService.range, request)
    const { oracle, sameVersion } = this.#options
    const answers = await this.#askAll((side) =>
      side === oracle || sameVersion ? side.call(whole) : side.rangeStream(request),
    )
    const difference = this.#differenceIn(whole, answers)
    if (difference !== undefined) throw difference
  }

  async #ask(operation: Call): Promise<Answered[]> {
    const ask = () => this.#askAll((side) => side.call(operation))
    const first = await ask()
    if (
      !hashBeforeRemoval.concerns(operation) ||
      this.#differenceIn(operation, first) === undefined
    ) {
      return first
    }
    let again = first
    const agreed = async () => {
      again = await ask()
      return this.#differenceIn(operation, again) === undefined
    }
    await waitFor('the same answer', agreed, patienceMs).catch(() => undefined)
    return this.#options.sameVersion ? again : [...again.slice(0, 1), ...first.slice(1)]
  }

  #differenceIn(operation: Call, answers: readonly Answered[]): DifferenceError | undefined {
    const [oracle, ...subjects] = answers
    if (oracle === undefined) return undefined
    const expected = this.#corrected(operation, oracle.tree)
    for (const [index, { tree }] of subjects.entries()) {
      const lines = this.#isKnown(operation, oracle.tree, tree)
        ? differences(subjects[0]?.tree ?? tree, tree, this.#ttlTolerance)
        : differences(expected, tree, this.#ttlTolerance)
      if (lines.length === 0) continue
      return this.#difference(this.#subject(index), lines, { oracle: oracle.tree, subject: tree })
    }
    return undefined
  }

  /** Closes all watches. Each server must have the same data after the restart. */
  async #restart(hard: boolean): Promise<void> {
    await this.#quiet()
    this.#watches.closeAll()
    const { oracle, sameVersion } = this.#options
    const killed = (side: ComparedServer) => hard && side !== oracle && !sameVersion
    const endedMs = await this.#askAll(async (side) => {
      await side.restart(killed(side))
      return performance.now()
    })
    // A new leader resets every lease to its full TTL, starting when it takes over.
    const spreadSeconds = Math.ceil((Math.max(...endedMs) - Math.min(...endedMs)) / 1000)
    this.#ttlTolerance = usualTtlTolerance + spreadSeconds
    await this.#performCall(hashKv(0))
  }

  async #quiet(): Promise<void> {
    const request = PutRequest.create({ key: markerKey, value: Buffer.from('quiet') })
    for (const proof of this.#watches.takeProofsOfCatchingUp()) await this.#performCall(proof)
    await this.#performCall(call('put', KvService.put, request))
    await this.#watches.settle()
  }

  async #compareAll(ask: (side: ComparedServer) => Promise<Comparable>): Promise<void> {
    const [oracle, ...subjects] = await this.#askAll(ask)
    if (oracle === undefined) return
    subjects.forEach((subject, index) => {
      const lines = differences(oracle, subject, this.#ttlTolerance)
      if (lines.length > 0) throw this.#difference(this.#subject(index), lines, { oracle, subject })
    })
  }

  #askAll<T>(ask: (side: ComparedServer) => Promise<T>): Promise<T[]> {
    const { oracle, subjects } = this.#options
    return Promise.all([oracle, ...subjects].map(ask))
  }

  #corrected(operation: Call, answer: Comparable): Comparable {
    if (this.#options.sameVersion) return answer
    return knownDifferences.reduce(
      (tree, { corrected }) => corrected?.(operation, tree) ?? tree,
      answer,
    )
  }

  #isKnown(operation: Call, oracle: Comparable, subject: Comparable): boolean {
    if (this.#options.sameVersion) return false
    return knownDifferences.some(({ accepts }) => accepts?.(operation, oracle, subject))
  }

  #learn({ name, request }: Call, response: unknown): void {
    if (response === undefined) return
    const { header } = response as { header?: { revision: number } }
    this.known.revision = Math.max(this.known.revision, header?.revision ?? 0)
    const { revision, id } = request as { revision: number; id: bigint }
    if (name === 'compact') this.known.compactedRevision = revision
    if (name === 'grant') this.known.leases.add(id)
    if (name === 'revoke') this.known.leases.delete(id)
  }

  #subject(index: number): ComparedServer {
    const subject = this.#options.subjects[index]
    if (subject === undefined) throw new Error(`no subject ${index}`)
    return subject
  }

  #difference(
    side: ComparedServer,
    lines: readonly string[],
    answers?: { oracle: Comparable; subject: Comparable },
  ): DifferenceError {
    const place = {
      seed: this.#options.seed,
      operationNumber: this.#operationNumber,
      operation: this.#operation,
      side: side.name,
    }
    return new DifferenceError(place, lines, answers)
  }
}
