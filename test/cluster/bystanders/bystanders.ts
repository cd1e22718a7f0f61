import { setTimeout as pause } from 'node:timers/promises'
import { expect, onTestFinished } from 'vitest'
import { waitFor } from '../../support/wait-for.js'
import type { Access, StartBystander } from './bystander.js'
import { startEtcd3 } from './etcd3.js'
import { startEtcdctl } from './etcdctl.js'
import { startGrpcJs } from './grpc-js.js'

/** The prefix of the bystanders' keys. */
export const prefix = 'shop/'

/** One kind of request, which one client repeats. */
interface Loop {
  readonly name: string
  finished: number
  /** The errors that are expected of the request in flight. */
  excused?: RegExp
}

/** The values that one client has written, and those that its watch has received. */
interface History {
  readonly name: string
  readonly acknowledged: string[]
  readonly events: string[]
  readonly responders: Set<string | undefined>
}

/** Keeps three third-party clients busy until the test finishes, and records what fails. */
export class Bystanders {
  readonly #loops: Loop[] = []
  readonly #histories: History[] = []
  readonly #failures: string[] = []
  #excused: RegExp | undefined

  static async start(access: Access): Promise<Bystanders> {
    const bystanders = new Bystanders()
    await bystanders.#add('etcd3', startEtcd3, access, 50)
    await bystanders.#add('grpc-js', startGrpcJs, access, 20)
    await bystanders.#add('etcdctl', startEtcdctl, access, 500)
    await bystanders.expectUndisturbed('the start')
    return bystanders
  }

  /** Lets the requests that are in flight during `action` fail with one of `errors`. */
  async excusing(errors: RegExp, action: () => Promise<unknown>): Promise<void> {
    this.#excused = errors
    for (const loop of this.#loops) loop.excused = errors
    await action()
    // A process can exit before its clients have read the end of their connections.
    await this.#advance(1)
    this.#excused = undefined
  }

  /** Waits for further requests, and checks everything since the last call. */
  async expectUndisturbed(procedure: string): Promise<void> {
    await this.#advance(2)
    const failures = this.#failures.splice(0)
    expect.soft(failures, `failures during ${procedure}`).toEqual([])
    for (const { name, acknowledged, events } of this.#histories) {
      const written = new Set(acknowledged)
      // A library that retries a write can apply it twice.
      const received = () => [...new Set(events)].filter((value) => written.has(value))
      const message = `the events of ${name} after ${procedure}`
      await expect.poll(received, { message, timeout: 30_000 }).toEqual([...written])
    }
  }

  /**
   * Waits until the clients use all three members again. etcd3 avoids a member for 5 s after it was
   * down, so it fails requests in a quicker rolling restart, also one of etcd 3.4.
   */
  async reconnected(): Promise<void> {
    for (const { responders } of this.#histories) responders.clear()
    for (const { name, responders } of this.#histories) {
      const usesAll = () => responders.size === 3 || responders.has(undefined)
      await waitFor(`${name} uses every member`, usesAll, 60_000)
    }
  }

  async #advance(requests: number): Promise<void> {
    const targets = this.#loops.map((loop) => [loop, loop.finished + requests] as const)
    for (const [loop, target] of targets)
      await waitFor(`${loop.name} finishes`, () => loop.finished >= target, 60_000)
  }

  async #add(name: string, start: StartBystander, access: Access, pauseMs: number): Promise<void> {
    const history: History = { name, acknowledged: [], events: [], responders: new Set() }
    this.#histories.push(history)
    const client = await start(access, prefix + name, {
      onEvent: (value) => history.events.push(value),
      onFailure: (error) => this.#fail(name, error),
    })
    onTestFinished(async () => client[Symbol.asyncDispose]())
    void this.#repeat(`${name} watch`, 2 * pauseMs, client.openWatch)
    void this.#repeat(`${name} put`, pauseMs, async (count) => {
      history.responders.add(await client.put(`${count}`))
      history.acknowledged.push(`${count}`)
    })
  }

  async #repeat(name: string, pauseMs: number, request: (count: number) => Promise<unknown>) {
    const loop: Loop = { name, finished: 0 }
    this.#loops.push(loop)
    let isOver = false
    onTestFinished(() => {
      isOver = true
    })
    while (!isOver) {
      await request(loop.finished).catch((error: unknown) => {
        if (!loop.excused?.test(`${name}: ${error}`)) this.#fail(name, error)
      })
      loop.finished++
      await pause(pauseMs)
      loop.excused = this.#excused
    }
  }

  #fail(name: string, error: unknown): void {
    this.#failures.push(`${new Date().toISOString()} ${name}: ${error}`)
  }
}
