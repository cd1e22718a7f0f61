// Rule 16: locks, elections and registrations agree with the stored keys, and are disturbed only by lost writes.

import { vi } from 'vitest'
import { prefixRange } from '../../../../src/base/encoding/bytes.js'
import * as queue from '../../../../src/client/concurrency/queue.js'
import { RevokedLeases } from '../../../../src/client/concurrency/revoked-leases.js'
import type { Leadership, Lock, Registration } from '../../../../src/client/index.js'
import type { ExplorerBug } from '../../run/exploration.js'
import type { Stage } from '../step.js'
import { type ConnectedClient, connect } from './endpoints.js'
import type { Program, StartProgram } from './program.js'

/** Leases outlast every outage, so that expiry repairs nothing. */
const long = { ttlSeconds: 3000 }
/** How long the clients may take to reconnect and react. */
const graceMs = 15_000
const [election, lock, service] = ['locks/boss', 'locks/job', 'locks/service']

/** One call of `elect` or `lock`. */
interface Contender {
  readonly owner: ConnectedClient
  readonly name: string
  state: 'waiting' | 'holding' | 'gone'
  held?: Leadership<string> | Lock
  /** What its key may hold: the last acknowledged value, and those whose outcome is unknown. */
  values: string[]
  /** Whether its client has connected to a cluster in which it was not first. */
  wasUndone?: boolean
}

interface Stored {
  readonly key: string
  readonly value: string
}

type Violation = readonly [kind: string, detail: string]

/**
 * Two clients take turns in an election with an outsider, which keeps its lease as etcd's Go client
 * does. The first client also holds a lock and a registration, and the second observes the leader.
 */
class LockHolders implements Program {
  readonly #stage: Stage
  readonly #clients: readonly ConnectedClient[]
  readonly #contenders: Contender[] = []
  #registration: Registration<string> | undefined
  #registered: string[] = []
  #observed: string | undefined
  #joined = 0
  #round = 0

  constructor(stage: Stage, seed: number) {
    this.#stage = stage
    // With a timeout, each waiter would print a warning in every outage.
    this.#clients = [seed, seed + 1000].map((its) =>
      connect(stage.site, its, { timeoutMs: undefined }),
    )
    for (const each of this.#clients) each.endpoints.onNetwork.add(() => this.#onNetwork(each))
  }

  async start(): Promise<void> {
    const [first, second] = this.#clients
    this.#registered = ['0']
    this.#registration = await first.client.register(service, '0', long)
    await this.#contend(first, lock)
    for (let count = 0; count < 3; count++) await this.#join()
    void (async () => {
      for await (const value of second.client.leaders(election)) this.#observed = value
    })().catch((error) => this.#stage.oracle.report(16, 'an observer fails', error.message))
  }

  async afterStep(): Promise<void> {
    const stored = await this.#check()
    if (stored === undefined) return
    await this.#stage.site.attempt(this.#act(stored), 2000)
    await this.#check()
  }

  async finish(): Promise<void> {
    await this.#check()
  }

  /** Alternates between a change of leader and a change of values. */
  async #act(stored: readonly Stored[]): Promise<void> {
    const round = ++this.#round
    for (const each of this.#contenders)
      if (each.state === 'holding' && each.held.lost.aborted) await this.#leave(each)
    const [head] = queueOf(stored, election)
    const leader = this.#contenders.find((each) => isOf(head, each))
    if (round % 2 === 1) {
      if (leader) await this.#leave(leader)
      else if (head) await this.#clients[0].client.delete(head.key)
      await this.#join()
    } else {
      await write(this.#registered, `${round}`, (value) => this.#registration.update(value))
      const held = leader?.state === 'holding' && (leader.held as Leadership<string>)
      if (held)
        await write(leader.values, `${idOf(head.value)} ${round}`, (value) => held.proclaim(value))
    }
    if (!this.#contenders.some(({ name, state }) => name === lock && state !== 'gone'))
      await this.#contend(this.#clients[0], lock)
  }

  async #join(): Promise<void> {
    const owner = [undefined, ...this.#clients][this.#joined++ % 3]
    if (owner) {
      void this.#contend(owner, election)
      return new Promise((resolve) => owner.process.schedule(100, resolve))
    }
    const { store } = this.#clients[0].endpoints
    const { id } = await store.leaseGrant({ ttl: long.ttlSeconds })
    const key = Buffer.from(`${election}/${id.toString(16)}`)
    await store.put({ key, value: Buffer.from('outsider'), lease: id })
  }

  async #contend(owner: ConnectedClient, name: string): Promise<void> {
    const value = name === lock ? '' : `contender${this.#contenders.length}`
    const contender: Contender = { owner, name, state: 'waiting', values: [value] }
    this.#contenders.push(contender)
    const { client } = owner
    try {
      contender.held = await (value ? client.elect(name, value, long) : client.lock(name, long))
      contender.state = 'holding'
    } catch (error) {
      this.#stage.site.note(`  ${value || name} stops waiting: ${error.message}`)
      contender.state = 'gone'
      if (!contender.wasUndone && error.code !== 'no-space')
        this.#stage.oracle.report(16, 'a waiter fails without a reason', error.message)
    }
  }

  #leave(contender: Contender): Promise<void> {
    contender.state = 'gone'
    return contender.held[Symbol.asyncDispose]()
  }

  /** Looks at each cluster before the client does. */
  #onNetwork(owner: ConnectedClient): void {
    if (!owner.endpoints.isUp) return
    const note = (stored: Stored[]) => {
      for (const each of this.#contenders.filter((each) => each.owner === owner)) {
        const at = queueOf(stored, each.name).findIndex((key) => isOf(key, each))
        each.wasUndone ||= each.state === 'holding' ? at !== 0 : at < 0
      }
    }
    // A change of connection fails the requests that are pending when its listeners return.
    queueMicrotask(() => read(owner).then(note, () => {}))
  }

