import { Metadata } from '@grpc/grpc-js'
import { vi } from 'vitest'
import {
  closeQuietly,
  type FileHandle,
  type FileSystem,
  systemFileSystem,
} from '../../../src/base/disk/file-system.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { PendingRequests } from '../../../src/consensus/driver/pending-requests.js'
import { ReplaceableLevelEngine } from '../../../src/store/engine/index.js'
import {
  HealthService,
  KvService,
  LeaseService,
  LockService,
  MaintenanceService,
  WatchService,
} from '../../../src/wire/generated/services.js'
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  DowngradeAction,
  HashKVRequest,
  HealthCheckRequest,
  LeaseKeepAliveRequest,
  LeaseTimeToLiveRequest,
  LockRequest,
  MoveLeaderRequest,
  RangeRequest,
  WatchRequest,
} from '../../../src/wire/index.js'
import type { HostKind } from '../../support/hosts.js'
import { databaseWith } from '../../support/level-engine.js'
import type { Failure } from '../../support/raw-client.js'
import { bytes, rangeOp } from '../../support/requests.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { TestTransport } from '../../support/test-node.js'
import { waitFor } from '../../support/wait-for.js'
import {
  adding,
  all,
  call,
  compacting,
  deleting,
  downgrading,
  granting,
  key,
  promoting,
  put,
  putting,
  range,
  stream,
  txn,
} from './failing-calls.js'
import { type ServeStoreOptions, serveStore } from './served-store.js'

/** Scenarios in which a member cannot serve requests, keyed by the expected error message. */
export const failingMembers: Record<string, (host: HostKind) => Promise<Failure[]>> = {
  'no leader': async (host) => {
    const metadata = new Metadata()
    metadata.set('hasleader', 'true')
    const node = { initialVoters: [7n, 8n], requestTimeoutMs: 200 }
    await using member = await serveStore({ host, node })
    const watch = WatchRequest.create()
    const alive = LeaseKeepAliveRequest.create({ id: 1n })
    return await all(member, [
      call(KvService.range, RangeRequest.create({ key, serializable: true }), metadata),
      call(KvService.put, put, metadata),
      call(WatchService.watch, watch, metadata),
      call(LockService.lock, LockRequest.create(), metadata),
      call(LeaseService.leaseKeepAlive, alive, metadata),
      call(LeaseService.leaseKeepAlive, alive),
      call(LeaseService.leaseTimeToLive, LeaseTimeToLiveRequest.create({ id: 1n })),
      putting({}),
    ])
  },
  'not leader': async (host) => {
    await using member = await serveStore({ host, node: { initialVoters: [7n, 8n] } })
    return await all(member, [movingTo(8n), movingTo(9n)])
  },
  'bad leader transferee': async (host) => {
    await using member = await serveStore({ host })
    return await all(member, [movingTo(9n), movingTo(0n)])
  },
  'rpc not supported for learner': async (host) => {
    await using member = await serveStore({ host })
    const learning = { ...member.store.getRaftStatus(), state: 'learner' as const }
    member.store.getRaftStatus = () => learning
    return await all(member, [
      range({}),
      stream({ serializable: true }),
      putting({}),
      granting({ ttl: 60 }),
      call(LeaseService.leaseKeepAlive, LeaseKeepAliveRequest.create({ id: 1n })),
      call(WatchService.watch, WatchRequest.create()),
      call(LockService.lock, LockRequest.create()),
      call(MaintenanceService.hashKv, HashKVRequest.create()),
      call(MaintenanceService.alarm, AlarmRequest.create()),
      downgrading({ action: DowngradeAction.CANCEL }),
      call(HealthService.check, HealthCheckRequest.create()),
    ])
  },
  'Peer URLs already exists': async (host) => {
    await using member = await serveStore({ host })
    await member.store.cluster.addMember(learner)
    return await all(member, [adding(learner), adding({ peerUrls: learner.peerUrls })])
  },
  'too many learner members in cluster': async (host) => {
    await using member = await serveStore({ host })
    await member.store.cluster.addMember(learner)
    return await all(member, [adding({ peerUrls: ['http://other:2380'], isLearner: true })])
  },
  'can only promote a learner member which is in sync with leader': async (host) => {
    await using member = await serveStore({ host })
    const added = await member.store.cluster.addMember(learner)
    return await all(member, [promoting(added.member?.id ?? 0n)])
  },
  'request timed out': async (host) => {
    const node = { initialVoters: [7n, 8n], requestTimeoutMs: 200 }
    await using member = await serveStore({ host, node })
    return await all(member, [range({}), stream({}), txn({ success: [rangeOp('a')] })])
  },
  'server stopped': async (host) => {
    await using member = await serveStore({ host })
    await member.store.close()
    return await all(member, [range({}), putting({}), compacting(1), granting({ ttl: 60 })])
  },
  'request timed out, possibly due to previous leader failure': (host) =>
    whileTheDiskHangs({ host }),
  'mvcc: database space exceeded': async (host) => {
    const createDatabase = databaseWith(async (proceed) => {
      if (full)
        throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' })
      await proceed()
    })
    let full = false
    await using folder = await temporaryFolder('errors')
    const engine = await ReplaceableLevelEngine.open({ folder: folder.path, createDatabase })
    await using member = await serveStore({ host, engine })
    full = true
    await member.client.unary(KvService.put, put)
    await waitFor('the engine to notice', () => engine.failure !== undefined)
    return await all(member, [putting({}), granting({ ttl: 60 })])
  },
  'corrupt cluster': async (host) => {
    await using member = await serveStore({ host })
    await member.store.alarm({ action: AlarmAction.ACTIVATE, alarm: AlarmType.CORRUPT })
    return await all(member, [putting({}), deleting({ key }), granting({ ttl: 60 })])
  },
  'cluster version not found during downgrade': async (host) => {
    await using member = await serveStore({ host })
    return await all(member, [downgrading({ action: DowngradeAction.VALIDATE, version: '3.6' })])
  },
  'invalid downgrade target version': async (host) => {
    await using member = await serveStore({ host })
    await member.store.publish(self)
    return await all(member, [
      downgrading({ action: DowngradeAction.VALIDATE, version: '3.5' }),
      downgrading({ action: DowngradeAction.ENABLE, version: '3.7' }),
    ])
  },
  'cluster has a downgrade job in progress': async (host) => {
    await using member = await serveStore({ host })
    await member.store.publish(self)
    const enable = { action: DowngradeAction.ENABLE, version: '3.6' }
    await member.store.downgrade(enable)
    return await all(member, [
      downgrading(enable),
      downgrading({ ...enable, action: DowngradeAction.VALIDATE }),
    ])
  },
  'too many requests': async (host) => {
    await using member = await serveStore({ host })
    // Stands in for 100,000 waiting writes.
    const full = vi.spyOn(PendingRequests.prototype, 'admissionError')
    full.mockReturnValue(new MetastoreError('too-many-requests'))
    try {
      return await all(member, [
        putting({}),
        deleting({ key }),
        compacting(1),
        granting({ ttl: 60 }),
      ])
    } finally {
      full.mockRestore()
    }
  },
}

