import { messageOf } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import { seededRandom } from '../../support/seeded-random.js'
import { Trace } from '../run/trace.js'
import { SimulatedClock } from '../simulated-clock.js'
import type { World } from '../world/environment.js'
import { SimulatedNetwork } from '../world/network.js'

/** The topic that clients append to. */
export const topicName = 'orders'

/** What the members, clients and faults of one topic simulation share. */
export class TopicWorld implements World {
  readonly clock = new SimulatedClock()
  readonly random: Random
  readonly network: SimulatedNetwork
  readonly trace: Trace
  /** How often each fault or event occurred. */
  readonly counts = new Map<string, number>()
  /** The first violation. */
  failure: string | undefined

  constructor(seed: number, keepsLines: boolean) {
    this.random = seededRandom(seed)
    this.network = new SimulatedNetwork(this.clock, this.random)
    this.trace = new Trace(() => this.clock.nowMs(), keepsLines)
  }

  fail(reason: unknown): void {
    this.failure ??= messageOf(reason)
    this.trace.add(`FAILED ${messageOf(reason)}`)
  }

  /** Counts an event, and traces it if there are details. */
  count(event: string, details?: string): void {
    this.counts.set(event, (this.counts.get(event) ?? 0) + 1)
    if (details !== undefined) this.trace.add(`${event}: ${details}`)
  }

  /** Runs an actor in the background. Its error fails the run. */
  spawn(actor: Promise<void>): Promise<void> {
    return actor.catch((error: unknown) => this.fail(error))
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)] as T
  }

  oneIn(count: number): boolean {
    return this.random.below(count) === 0
  }

  pause(durationMs: number): Promise<void> {
    return new Promise((resolve) => void this.clock.schedule(durationMs, resolve))
  }

  /** Resolves with undefined after `limitMs`, because a crashed member never responds. */
  within<T>(limitMs: number, request: Promise<T> | undefined): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const timer = this.clock.schedule(limitMs, () => resolve(undefined))
      void Promise.resolve(request)
        .then(resolve, reject)
        .finally(() => timer.cancel())
    })
  }

  /** Polls until `obstacle` returns undefined. After `limitMs`, throws with what it returns. */
  async waitUntil(
    goal: string,
    limitMs: number,
    obstacle: () => Promise<string | undefined> | string | undefined,
  ): Promise<void> {
    const endMs = this.clock.nowMs() + limitMs
    for (let found = await obstacle(); found !== undefined; found = await obstacle()) {
      if (this.clock.nowMs() > endMs) throw new Error(`timed out waiting for ${goal}: ${found}`)
      await this.pause(100)
    }
  }
}
