import { anonymous } from '../../../src/base/caller.js'
import { prefixEnd } from '../../../src/base/encoding/bytes.js'
import type {
  SchemaCheck,
  SchemaChecker,
  SchemaRecheck,
} from '../../../src/domain/rules/schema-checker.js'
import { inlineChecker } from '../../../src/schema/inline-checker.js'
import { BcryptPasswords } from '../../../src/store/index.js'
import { thisRelease } from '../../../src/store/mvcc/index.js'
import { PermissionType, PrefixQuota, type PrefixSchema } from '../../../src/wire/index.js'
import { bytes } from '../../support/requests.js'
import { type ClusterOptions, idOf, type Store, StoreCluster } from '../store-cluster.js'

export function schemaOf(root: object): PrefixSchema {
  return {
    files: [{ name: 'schema.json', json: JSON.stringify(root) }],
    expands: false,
    exactFormats: false,
  }
}

export const setSchema = (store: Store, prefix: string, root: object) =>
  store.rules.change({ prefix: bytes(prefix), setSchema: schemaOf(root) })

export const setQuota = (store: Store, prefix: string, quota: Partial<PrefixQuota>) =>
  store.rules.change({ prefix: bytes(prefix), setQuota: PrefixQuota.create(quota) })

export const put = (store: Store, key: string, value: string, options = {}) =>
  store.put({ key: bytes(key), value: bytes(value) }, options)

/** The real validator, with a hook that runs before each check. */
export class HookedChecker implements SchemaChecker {
  #checker = inlineChecker()
  checks = 0
  /** The settings and edits that it was sent. */
  received = 0
  isClosed = false
  before: (() => unknown) | undefined

  async check(request: SchemaCheck): ReturnType<SchemaChecker['check']> {
    this.checks++
    this.received += request.settings.length
    await this.before?.()
    return this.#checker.check(request)
  }

  async recheck(request: SchemaRecheck): ReturnType<SchemaChecker['recheck']> {
    this.checks++
    this.received += request.edits.size
    await this.before?.()
    return this.#checker.recheck(request)
  }

  /** Loses the kept settings, as an idle worker does. */
  forget(): void {
    this.#checker = inlineChecker()
  }

  async close(): Promise<void> {
    this.isClosed = true
  }
}

/** Starts published members that validate with a {@link HookedChecker}. The last runs `version`. */
export async function startWithRules(
  count: number,
  options: ClusterOptions = {},
  version = thisRelease.version,
) {
  const required = new Set<string>()
  const checkers = Array.from({ length: count }, () => new HookedChecker())
  const cluster = await StoreCluster.start(
    (id) => ({
      schemaChecker: checkers[Number(id) - 1],
      passwords: new BcryptPasswords(4),
      release: Number(id) === count ? { ...thisRelease, version } : thisRelease,
      onRequiredVersion: (needed) => required.add(needed),
      ...options,
    }),
    count,
  )
  const leader = await cluster.leader()
  const published = cluster.all().map((store) => {
    const id = idOf(store)
    return store.publish({ id, name: `m${id}`, peerUrls: [], clientUrls: [] })
  })
  await cluster.wait(Promise.all(published))
  await cluster.settled()
  return {
    cluster,
    leader,
    /** The releases that the members' data has needed. */
    required,
    wait: <T>(promise: Promise<T>) => cluster.wait(promise),
    checkerOf: (store: Store) => checkers[Number(idOf(store)) - 1] as HookedChecker,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  }
}

/** Adds ann, who may read and write `readable`, and only write `writable`. Returns her options. */
export async function enableAuthFor(store: Store, readable: string, writable: string) {
  const { auth } = store
  for (const name of ['root', 'ann']) {
    const userAdd = { name, password: '', hashedPassword: '', options: { noPassword: true } }
    await auth.change({ userAdd })
    await auth.change({ roleAdd: { name } })
    await auth.change({ userGrantRole: { user: name, role: name } })
  }
  for (const [permType, prefix] of [
    [PermissionType.READWRITE, readable],
    [PermissionType.WRITE, writable],
  ] as const) {
    const perm = { permType, key: bytes(prefix), rangeEnd: bytes(prefixEnd(prefix) ?? '\0') }
    await auth.change({ roleGrantPermission: { name: 'ann', perm } })
  }
  await auth.change({ enable: {} })
  return { caller: { ...anonymous, user: 'ann' } }
}