const learner = { peerUrls: ['http://new:2380'], isLearner: true }
const self = { id: 7n, name: 'one', peerUrls: [], clientUrls: [] }

const movingTo = (targetId: bigint) =>
  call(MaintenanceService.moveLeader, MoveLeaderRequest.create({ targetId }))

/** The leader changes while a write is waiting for the disk. */
async function whileTheDiskHangs(options: ServeStoreOptions): Promise<Failure[]> {
  await using folder = await temporaryFolder('errors')
  let letGo = () => {}
  let hung: Promise<void> | undefined
  let waits = 0
  const fileSystem = withSyncs(systemFileSystem, async () => {
    if (hung !== undefined) waits++
    await hung
  })
  const storage = { fileSystem, directory: folder.path }
  const transport = new TestTransport()
  await using member = await serveStore({
    ...options,
    node: { storage, transport, requestTimeoutMs: 500 },
  })
  try {
    await member.client.call(KvService.put, put)
    hung = new Promise((resolve) => {
      letGo = resolve
    })
    const pending = all(member, [putting({ value: bytes('later') })])
    await waitFor('the write to be in the log', () => waits > 0)
    const { term } = member.store.getRaftStatus()
    const from = { from: 8n, to: 7n, term: term + 1 }
    transport.deliver({ type: 'heartbeat-request', ...from, commit: 0, readRound: 0 })
    return await pending
  } finally {
    hung = undefined
    letGo()
  }
}

/** Wraps a file system so that every sync awaits `wait`. */
function withSyncs(files: FileSystem, wait: () => Promise<void>): FileSystem {
  const open = async (...[path, mode]: Parameters<FileSystem['open']>): Promise<FileHandle> => {
    const file = await files.open(path, mode)
    return {
      write: (data, position) => file.write(data, position),
      writeSynced: (data, position) => wait().then(() => file.writeSynced(data, position)),
      read: (length, position) => file.read(length, position),
      size: () => file.size(),
      truncate: (length) => file.truncate(length),
      sync: () => wait().then(() => file.sync()),
      close: () => file.close(),
      [Symbol.asyncDispose]: closeQuietly,
    }
  }
  return {
    list: (directory) => files.list(directory),
    exists: (path) => files.exists(path),
    makeDirectory: (directory) => files.makeDirectory(directory),
    rename: (from, to) => files.rename(from, to),
    remove: (path) => files.remove(path),
    syncDirectory: (directory) => files.syncDirectory(directory),
    space: (directory) => files.space(directory),
    open,
  }
}
