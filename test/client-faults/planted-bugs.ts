import { Mirror, type MirrorOptions } from '../../src/client/operations/mirror.js'
import { type Client, MetastoreError } from '../../src/client.js'
import type { Check } from './observations.js'
import {
  type ApplicationName,
  backlogSize,
  type Fault,
  longOutageMs,
  type MirrorPlan,
  type Plan,
  ttlSeconds,
} from './plan.js'

export interface PlantedBug {
  readonly check: Check
  /** Matches the violation that the check must report. */
  readonly message: RegExp
  readonly faults: readonly Fault[]
  /** Returns the methods that replace the client's. */
  readonly methods: (client: Client) => object
}

const outageOf = (client: number): Fault => ({
  name: 'refuse',
  durationMs: longOutageMs + 1000,
  clients: [client],
})

export const plantedBugs: Record<string, PlantedBug> = {
  'a watch loses an event': {
    check: 'watch',
    message: /instead of/,
    faults: [],
    methods: (client) => deliveringFirstEvent(client, 0),
  },
  'a watch repeats an event': {
    check: 'watch',
    message: /instead of/,
    faults: [],
    methods: (client) => deliveringFirstEvent(client, 2),
  },
  'a write with an unknown outcome is resent': {
    check: 'write',
    message: /written \d+ times/,
    faults: Array(3).fill({ name: 'drop-responses', durationMs: 800, clients: [0, 1] }),
    methods: (client) => ({
      put: (key, value) => client.put(key, value).catch(() => client.put(key, value)),
    }),
  },
  'a holder never learns that its lock is lost': {
    check: 'lock',
    message: /both hold lock/,
    // On a busy machine, the waiter may need longer than one outage. The run stops at the violation.
    faults: [0, 1, 0, 1, 0, 1].map(outageOf),
    methods: (client) => ({
      async lock(name, options) {
        const lock = await client.lock(name, options)
        return { lost: new AbortController().signal, [Symbol.asyncDispose]: () => lock.release() }
      },
    }),
  },
  'a consumer skips a record': {
    check: 'topic',
    message: /got offset/,
    faults: [],
    methods: ({ topics }) => ({
      topics: replacing(topics, {
        consumer(name, options) {
          const consumer = topics.consumer(name, options)
          return replacing(consumer, { [Symbol.asyncIterator]: () => withFirstItem(consumer, 0) })
        },
      }),
    }),
  },
  'a closed live copy keeps its watch': {
    check: 'leak',
    message: /watchers remain/,
    faults: [],
    methods: (client) => ({
      live: async (prefix) =>
        replacing(await client.live(prefix), { [Symbol.asyncDispose]: async () => {} }),
    }),
  },
  'a closed client keeps its connection': {
    check: 'leak',
    message: /connections remain/,
    faults: [],
    methods: () => ({ close: async () => {} }),
  },
  'a registration does not replace its lease': {
    check: 'recovery',
    message: /registration of a/,
    faults: [outageOf(0)],
    methods: (client) => ({
      async register(key, value) {
        const lease = await client.lease({ ttlSeconds })
        await client.put(key, value, { lease })
        return { registered: true, [Symbol.asyncDispose]: () => lease.revoke() }
      },
    }),
  },
}

/**
 * Bugs that do not hide each other share a run, which has the faults of the first. The longest runs
 * come first, so that the others fill the gaps.
 */
export const bugGroups: readonly (readonly (keyof typeof plantedBugs)[])[] = [
  ['a holder never learns that its lock is lost'],
  ['a registration does not replace its lease'],
  ['a closed live copy keeps its watch', 'a closed client keeps its connection'],
  ['a write with an unknown outcome is resent', 'a watch repeats an event'],
  ['a watch loses an event', 'a consumer skips a record'],
]

export interface ApplicationBug {
  readonly application: ApplicationName
  /** Each must match a violation. */
  readonly messages: readonly RegExp[]
  readonly methods: (client: Client) => object
}

