import { join } from 'node:path'
import { systemFileSystem } from '../../src/base/disk/file-system.js'
import { type Engine, MemoryEngine, ReplaceableLevelEngine } from '../../src/store/engine/index.js'
import type {
  OpenStoreOptions,
  ReplicatedStore,
  Store,
  StoreLimits,
} from '../../src/store/index.js'
import type { WatchStream } from '../../src/store/watch/index.js'
import { EventType, type WatchResponse } from '../../src/wire/index.js'
import type { Bound } from './bound-store.js'
import { backgroundErrorLogger } from './listening-logger.js'
import { openMemberStore, testLimits } from './member-store.js'
import { temporaryFolder } from './temporary-folder.js'
import { waitFor } from './wait-for.js'

export type StoreKind = 'volatile memory' | 'memory' | 'level'
export const storeKinds: readonly StoreKind[] = ['volatile memory', 'memory', 'level']
/** One kind per engine. That is enough for reads, which do not depend on the WAL. */
export const storeKindsOfReads: readonly StoreKind[] = ['memory', 'level']

type FixtureLimits = Partial<StoreLimits> & Pick<OpenStoreOptions, 'budget'>

/** A restartable store, on disk or in memory. */
export class StoreFixture {
  static async create(kind: StoreKind, limits: FixtureLimits = {}): Promise<StoreFixture> {
    const fixture = new StoreFixture(kind, await temporaryFolder('store'), limits)
    await fixture.open()
    return fixture
  }

  #store: Bound<ReplicatedStore> | undefined
  /** Background errors. There should be none. */
  readonly backgroundErrors: unknown[] = []
  /** The number of open engine views. */
  openViews = 0

  private constructor(
    private readonly kind: StoreKind,
    private readonly folder: Awaited<ReturnType<typeof temporaryFolder>>,
    private limits: FixtureLimits,
  ) {}

  get store(): Bound<Store> {
    if (this.#store === undefined) throw new Error('the store is not open')
    return this.#store
  }

  async open(): Promise<void> {
    const engine =
      this.kind === 'level'
        ? await ReplaceableLevelEngine.open({ folder: join(this.folder.path, 'level') })
        : new MemoryEngine()
    this.#countViews(engine)
    const storage = { fileSystem: systemFileSystem, directory: this.folder.path }
    this.#store = await openMemberStore(
      {
        engine,
        limits: { ...testLimits, ...this.limits },
        budget: this.limits.budget,
        logger: backgroundErrorLogger((_what, error) => this.backgroundErrors.push(error)),
      },
      {
        ...(this.kind === 'volatile memory' ? {} : { storage }),
        onFatal: (error) => this.backgroundErrors.push(error),
      },
    )
  }

  #countViews(engine: Engine): void {
    const makeView = engine.view.bind(engine)
    engine.view = () => {
      const view = makeView()
      const close = view.close.bind(view)
      let open = true
      this.openViews++
      view.close = () => {
        if (open) this.openViews--
        open = false
        close()
      }
      return view
    }
  }

  /** Waits until `count` views are open. The store may briefly open others. */
  async hasOpenViews(count: number): Promise<void> {
    await waitFor(`${count} open views`, () => this.openViews === count)
  }

  /** Publishes the member, which sets the cluster version. */
  async publish(): Promise<void> {
    await this.#store?.publish({ id: 7n, name: 'one', peerUrls: [], clientUrls: [] })
  }

  /** `limits` replaces the previous limits. */
  async restart(limits = this.limits): Promise<void> {
    await this.store.close()
    this.limits = limits
    await this.open()
  }

  async dispose(): Promise<void> {
    await this.#store?.close()
    await this.folder.remove()
  }
}

/** A watch stream that records its events as strings. */
export class RecordedWatches {
  readonly responses: WatchResponse[] = []
  readonly stream: WatchStream

  constructor(store: Store) {
    this.stream = store.watch({
      send: (response) => {
        this.responses.push(response)
        return true
      },
    })
  }

  get events(): string[] {
    return this.responses.flatMap(({ events }) =>
      events.map(({ type, kv, prevKv }) => {
        const what = type === EventType.PUT ? `${kv.key}=${kv.value}` : `${kv.key} deleted`
        return `${kv.modRevision}: ${what}${prevKv === undefined ? '' : ` (was ${prevKv.value})`}`
      }),
    )
  }

  async receive(count: number): Promise<string[]> {
    const received = () => this.responses.reduce((sum, { events }) => sum + events.length, 0)
    await waitFor(`${count} events`, () => received() >= count)
    return this.events
  }
}
