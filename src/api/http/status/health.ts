import { asProgram } from '../../../base/caller.js'
import { hasCode, messageOf } from '../../../base/errors/errors.js'
import type { Store } from '../../../store/index.js'
import { describeTotals } from '../../../topics/controller/index.js'
import { AlarmType } from '../../../wire/index.js'
import { alarmNames, lacksLeader } from '../../grpc/index.js'
import type { Responder } from '../transport/exchange.js'
import type { WorkCounts } from './work-counts.js'

/** The part of a store that is checked. */
export interface HealthSource {
  readonly gate: { readonly isOpen: boolean }
  readonly health: {
    read(): Promise<unknown>
    write(): Promise<unknown>
    isJoining(): boolean
  }
  storageStatus(): Pick<ReturnType<Store['storageStatus']>, 'alarms'>
  getRaftStatus(): Pick<ReturnType<Store['getRaftStatus']>, 'leaderId' | 'state'>
  range(...request: Parameters<Store['range']>): unknown
}

/** Rejects with the reason if the check fails. */
type Check = () => Promise<void>

interface CheckResult {
  readonly name: string
  readonly hasPassed: boolean
  readonly line: string
}

function runCheck(name: string, check: Check): Promise<CheckResult> {
  return check().then(
    () => ({ name, hasPassed: true, line: `[+]${name} ok` }),
    (error: unknown) => ({
      name,
      hasPassed: false,
      line: `[-]${name} failed: ${messageOf(error)}`,
    }),
  )
}

/** Health endpoints for load balancers and supervisors. */
export class HealthEndpoints {
  readonly #store: HealthSource
  readonly #work: WorkCounts
  readonly #checks: Readonly<Record<'livez' | 'readyz', ReadonlyMap<string, Check>>>
  /** Checks that etcd lacks. `partitions` runs only by name: draining a member would not help. */
  readonly #optional: ReadonlyMap<string, Check> = new Map([
    ['partitions', async () => this.#requireHealthyPartitions()],
    ['replicas', () => this.#read(false).then(() => this.#requireReplicas())],
  ])
  /** The probe write in flight, shared by concurrent health checks. */
  #probe: Promise<unknown> | undefined

  constructor(store: HealthSource, work: WorkCounts) {
    this.#store = store
    this.#work = work
    this.#checks = {
      livez: new Map([['serializable_read', () => this.#read(true)]]),
      readyz: new Map([
        ['data_corruption', async () => this.#requireNoCorruption()],
        ['serializable_read', () => this.#read(true).then(() => this.#requireServing())],
        ['linearizable_read', () => this.#read(false)],
        ['non_learner', async () => this.#requireVoter()],
      ]),
    }
  }

  /** Returns false if the path is unknown. */
  async serve(responder: Responder): Promise<boolean> {
    const [path = '', search] = responder.target.split('?', 2)
    const query = new URLSearchParams(search)
    if (path === '/health') {
      if (responder.requireGet()) await this.health(responder, query)
      return true
    }
    const [, page, check] = /^\/(livez|readyz)(?:\/(\w+))?$/.exec(path) ?? []
    if (page !== 'livez' && page !== 'readyz') return false
    return !responder.requireGet() || this.checks(responder, page, check, query)
  }

  /** Serves `/health`, etcd's combined member and cluster health check. */
  async health(exchange: Responder, query: URLSearchParams): Promise<void> {
    const isSerializable = query.get('serializable') === 'true'
    const reason = await this.#problem(isSerializable, new Set(query.getAll('exclude')))
    const text = JSON.stringify({ health: String(reason === ''), reason })
    if (reason === '') {
      this.#work.healthy++
      exchange.respond(200, { 'content-type': 'text/plain; charset=utf-8' }, text)
    } else {
      this.#work.unhealthy++
      exchange.respondText(503, `${text}\n`)
    }
  }

  /**
   * Serves `/livez` or `/readyz`, running all checks or only `name`. Returns false for an unknown
   * check.
   */
  async checks(
    exchange: Responder,
    page: 'livez' | 'readyz',
    name: string | undefined,
    query: URLSearchParams,
  ): Promise<boolean> {
    const isOptional = page === 'readyz' && name !== undefined && this.#optional.has(name)
    const all = isOptional ? this.#optional : this.#checks[page]
    if (name !== undefined && !all.has(name)) return false
    const excluded = new Set(query.getAll('exclude'))
    const chosen = [...all].filter(([each]) =>
      name === undefined ? !excluded.has(each) : each === name,
    )
    const results = await Promise.all(chosen.map(([each, check]) => runCheck(each, check)))
    const isCurrent = results.some((each) => each.name === 'linearizable_read' && each.hasPassed)
    if (name === undefined && isCurrent && !excluded.has('replicas')) {
      const replicas = await runCheck('replicas', () => this.#requireReplicas())
      // A ready member lists the same checks as etcd.
      if (!replicas.hasPassed) results.push(replicas)
    }
    const lines = results.map(({ line }) => `${line}\n`).join('')
    const isHealthy = results.every(({ hasPassed }) => hasPassed)
    if (isHealthy) exchange.respondText(200, `${query.has('verbose') ? lines : ''}ok\n`)
    else exchange.respondText(503, `${lines}\n`)
    return true
  }

  /** Returns why the member is unhealthy, or an empty string. */
  async #problem(isSerializable: boolean, excluded: ReadonlySet<string>): Promise<string> {
    const { alarms } = this.#store.storageStatus()
    const names = alarms.map(({ alarm }) => alarmNames.get(alarm) ?? 'UNKNOWN')
    const alarm = names.find((name) => !excluded.has(name))
    if (alarm !== undefined) return `ALARM ${alarm}`
    const raft = this.#store.getRaftStatus()
    if (!isSerializable && lacksLeader(raft)) return 'RAFT NO LEADER'
    try {
      await this.#read(isSerializable)
    } catch (error) {
      return `RANGE ERROR:${messageOf(error)}`
    }
    if (isSerializable || raft.state === 'learner') return ''
    try {
      await this.#write()
    } catch (error) {
      return `WRITE ERROR:${messageOf(error)}`
    }
    return ''
  }

  async #read(serializable: boolean): Promise<void> {
    if (!serializable) {
      this.#requireServing()
      await this.#store.health.read()
    }
    await this.#store.range(
      { key: Buffer.of(0), keysOnly: true, limit: 1, serializable: true },
      asProgram,
    )
  }

  async #write(): Promise<void> {
    this.#probe ??= this.#store.health.write().finally(() => {
      this.#probe = undefined
    })
    try {
      await this.#probe
    } catch (error) {
      // Backpressure means that other writes are committing, so the member is healthy.
      if (!hasCode(error, 'too-many-requests')) throw error
    }
  }

  #requireServing(): void {
    if (!this.#store.gate.isOpen) throw new Error("waiting for the cluster's data")
  }

  #requireNoCorruption(): void {
    const { alarms } = this.#store.storageStatus()
    if (alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT)) {
      throw new Error('alarm activated: CORRUPT')
    }
  }

  #requireHealthyPartitions(): void {
    const { topics } = this.#work
    if (topics.isStorageFailing) throw new Error('cannot open partition storage: see the log')
    const problems = describeTotals(topics.unhealthy())
    if (problems !== '') throw new Error(problems)
  }

  async #requireReplicas(): Promise<void> {
    const awaited = await this.#work.topics.awaitedReplicas()
    if (awaited !== undefined) throw new Error(awaited)
  }

  #requireVoter(): void {
    if (this.#store.health.isJoining()) throw new Error('not supported for learner')
  }
}