  /** Returns the keys once all is well, or undefined unless both clients use the only cluster. */
  async #check(): Promise<Stored[] | undefined> {
    const { site, oracle } = this.#stage
    if (oracle.groups.length !== 1) return undefined
    const isServed = () =>
      this.#clients.every(({ endpoints }) => oracle.serving.includes(endpoints.name))
    for (const endMs = site.nowMs + graceMs; ; await site.wait(250)) {
      // The clients notice a stopped member, and find the next, only at their next poll.
      await site.wait(500, isServed)
      if (!isServed()) return undefined
      const stored = await site.attempt(read(this.#clients[0]), 1000)
      if (stored === undefined && site.nowMs < endMs) continue
      if (stored === undefined) return undefined
      const violations = [...this.#violations(stored)]
      if (violations.length > 0 && site.nowMs < endMs) continue
      site.note(`  the election's queue is ${queueOf(stored, election).map(({ value }) => value)}`)
      for (const [kind, detail] of violations) oracle.report(16, kind, detail)
      return violations.length === 0 ? stored : undefined
    }
  }

  *#violations(stored: readonly Stored[]): Generator<Violation> {
    for (const each of this.#contenders) {
      const keys = queueOf(stored, each.name)
      const own = keys.find((key) => isOf(key, each))
      const detail = `${each.values[0] || each.name} in ${keys.map(({ value }) => value)}`
      if (each.state === 'gone') {
        if (own) yield ['a released key stays', detail]
      } else if (each.state === 'waiting') {
        if (!own || own === keys[0]) yield ['a waiter waits in vain', detail]
      } else if (each.held.lost.aborted) {
        if (!each.wasUndone)
          yield ['a holder is disturbed without a reason', `${detail}: ${each.held.lost.reason}`]
      } else if (!own || own !== keys[0]) yield ['a holder is not told', detail]
      else if (!each.values.includes(own.value)) yield ["a leader's value goes back", detail]
    }
    const value = stored.find(({ key }) => key === service)?.value
    if (!this.#registered.includes(value) || !this.#registration.registered)
      yield ['a registration is not restored', `${value}, not ${this.#registered}`]
    const [head] = queueOf(stored, election)
    if (head && head.value !== this.#observed)
      yield ['an observer keeps an old leader', `${this.#observed}, not ${head.value}`]
  }
}

/** Returns the keys in the order of their creation. */
async function read({ endpoints }: ConnectedClient): Promise<Stored[]> {
  const { kvs } = await endpoints.range(prefixRange('locks/'))
  return kvs
    .toSorted((a, b) => a.createRevision - b.createRevision)
    .map(({ key, value }) => ({ key: String(key), value: String(value) }))
}

async function write(values: string[], value: string, send: (value: string) => Promise<void>) {
  values.push(value)
  await send(value)
  values.splice(0, values.indexOf(value))
}

const idOf = (value: string) => value.split(' ')[0]

const queueOf = (stored: readonly Stored[], name: string) =>
  stored.filter(({ key }) => key.startsWith(`${name}/`))

function isOf(stored: Stored | undefined, { name, held, values }: Contender): boolean {
  if (stored === undefined) return false
  return name === lock ? stored.key === (held as Lock)?.key : idOf(stored.value) === idOf(values[0])
}

export const startLockHolder: StartProgram = async (stage, seed) => {
  const program = new LockHolders(stage, seed)
  await stage.site.complete(program.start())
  return program
}

export const lockBugs: readonly ExplorerBug[] = [
  {
    name: 'a holder checks only that its own key exists',
    steps: '1 programs: old-disk a, recover a local',
    violation: 'rule 16, a holder is not told',
    inject() {
      const { waitUntilNotFirst } = queue
      return vi.spyOn(queue, 'waitUntilNotFirst').mockImplementation((calls, own, ...rest) => {
        const range = (_, options) => calls.range({ key: own.key }, options)
        return waitUntilNotFirst({ range, watch: calls.watch.bind(calls) } as never, own, ...rest)
      })
    },
  },
  {
    name: 'a client forgets the leases that it has revoked',
    steps: '1 programs: wait, wait, old-disk a, recover a local',
    violation: 'rule 16, a released key stays',
    inject: () => vi.spyOn(RevokedLeases.prototype, 'add').mockReturnValue(),
  },
]
