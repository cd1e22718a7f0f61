import { anonymous } from '../../../base/caller.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import {
  callsAs,
  dequeue,
  LocalQueues,
  proclaim,
  type QueueKey,
  readFirst,
  type StoreCalls,
  watchFirst,
} from '../../../client/concurrency/index.js'
import type { CallContext } from '../../../net/rpc/call-context.js'
import {
  type MethodDescriptor,
  type ResponseSink,
  type Route,
  stream,
} from '../../../net/rpc/method.js'
import type { CallerOptions, Store } from '../../../store/store.js'
import { ElectionService, LockService } from '../../../wire/generated/services.js'
import {
  type CampaignRequest,
  CampaignResponse,
  type LeaderKey,
  type LeaderRequest,
  LeaderResponse,
  LockResponse,
  ProclaimResponse,
  ResignResponse,
  UnlockResponse,
} from '../../../wire/index.js'
import { callOptions, PacedSink, storeRoute } from '../call-options.js'

/** v3lockpb.Lock and v3electionpb.Election: etcd's recipes, run by the server for clients that lack them. */
export function lockRoutes(store: Store): Route[] {
  const calls = callsAs(anonymous, store)
  const queues = new LocalQueues(calls)
  return [
    recipeRoute(LockService.lock, async ({ name, lease }, options) => {
      const { own, header } = await queues.acquire({ name, lease, value: undefined }, options)
      return LockResponse.create({ header, key: own.key })
    }),
    recipeRoute(LockService.unlock, async ({ key }, options) => {
      const { header } = await store.deleteRange({ key }, options)
      return UnlockResponse.create({ header })
    }),
    recipeRoute(ElectionService.campaign, (request, options) => campaign(queues, request, options)),
    recipeRoute(ElectionService.proclaim, async ({ leader, value }, options) =>
      ProclaimResponse.create({ header: await proclaim(calls, ownKey(leader), value, options) }),
    ),
    recipeRoute(ElectionService.leader, async ({ name }, options) => {
      const { header, first } = await readFirst(calls, name, options)
      if (first === undefined) throw new MetastoreError('nobody-elected')
      return LeaderResponse.create({ header, kv: first })
    }),
    recipeRoute(ElectionService.resign, async ({ leader }, options) =>
      ResignResponse.create({ header: await dequeue(calls, ownKey(leader), options) }),
    ),
    stream(ElectionService.observe, (requests, sink, context) =>
      observe(store, requests, sink, context).catch(throwAsUnknown),
    ),
  ]
}

async function campaign(
  queues: LocalQueues,
  request: CampaignRequest,
  options: CallerOptions,
): Promise<CampaignResponse> {
  try {
    const { own, enqueuedHeader: header } = await queues.acquire(request, options)
    const { name, key, lease, createRevision: rev } = own
    return CampaignResponse.create({ header, leader: { name, key, lease, rev } })
  } catch (error) {
    throw hasCode(error, 'session-expired') ? new MetastoreError('not-elected') : error
  }
}

/** Streams the current leader and every change until the client cancels. */
async function observe(
  store: Store,
  requests: AsyncIterable<LeaderRequest>,
  sink: ResponseSink<LeaderResponse>,
  context: CallContext,
): Promise<void> {
  const options = callOptions(context)
  const calls: StoreCalls = {
    ...callsAs(anonymous, store),
    // The client pays for the watch.
    watch: (listener) => store.watch(listener, options),
  }
  const paced = new PacedSink(sink, context.signal)
  for await (const { name } of requests) {
    for await (const { revision, keyValue } of watchFirst(calls, name, options)) {
      const header = { ...store.header(), revision }
      paced.send(LeaderResponse.create({ header, kv: keyValue }))
      await paced.ready()
    }
    throw context.signal.reason
  }
}

/** Converts the leader key that a client received from Campaign. */
function ownKey(leader: LeaderKey | undefined): Omit<QueueKey, 'name'> {
  if (leader === undefined)
    throw new MetastoreError('recipe-failed', '"leader" field must be provided')
  const { key, lease, rev: createRevision } = leader
  return { key, lease, createRevision }
}

function recipeRoute<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  handler: (request: Request, options: CallerOptions) => Promise<Response>,
): Route {
  return storeRoute(method, (request, options) => handler(request, options).catch(throwAsUnknown))
}

/** As in etcd, store errors other than `server-stopped` keep their message but become `Unknown`. */
function throwAsUnknown(thrown: unknown): never {
  const isOfStore = thrown instanceof MetastoreError && thrown.message.startsWith('etcdserver: ')
  if (!isOfStore || thrown.code === 'server-stopped') throw thrown
  throw new MetastoreError('recipe-failed', thrown.message, { cause: thrown })
}
