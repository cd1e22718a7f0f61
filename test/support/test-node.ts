import {
  type AppliedEntry,
  type PeerMessage,
  type PeerReceiver,
  RaftNode,
  type RaftNodeOptions,
  type StateMachine,
  type Transport,
} from '../../src/consensus/driver/index.js'
import { SimulatedClock } from '../sim/simulated-clock.js'
import { SimulatedDisk } from '../sim/simulated-disk.js'
import { seededRandom } from './seeded-random.js'

/** A state machine that responds with the payload's text. A test can delay it. */
export class EchoMachine implements StateMachine {
  readonly persistence = 'on-disk'
  readonly durableIndex = 0
  appliedIndex = 0
  texts: string[] = []
  /** The number of entries in each call of `apply`. */
  calls: number[] = []
  /** While this is set, `apply` waits for it. */
  held: Promise<void> | undefined
  onEntry: (entry: AppliedEntry) => void = (entry) => entry.respond(entry.payload.toString())

  onDurable(): void {}

  apply(entries: readonly AppliedEntry[]): void | Promise<void> {
    this.calls.push(entries.length)
    const { held } = this
    return held === undefined ? this.take(entries) : held.then(() => this.take(entries))
  }

  capture(): never {
    throw new Error('not supported by a state machine with its own persistence')
  }

  restore(): never {
    throw new Error('unexpected incoming snapshot')
  }

  private take(entries: readonly AppliedEntry[]): void {
    for (const entry of entries) {
      this.appliedIndex = entry.index
      if (entry.payload.length === 0) continue
      this.texts.push(entry.payload.toString())
      this.onEntry(entry)
    }
  }
}

/** A transport that records outgoing messages. The test delivers incoming ones. */
export class TestTransport implements Transport {
  readonly sent: PeerMessage[] = []
  closed = false
  deliver: (message: PeerMessage) => void = () => {}

  start(receiver: PeerReceiver): void {
    this.deliver = (message) => receiver.receive(message)
  }

  send(messages: readonly PeerMessage[]): void {
    this.sent.push(...messages)
  }

  sendSnapshot(): never {
    throw new Error('unexpected outgoing snapshot')
  }

  sendRequest(): never {
    throw new Error('unexpected peer request')
  }

  async close(): Promise<void> {
    this.closed = true
  }
}

export const never = new Promise<void>(() => {})

/** Starts a node with an {@link EchoMachine}, a simulated clock and a simulated disk. */
export async function startNode(options: Partial<RaftNodeOptions> = {}, onDisk = false) {
  const clock = new SimulatedClock()
  const random = seededRandom(5)
  const disk = new SimulatedDisk(clock, random)
  const machine = new EchoMachine()
  const fatal: Error[] = []
  const storage = { fileSystem: disk, directory: '/data', segmentBytes: 16 * 1024 }
  const all: RaftNodeOptions = {
    memberId: 7n,
    groupId: 1n,
    initialVoters: [7n],
    stateMachine: machine,
    clock,
    random,
    defer: clock.defer,
    onFatal: (error) => fatal.push(error),
    ...(onDisk ? { storage } : {}),
    ...options,
  }
  const node = await clock.complete(RaftNode.open(all))
  return { node, clock, disk, machine, fatal, options: all }
}

/** Starts a node and waits until it is the leader. */
export async function startLeader(options: Partial<RaftNodeOptions> = {}, onDisk = false) {
  const started = await startNode(options, onDisk)
  await started.clock.complete(started.node.readIndex())
  return started
}

/** Advances simulated time until the promise settles. Returns its value or error code. */
export async function codeOf(clock: SimulatedClock, promise: Promise<unknown>): Promise<unknown> {
  try {
    return await clock.complete(promise)
  } catch (error) {
    return error instanceof Error && 'code' in error ? error.code : error
  }
}
