import { escapeControls, quote } from '../../../base/encoding/quoting.js'
import { isTemporaryError } from '../../../base/errors/error-kinds.js'
import {
  configurationError,
  hasCode,
  MetastoreError,
  messageOf,
} from '../../../base/errors/errors.js'
import { pause, systemClock, withDeadline } from '../../../base/time/clock.js'
import { listRules, type RemoteStore } from '../../../client/index.js'
import { AdminService, UsersService } from '../../../wire/generated/services.js'
import {
  ActivityOrder,
  type GetClientActivityRequest,
  type GetPrefixSizesRequest,
  SizeOrder,
} from '../../../wire/index.js'
import { drained, printLine, printProblem } from '../../output/printing.js'
import { type QuotaSummary, quotasOf } from '../../output/quota-printing.js'
import {
  jsonOfTop,
  linesOfTop,
  missingWarnings,
  screenOfTop,
  type Top,
} from '../../output/top-printing.js'
import { countOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ignoring } from '../admin/ignoring.js'
import { stopSignal, withStore } from '../shared/client-flags.js'

const refreshMs = 2000
/** Sizes take a scan of the key index, so they are refreshed less often. */
const sizesRefreshMs = 10_000
/** The most lone folders, such as `/` and `/registry/`, to descend through. */
const maxDescents = 4
/** The rest of `top` works without a quorum, so it does not wait long for one. */
const quorumWaitMs = 2000
const defaultTimeoutMs = 30_000

/** The order of the prefixes and of the clients for each value of `--sort`. */
const orders = new Map<string, readonly [sizes: number, activity: number]>([
  ['keys', [SizeOrder.KEYS, ActivityOrder.TIME]],
  ['bytes', [SizeOrder.BYTES, ActivityOrder.BYTES]],
  ['history', [SizeOrder.HISTORY_BYTES, ActivityOrder.TIME]],
  ['requests', [SizeOrder.TOTAL_BYTES, ActivityOrder.REQUESTS]],
  ['time', [SizeOrder.TOTAL_BYTES, ActivityOrder.TIME]],
  ['watches', [SizeOrder.TOTAL_BYTES, ActivityOrder.WATCHES]],
  ['writes', [SizeOrder.TOTAL_BYTES, ActivityOrder.WRITES]],
  ['written', [SizeOrder.TOTAL_BYTES, ActivityOrder.WRITTEN_BYTES]],
])

interface Query {
  readonly sizes: GetPrefixSizesRequest
  /** Undefined for an owner: clients' addresses and other folders are only for root. */
  readonly activity: GetClientActivityRequest | undefined
  /** Leases belong to no prefix, so they are left out if the command names one. */
  readonly withLeases: boolean
  readonly otherOwned?: readonly string[]
}

/** Runs `metastore top`. */
export function runTop(command: Subcommand<'top'>, process: CommandProcess): Promise<void> {
  const asRoot = queryOf(command)
  const isJson = command.flags.json
  const show = async (store: RemoteStore, query: Query) => {
    if (!isJson && process.stdout.isTTY && process.env.TERM !== 'dumb') {
      return refresh(store, query, process)
    }
    const top = await readTop(store, query)
    const lines = isJson ? [JSON.stringify(jsonOfTop(top))] : linesOfTop(top)
    for (const line of lines) printLine(process.stdout, line)
    for (const warning of missingWarnings(top)) printProblem(process.stderr, warning)
    await drained(process.stdout)
  }
  const run = async (store: RemoteStore) => {
    try {
      await show(store, asRoot)
    } catch (error) {
      const asOwner = hasCode(error, 'permission-denied') && (await ownerQueryOf(store, asRoot))
      if (!asOwner) throw error
      await show(store, asOwner)
    }
  }
  return withStore(command, process, run, defaultTimeoutMs)
}

/** Narrows a query to what an owner may see. Returns undefined if it has no prefix and the user owns none. */
async function ownerQueryOf(store: RemoteStore, query: Query): Promise<Query | undefined> {
  if (query.sizes.prefix.length > 0) return { ...query, activity: undefined }
  const options = { repeatable: true, isRead: true }
  const [{ user }, listed] = await Promise.all([
    store.call(AdminService.whoAmI, {}, options),
    store.call(UsersService.list, {}, options).catch(ignoring('unimplemented')),
  ])
  const owned = listed?.users.find(({ name }) => name === user)?.ownedPrefixes ?? []
  const [first, ...otherOwned] = owned.filter(
    (prefix) => !owned.some((outer) => outer !== prefix && prefix.startsWith(outer)),
  )
  if (first === undefined) return undefined
  const sizes = { ...query.sizes, prefix: Buffer.from(first) }
  return { ...query, sizes, activity: undefined, otherOwned }
}