export const applicationBugs: Record<string, ApplicationBug> = {
  'expiry relies on timers, and writes are not fenced': {
    application: 'paused',
    messages: [/believes/, /under its expired/, /under its deleted/],
    methods: (client) => ({
      async lock(name, options) {
        const lock = await client.lock(name, options)
        const late = new AbortController()
        lock.lost.addEventListener('abort', () => late.abort())
        return { lost: late.signal }
      },
      put: (key, value) => client.put(key, value),
    }),
  },
  'a backlog runs in microtasks': {
    application: 'busy',
    messages: [/scan starved/],
    methods: (client) => ({
      async *scan(prefix) {
        yield* (await client.range(prefix, { limit: backlogSize })).entries
      },
    }),
  },
  'an abort or close() leaves a call running': {
    application: 'closing',
    messages: [/aborted lock still waits/, /campaign still runs/],
    methods: (client) => ({
      lock: (name, { ttlSeconds }) => client.lock(name, { ttlSeconds }),
      campaign: async (name, value, work, options) =>
        work((await client.elect(name, value, options)).lost),
    }),
  },
  'a denied watch counts as temporary': {
    application: 'credentials',
    messages: [/denied watch never failed/],
    methods: (client) => ({
      watch: (prefix) => ({
        next: () =>
          client
            .watch(prefix)
            .next()
            .catch((error) => {
              throw error.code === 'watch-canceled' ? new MetastoreError(error.code) : error
            }),
      }),
    }),
  },
}

export interface MirrorBug {
  /** Each must match a violation. */
  readonly messages: readonly RegExp[]
  /** Replaces `Mirror.run`. */
  readonly run: (options: MirrorOptions) => Promise<boolean>
}

export const mirrorBugs: Record<string, MirrorBug> = {
  'a mirror garbles writes, and reports only good news': {
    messages: [/zero without/, /while cut off/, /did not converge/, /claimed to be complete/],
    async run(options) {
      const destination = replacing(options.destination, {
        txn({ compare, success }, callOptions) {
          const garbled = success.map((each) =>
            each.requestPut?.key.includes('log/')
              ? { ...each, requestPut: { ...each.requestPut, value: Buffer.from('garbled') } }
              : each,
          )
          return options.destination.txn({ compare, success: garbled }, callOptions)
        },
      })
      const onProgress = (progress) => progress.behind === 0 && options.onProgress(progress)
      await new Mirror({ ...options, destination, onProgress }).run()
      return true
    },
  },
}

export function planForMirrorBug(): MirrorPlan {
  return {
    ...planFor({ faults: [] }),
    setup: 'etcd',
    hasTopics: false,
    hasPrefix: false,
    cutOff: 'refuse',
  }
}

export function planForApplication({ application }: ApplicationBug): Plan {
  const hasAuth = application === 'credentials'
  return { ...planFor({ faults: [] }), hasTopics: false, hasAuth, application }
}

/** With seed 0, every holder keeps its lock until it loses it. */
export function planFor({ faults }: Pick<PlantedBug, 'faults'>): Plan {
  return {
    seed: 0,
    setup: 'direct',
    members: 1,
    hasAuth: false,
    hasTopics: true,
    addressing: 'addresses',
    maxStreams: undefined,
    idleWatches: 1,
    faults,
  }
}

/** Returns a view of `target` with other members. Unlike a subclass, it works with `#private` fields. */
export function replacing<T extends object>(target: T, members: object): T {
  return new Proxy(target, {
    get(_, name) {
      if (Object.hasOwn(members, name)) return members[name]
      return typeof target[name] === 'function' ? target[name].bind(target) : target[name]
    },
  })
}

function deliveringFirstEvent(client: Client, times: number): object {
  return { watch: (prefix, options) => withFirstItem(client.watch(prefix, options), times) }
}

async function* withFirstItem<T>(items: AsyncIterable<T>, times: number): AsyncGenerator<T> {
  let copies = times
  for await (const item of items) {
    yield* Array(copies).fill(item)
    copies = 1
  }
}
