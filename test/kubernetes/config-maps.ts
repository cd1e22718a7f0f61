import { createInterface } from 'node:readline'
import { expect } from 'vitest'
import { waitFor } from '../support/wait-for.js'
import type { ApiServer } from './api-server.js'

const path = '/api/v1/namespaces/default/configmaps'

interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion: string }
  readonly data: { readonly payload: string }
}

const summary = ({ metadata, data }: ConfigMap) =>
  `${metadata.name} at ${metadata.resourceVersion}: ${data.payload}`

/** The events of one watch request, which is never reopened. */
export interface Watch {
  /** A summary of each added object, or the whole line of any other event. */
  readonly events: readonly string[]
  readonly isOpen: boolean
}

/** Creates, lists and watches ConfigMaps, each summarised as its name, version and data. */
export class ConfigMaps {
  readonly acknowledged: string[] = []
  readonly #server: ApiServer
  #attempts = 0

  constructor(server: ApiServer) {
    this.#server = server
  }

  /** Creates objects until `count` more are acknowledged. A failed request may still take effect. */
  create(count: number): Promise<void> {
    const target = this.acknowledged.length + count
    const isDone = async () => {
      await this.#createOne()
      return this.acknowledged.length >= target
    }
    return waitFor(`${count} objects are created`, isDone, 90_000)
  }

  /** Keeps creating objects while `action` runs. */
  async createDuring(action: () => Promise<void>): Promise<void> {
    let isRunning = true
    const write = async () => {
      while (isRunning) await this.create(2)
    }
    const act = () =>
      action().finally(() => {
        isRunning = false
      })
    await Promise.all([write(), act()])
  }

  /** Lists in order of creation. `resourceVersion=0` reads the API server's cache. */
  async list(query = ''): Promise<{ objects: string[]; version: string }> {
    const { status, body } = await this.#server.send(`${path}?${query}`)
    if (status !== 200) throw new Error(`list failed: ${body}`)
    const { items, metadata } = JSON.parse(body)
    const versionOf = (item: ConfigMap) => Number(item.metadata.resourceVersion)
    items.sort((left: ConfigMap, right: ConfigMap) => versionOf(left) - versionOf(right))
    return { objects: items.map(summary), version: metadata.resourceVersion }
  }

  async watch(version: string): Promise<Watch> {
    const response = await this.#server.open(`${path}?watch=true&resourceVersion=${version}`)
    const watch = { events: [] as string[], isOpen: true }
    const onEnd = () => {
      watch.isOpen = false
    }
    createInterface(response)
      .on('line', (line) => {
        const { type, object } = JSON.parse(line)
        watch.events.push(type === 'ADDED' ? summary(object) : line)
      })
      .on('error', onEnd)
      .on('close', onEnd)
    return watch
  }

  async #createOne(): Promise<void> {
    const attempt = this.#attempts++
    const object = { metadata: { name: `map-${attempt}` }, data: { payload: `value ${attempt}` } }
    const { status = 0, body } = await this.#server.send(path, object)
    if (status === 201) this.acknowledged.push(summary(JSON.parse(body)))
    else if (status < 500 && status !== 429) throw new Error(`create failed: ${body}`)
  }
}

/** Expects that every write acknowledged around `fault` is stored, and that one watch sees each once. */
export async function expectNoLoss(maps: ConfigMaps, fault: () => Promise<void>): Promise<void> {
  const before = await maps.list()
  const watch = await maps.watch(before.version)
  const first = maps.acknowledged.length
  await maps.createDuring(fault)
  await maps.create(20)

  const { objects } = await maps.list()
  expect(objects.slice(0, before.objects.length)).toEqual(before.objects)
  const added = objects.slice(before.objects.length)
  expect(added).toEqual(expect.arrayContaining(maps.acknowledged.slice(first)))
  await waitFor('the watch catches up', () => !watch.isOpen || watch.events.length >= added.length)
  expect(watch).toEqual({ events: added, isOpen: true })
}
