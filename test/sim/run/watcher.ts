import type { WatchStream } from '../../../src/store/watch/index.js'
import type { WatchResponse } from '../../../src/wire/index.js'
import { WatchChecker } from '../check/watch-checker.js'
import { drawUser } from './administrator.js'
import { type ClientWorld, callerOf } from './client-world.js'
import type { Serving, SimulatedMember } from './member.js'

/** The interval between checks of the watch. */
const lookMs = 300

/**
 * A client that must see every event. It watches one member, and resumes on another at random times
 * or when the member stops.
 */
export class Watcher {
  promises: WatchChecker
  private stream: WatchStream | undefined
  private member: SimulatedMember | undefined
  private serving: Serving | undefined
  private readonly asked
  private readonly request
  private readonly user: string | undefined
  private streams = 0
  private seenBefore = 0

  constructor(
    private readonly world: ClientWorld,
    private readonly name: string,
    private readonly broken: (error: unknown) => void,
  ) {
    const { random, scenario } = world
    const key = `k${random.below(scenario.keys)}`
    this.asked = random.below(2) === 0 ? { key: 'k', rangeEnd: 'z' } : { key, rangeEnd: '' }
    this.request = {
      key: Buffer.from(this.asked.key),
      rangeEnd: Buffer.from(this.asked.rangeEnd),
      prevKv: random.below(2) === 0,
      fragment: random.below(3) === 0,
      progressNotify: random.below(2) === 0,
    }
    this.user = scenario.auth ? drawUser(random) : undefined
    this.promises = this.begin(random.below(2), 0)
  }

  /** The total number of events across all its watches. */
  get seen(): number {
    return this.seenBefore + this.promises.seen
  }

  /**
   * Whether it has seen every event that it is permitted to see. A user without permission has no
   * watch.
   */
  get upToDate(): boolean {
    const { user, asked, stream } = this
    const { appliedLog } = this.world
    const isAllowed = user === undefined || appliedLog.mayReadNow(user, asked)
    return isAllowed ? stream !== undefined && !this.promises.owed : stream === undefined
  }

  async live(): Promise<void> {
    const { world } = this
    for (;;) {
      if (this.stream === undefined) this.open(world.anyMember())
      // A member that replaces itself closes its port, and opens another in the same process.
      else if ((this.member.serving ?? this.serving) !== this.serving) this.leave()
      else if (this.serving?.process.isPaused === false) this.look(this.stream)
      await world.wait(1 + world.random.below(lookMs))
    }
  }

  private look(stream: WatchStream): void {
    const { random, over } = this.world
    if (random.below(10) === 0) stream.requestProgress()
    else if (!over && random.below(12) === 0) this.leave()
  }

  private begin(startRevision: number, beganIndex: number): WatchChecker {
    const { asked, user } = this
    const { prevKv } = this.request
    const what = `watch ${this.name}`
    const options = { what, asked, prevKv, startRevision, user, beganIndex }
    return new WatchChecker(this.world.appliedLog, options)
  }

  private open(member: SimulatedMember): void {
    const { serving } = member
    if (serving === undefined || serving.process.isPaused) return
    this.member = member
    this.serving = serving
    const { compactedAt, nextRevision } = this.promises
    this.seenBefore += this.promises.seen
    const promises = this.begin(compactedAt ?? nextRevision, serving.node.status().applied)
    this.promises = promises
    const number = ++this.streams
    const send = (response: WatchResponse) => {
      if (number === this.streams) this.take(promises, response)
      return this.world.random.below(20) > 0 || this.drainLater(number)
    }
    const stream = serving.store.watch({ send }, { caller: callerOf(serving.store, this.user) })
    this.stream = stream
    const forget = member.onEnd(() => this.gone(number))
    this.forget = forget
    stream.create({ ...this.request, startRevision: promises.nextRevision })
    if (this.world.random.below(3) === 0) stream.requestProgress()
  }

  private forget: () => void = () => {}

  private take(promises: WatchChecker, response: WatchResponse): void {
    try {
      this.world.note(
        `watch ${this.name} received revision ${response.header?.revision}: ${response.events.length} events`,
      )
      promises.take(response)
      if (response.canceled) this.leave()
    } catch (error) {
      this.broken(error)
    }
  }

  /** Simulates a temporarily slow consumer. */
  private drainLater(number: number): boolean {
    const { clock, random } = this.world
    clock.schedule(random.below(400), () => {
      this.serving?.process.run(() => {
        if (number !== this.streams) return
        this.stream?.drained()
        if (random.below(3) === 0) this.stream?.requestProgress()
      })
    })
    return false
  }

  private gone(number: number): void {
    if (number === this.streams) this.stream = undefined
  }

  private leave(): void {
    const { stream } = this
    this.forget()
    this.stream = undefined
    this.streams++
    stream?.close()
  }
}
