import { prefixRange } from '../../../src/base/encoding/bytes.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import type { ReplicatedStore } from '../../../src/store/index.js'
import { HistoryService, KeysService, RulesService } from '../../../src/wire/generated/services.js'
import { PermissionType, UserAddOptions } from '../../../src/wire/index.js'
import { unbound } from '../../support/bound-store.js'
import { openMemberStore } from '../../support/member-store.js'
import type { SimulatedClock } from '../simulated-clock.js'
import type { Setup } from './setup.js'
import { prefixes, reportPrefix } from './values.js'

const { READ, READWRITE } = PermissionType

/** The permissions that the manual gives to each. */
const users = {
  service: { [prefixes[0]]: READ, [prefixes[1]]: READ, [reportPrefix]: READWRITE },
  restricted: { [prefixes[0]]: READWRITE, [reportPrefix]: READ },
}

export type User = keyof typeof users | 'root'

/** The real store, in memory and without peers. An outage only makes it unreachable. */
export class Server {
  /** Each is called when a connection may have been lost or restored. */
  readonly onNetwork = new Set<() => void>()
  /** The requests that could have changed something. */
  writes = 0
  private outages = 0
  private readonly counts = new Map<string, { revision: number; response: Promise<unknown> }>()

  private constructor(
    readonly store: ReplicatedStore,
    readonly clock: SimulatedClock,
    readonly random: Random,
    private readonly setup: Setup,
  ) {}

  static async open(clock: SimulatedClock, random: Random, setup: Setup): Promise<Server> {
    const opening = openMemberStore(
      {
        clock,
        leaseClock: clock,
        random,
        wallClocks: { ownMs: () => 1.8e12 + Math.floor(clock.nowMs()) },
        nextTurn: () => new Promise((resolve) => clock.defer(resolve)),
      },
      // A lone voter needs no heartbeats, which would take most of the CPU time.
      { tickMs: 20_000, defer: clock.defer },
    )
    const store = await clock.complete(opening)
    const self = { id: 7n, name: 'one', peerUrls: [], clientUrls: [] }
    await clock.complete(store.publish(self))
    if (setup.has('restricted')) await clock.complete(addUsers(store))
    return new Server(unbound(store), clock, random, setup)
  }

  get isUp(): boolean {
    return this.outages === 0
  }

  /** As after a restart, every lease then has its whole TTL again. */
  goDown(durationMs: number): void {
    this.outages++
    this.store.leases.pauseExpiry()
    this.networkChanged()
    this.clock.schedule(durationMs, () => {
      if (--this.outages === 0) this.store.leases.resumeExpiry()
      this.networkChanged()
    })
  }

  networkChanged(): void {
    for (const listener of [...this.onNetwork]) listener()
  }

  range(request, options: { caller: { user: User } }) {
    // A lone member's reads are linearizable anyway.
    const read = () => this.store.range({ ...request, serializable: true }, options)
    if (!request.countOnly || request.rangeEnd || request.revision) return read()
    // Every instance asks this every 2 s, and the response changes only with the revision.
    const id = options.caller.user + request.key.toString('latin1')
    const { revision } = this.store.header()
    if (this.counts.get(id)?.revision !== revision)
      this.counts.set(id, { revision, response: read() })
    return this.counts.get(id).response
  }

  /** Serves the methods that etcd lacks. */
  async call({ path }: { path: string }, request, options): Promise<unknown> {
    if (this.setup.has('etcd')) throw new MetastoreError('unimplemented')
    const { history, imports } = this.store
    for (const [name, method] of Object.entries(HistoryService))
      if (method.path === path) return history[name](request, options)
    if (path === KeysService.changes.path) return this.store.changes(request, options)
    if (path === KeysService.import.path) return imports.apply(request, options)
    if (path === KeysService.importLimits.path) return imports.limits()
    if (path === RulesService.list.path) return this.store.rules.list(request, options)
    throw new Error(`the simulated server lacks ${path}`)
  }
}

async function addUsers({ auth }): Promise<void> {
  const options = UserAddOptions.create({ noPassword: true })
  for (const name of ['root', ...Object.keys(users)]) {
    await auth.change({ userAdd: { name, password: '', hashedPassword: '', options } })
    await auth.change({ roleAdd: { name } })
    await auth.change({ userGrantRole: { user: name, role: name } })
    for (const [prefix, permType] of Object.entries(users[name] ?? {}))
      await auth.change({
        roleGrantPermission: { name, perm: { permType, ...prefixRange(prefix) } },
      })
  }
  await auth.change({ enable: {} })
}
