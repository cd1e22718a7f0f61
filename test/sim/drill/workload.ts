import { AppendRequest, CreateTopicRequest, ReadRequest } from '../../../src/wire/index.js'
import { bytes } from '../../support/requests.js'
import { Violation } from '../check/violation.js'
import type { Site } from './site.js'

const topic = 'orders'
const partitions = 2
const lease = 7n

/** Writes keys and records, and remembers which were acknowledged. */
export class Workload {
  readonly #site: Site
  readonly #keys: string[] = []
  readonly #records = Array.from({ length: partitions }, (): [offset: number, text: string][] => [])
  #count = 0

  constructor(site: Site) {
    this.#site = site
  }

  async start(): Promise<void> {
    const site = this.#site
    const { store, topics } = site.servicesOf()
    const request = CreateTopicRequest.create({ name: topic, partitions, replicationFactor: 3 })
    await site.retry('the topic exists', () => topics.create(request, {}))
    await site.retry('the lease exists', () => store.leaseGrant({ id: lease, ttl: 1_000_000 }))
    site.onStep = () => void this.#write().catch(() => {})
  }

  /** @throws Violation if an acknowledged write is gone, or cannot be read */
  async verify(): Promise<void> {
    const site = this.#site
    const owed = [...this.#keys]
    const { kvs } = await site.retry('the keys can be read', async () =>
      site.servicesOf().store.range({ key: bytes('w'), rangeEnd: bytes('x') }),
    )
    const stored = new Set(kvs.filter((kv) => kv.lease === lease).map(({ key }) => `${key}`))
    const key = owed.find((each) => !stored.has(each))
    if (key !== undefined) throw new Violation(`acknowledged key ${key} is lost`)
    for (const [partition, appended] of structuredClone(this.#records).entries()) {
      const { records } = await site.retry('the records can be read', async () =>
        site.servicesOf().topics.read(ReadRequest.create({ topic, partition }), {}),
      )
      const lost = appended.find(([offset, text]) => `${records[offset]}` !== text)
      if (lost !== undefined) throw new Violation(`acknowledged record ${lost[1]} is lost`)
    }
  }

  get acknowledged() {
    return { keys: this.#keys.length, records: this.#records.flat().length }
  }

  async #write(): Promise<void> {
    const text = `w${this.#count++}`
    const { store, topics } = this.#site.servicesOf()
    const partition = this.#site.below(partitions + 1)
    if (partition === partitions) {
      await store.put({ key: bytes(text), lease })
      this.#keys.push(text)
    } else {
      const request = AppendRequest.create({ topic, partition, records: [bytes(text)] })
      this.#records[partition].push([(await topics.append(request, {})).baseOffset, text])
    }
  }
}