function queryOf(command: Subcommand<'top'>): Query {
  const sort = command.flags.sort ?? 'time'
  const order = orders.get(sort)
  if (order === undefined) {
    const names = [...orders.keys()].join(', ')
    throw configurationError(`--sort: must be one of ${names}, not ${quote(sort)}`)
  }
  const common = {
    prefix: Buffer.from(command.operands[0] ?? ''),
    limit: countOf(command, 'limit'),
  }
  return {
    sizes: { ...common, order: order[0] },
    activity: { ...common, order: order[1] },
    withLeases: common.prefix.length === 0,
  }
}

/** Redraws until interrupted. The last screen stays, so that a prefix can be copied from it. */
async function refresh(store: RemoteStore, query: Query, process: CommandProcess): Promise<void> {
  const { stdout } = process
  const signal = stopSignal(process)
  let top: Top | undefined
  let sizedMs = 0
  while (!signal.aborted) {
    let problem: string | undefined
    try {
      const known = systemClock.nowMs() - sizedMs < sizesRefreshMs ? top : undefined
      const isFirst = top === undefined
      top = await readTop(store, query, signal, known)
      if (known === undefined) sizedMs = systemClock.nowMs()
      // Scrolls what the terminal shows into its scrollback instead of overwriting it.
      if (isFirst) stdout.write('\n'.repeat(stdout.rows || 0))
    } catch (error) {
      if (signal.aborted) return
      if (top === undefined || !isTemporaryError(error)) throw error
      problem = escapeControls(`Not up to date: ${messageOf(error)}`)
    }
    const lines = screenOfTop(top, (stdout.rows || 24) - 1, problem)
    // Line wrapping is off while drawing, so that the terminal cuts long lines.
    stdout.write(`\x1b[?7l\x1b[H${lines.map((line) => `\x1b[K${line}\n`).join('')}\x1b[J\x1b[?7h`)
    await pause(systemClock, refreshMs, signal)
  }
}

async function readTop(
  store: RemoteStore,
  query: Query,
  signal?: AbortSignal,
  known?: Pick<Top, 'sizes' | 'quotas'>,
): Promise<Top> {
  const options = { signal, repeatable: true, isRead: true, needsLeader: false }
  const readSizes = async () => {
    let sizes = await store.call(AdminService.getPrefixSizes, query.sizes, options)
    for (let descents = 0; descents < maxDescents && sizes.childCount === 1; descents++) {
      const [only] = sizes.children
      if (only === undefined || only.isKey) break
      const below = await store.call(
        AdminService.getPrefixSizes,
        { ...query.sizes, prefix: only.prefix },
        options,
      )
      // A lone folder of plain keys says more than a list of its keys.
      if (below.children.every(({ isKey }) => isKey)) break
      sizes = below
    }
    return sizes
  }
  // Releases before 0.12.0 cannot list leases.
  const readLeases = async () => {
    const { limit } = query.sizes
    if (!query.withLeases) return undefined
    return store
      .call(AdminService.getLeaseUsage, { limit }, options)
      .catch(ignoring('unimplemented'))
  }
  try {
    const [sizes, quotas, activity, leases] = await Promise.all([
      known?.sizes ?? readSizes(),
      known ? known.quotas : readQuotas(store, query.sizes.prefix, signal),
      query.activity && store.call(AdminService.getClientActivity, query.activity, options),
      readLeases(),
    ])
    return {
      prefix: query.sizes.prefix,
      sizes,
      quotas,
      activity,
      leases,
      otherOwned: query.otherOwned,
    }
  } catch (error) {
    if (!hasCode(error, 'unimplemented')) throw error
    const message = 'the server does not support top: it requires metastore, not etcd'
    throw new MetastoreError(error.code, message, { cause: error })
  }
}

/** Returns the quotas that contain `prefix` or lie under it, fullest first, or undefined without a quorum. */
async function readQuotas(
  store: RemoteStore,
  prefix: Buffer,
  signal: AbortSignal | undefined,
): Promise<QuotaSummary[] | undefined> {
  const overlaps = ({ prefix: other }: QuotaSummary) =>
    other.subarray(0, prefix.length).equals(prefix.subarray(0, other.length))
  const share = ({ quota, usedBytes }: QuotaSummary) => quota.bytes && usedBytes / quota.bytes
  const timeoutError = () => new MetastoreError('no-leader')
  const deadline = { clock: systemClock, timeoutMs: quorumWaitMs, signal, timeoutError }
  try {
    // Measuring the usage can take longer than the deadline.
    const rules = await withDeadline(deadline, (signal) => listRules(store, {}, { signal }))
    if (!quotasOf(rules).some(overlaps)) return []
    const quotas = quotasOf(await listRules(store, { withUsage: true }, { signal }))
    return quotas.filter(overlaps).toSorted((one, other) => share(other) - share(one))
  } catch (error) {
    if (!isTemporaryError(error)) throw error
    return undefined
  }
}
