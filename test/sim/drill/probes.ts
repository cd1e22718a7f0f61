import { defaultRaise } from '../../../src/extras/backup/restore/restore.js'
import { bytes } from '../../support/requests.js'
import { Violation } from '../check/violation.js'
import type { ClientPort } from '../world/client-port.js'
import type { Site } from './site.js'

const key = bytes('probe')
const writeIntervalMs = 3000

/** What one cluster has acknowledged. */
class History {
  origin: string | undefined
  readonly versions = new Set<number>()
}

/**
 * Reads and writes one key through every open client port, to find an empty store, a second cluster
 * or a lower term. It needs no user, because an empty store has none.
 */
export class Probes {
  readonly #site: Site
  readonly #nextWriteMs = new WeakMap<ClientPort, number>()
  /** The highest Raft term under each cluster ID: so far, and before the current history. */
  readonly #terms = new Map<bigint, number>()
  #earlierTerms = new Map<bigint, number>()
  #history = new History()
  #problem: string | undefined

  constructor(site: Site) {
    this.#site = site
  }

  async start(): Promise<void> {
    const site = this.#site
    await site.retry('every member has data', () =>
      Promise.all([...site.names].map(async (name) => site.servicesOf(name).store.put({ key }))),
    )
  }

  /** Allows one successor. Call it while no member is running. */
  expectNewCluster(): void {
    this.#history = new History()
    this.#earlierTerms = new Map(this.#terms)
  }

  /** @throws Violation */
  step(): void {
    if (this.#problem !== undefined) throw new Violation(this.#problem)
    const { cluster, names, unlisted } = this.#site
    const nowMs = cluster.clock.nowMs()
    for (const name of [...names, ...unlisted]) {
      const { port } = cluster.machine(name)
      if (!port?.isOpen) continue
      this.#read(name).catch(() => {})
      if (nowMs < (this.#nextWriteMs.get(port) ?? 0)) continue
      this.#nextWriteMs.set(port, nowMs + writeIntervalMs)
      this.#write(name).catch(() => {})
    }
  }

  async #read(name: string): Promise<void> {
    const { kvs } = await this.#site.servicesOf(name).store.range({ key, serializable: true })
    if (kvs.length === 0) this.#problem ??= `${name} serves an empty store`
  }

  async #write(name: string): Promise<void> {
    const history = this.#history
    const { header, prevKv } = await this.#site.servicesOf(name).store.put({ key, prevKv: true })
    const restores = Math.floor(header.revision / defaultRaise)
    const origin = `cluster ${header.clusterId} after ${restores} restores`
    const version = prevKv?.version ?? 0
    history.origin ??= origin
    if (origin !== history.origin || history.versions.has(version)) {
      this.#problem ??= `two clusters acknowledge writes: ${name} overwrote version ${version} in ${origin}, beside ${history.origin}`
    }
    history.versions.add(version)
    const { clusterId, raftTerm } = header
    if (raftTerm < this.#earlierTerms.get(clusterId)) {
      this.#problem ??= `the term of cluster ${clusterId} went down to ${raftTerm}`
    }
    this.#terms.set(clusterId, Math.max(raftTerm, this.#terms.get(clusterId) ?? 0))
  }
}
