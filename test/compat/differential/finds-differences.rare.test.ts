import { describe, expect, test } from 'vitest'
import type { MethodDescriptor } from '../../../src/net/rpc/method.js'
import {
  KvService,
  LeaseService,
  MaintenanceService,
  WatchService,
} from '../../../src/wire/generated/services.js'
import { Event, KeyValue, type ResponseHeader } from '../../../src/wire/index.js'
import { startEtcd } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { type Alteration, AlteringClient } from './altering-client.js'
import { ComparedServer } from './compared-server.js'
import { DifferenceError } from './difference-error.js'
import { Lockstep } from './lockstep.js'
import { Restartable, type RestartableOptions } from './restartable.js'

const { range, put, deleteRange, txn } = KvService
const { leaseTimeToLive } = LeaseService
const { watch } = WatchService
const { hashKv } = MaintenanceService
const none = alter(range, (response) => response)

/** Subtle changes that the comparison must detect. */
const alterations: readonly [name: string, alteration: Alteration<unknown>][] = [
  ['a key-value is missing', alter(range, (r) => ({ ...r, kvs: r.kvs.slice(1) }))],
  ['the count is one too high', alter(range, (r) => ({ ...r, count: r.count + 1 }))],
  ['more is always false', alter(range, (r) => ({ ...r, more: false }))],
  ['a modification revision is off by one', alter(range, (r) => ({ ...r, kvs: r.kvs.map(later) }))],
  ['the error message differs', { ...none, failure: 'etcdserver: key is missing' }],
  ['the header lags behind', alter(put, (r) => ({ ...r, header: earlier(r.header) }))],
  ['the previous key-value is missing', alter(put, (r) => ({ ...r, prevKv: undefined }))],
  [
    'the deleted count is one too high',
    alter(deleteRange, (r) => ({ ...r, deleted: r.deleted + 1 })),
  ],
  ['the other branch was taken', alter(txn, (r) => ({ ...r, succeeded: !r.succeeded }))],
  ['a lease lives two seconds longer', alter(leaseTimeToLive, (r) => ({ ...r, ttl: r.ttl + 2 }))],
  ['a hash has a flipped bit', alter(hashKv, (r) => ({ ...r, hash: (r.hash ^ 4) >>> 0 }))],
  ['a watch loses an event', alter(watch, (r) => ofOneWatch(r, r.events.slice(1)))],
  ['a watch repeats an event', alter(watch, (r) => ofOneWatch(r, [...r.events, ...r.events]))],
  [
    'events lack the previous key-value',
    alter(watch, (r) => ({ ...r, events: r.events.map(bare) })),
  ],
  ['a watch is created too late', alter(watch, (r) => (r.created ? lateHeader(r) : r))],
]

describe('the comparison with a real etcd', () => {
  test('finds no difference between identical servers', { timeout: 60_000 }, async () => {
    await expect(run(none)).resolves.toBeUndefined()
  })

  test('detects writes lost in a restart', { timeout: 60_000 }, async () => {
    let launches = 0
    const forgetful = (folder: string) => ({
      launch: () => startEtcd({ dataDirectory: `${folder}/${launches++}` }),
    })
    const found = against(forgetful, async (lockstep) => {
      await lockstep.run(20)
      await lockstep.perform({ kind: 'restart', hard: true })
    })
    await expect(found).rejects.toThrow('response.hash: ')
  })

  test.each(alterations)('detects that %s', { timeout: 60_000 }, async (_, alteration) => {
    const found = await run(alteration).catch((error: unknown) => error)
    expect(found).toBeInstanceOf(DifferenceError)
    expect(String(found)).toMatch(
      /METASTORE_DIFFERENTIAL_SEED=\d+ METASTORE_DIFFERENTIAL_OPERATIONS=\d+/,
    )
  })
})

/** Compares one etcd with another whose responses are altered. */
function run(alteration: Alteration<unknown>): Promise<void> {
  const altered = (folder: string) => ({
    launch: () => startEtcd({ dataDirectory: `${folder}/altered` }),
    connect: (endpoint: string) => new AlteringClient(endpoint, alteration),
  })
  return against(altered, (lockstep) => lockstep.run(400))
}

/** Compares one etcd, in lockstep, with another that is launched differently. */
async function against(
  other: (folder: string) => RestartableOptions,
  work: (lockstep: Lockstep) => Promise<void>,
): Promise<void> {
  await using folder = await temporaryFolder('alterations')
  const launch = () => startEtcd({ dataDirectory: `${folder.path}/unaltered` })
  await using unaltered = await Restartable.start({ launch })
  await using altered = await Restartable.start(other(folder.path))
  const oracle = new ComparedServer('etcd', unaltered)
  const subject = new ComparedServer('altered', altered)
  try {
    await work(new Lockstep({ seed: 1, oracle, subjects: [subject], sameVersion: true }))
  } finally {
    oracle.close()
    subject.close()
  }
}

function alter<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  change: (response: Response) => Response,
): Alteration<unknown> {
  return { method, change } as unknown as Alteration<unknown>
}

function earlier(header: ResponseHeader | undefined): ResponseHeader | undefined {
  return header && { ...header, revision: header.revision - 1 }
}

function lateHeader<Response extends { header: ResponseHeader | undefined }>(
  response: Response,
): Response {
  const { header } = response
  return { ...response, header: header && { ...header, revision: header.revision + 1 } }
}

function later(pair: KeyValue): KeyValue {
  const { key, value, createRevision, version, lease } = pair
  return KeyValue.of({
    key,
    value,
    createRevision,
    version,
    lease,
    modRevision: pair.modRevision + 1,
  })
}

/** Alters only watch 1, leaving the all-keys watch (ID 0) unchanged. */
function ofOneWatch<Response extends { watchId: bigint; events: readonly Event[] }>(
  response: Response,
  events: readonly Event[],
): Response {
  return response.watchId === 1n && response.events.length > 0 ? { ...response, events } : response
}

function bare({ type, kv }: Event): Event {
  return new Event(type, kv)
}
