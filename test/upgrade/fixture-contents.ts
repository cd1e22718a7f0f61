// Reads everything a member stores, through gRPC, as JSON values. The same code reads from the
// release that wrote a fixture and from the current build, so recorded fields must keep their form.
import { createHash } from 'node:crypto'
import {
  AuthService,
  ClusterService,
  HistoryService,
  KvService,
  LeaseService,
  MaintenanceService,
  TopicsService,
  WatchService,
} from '../../src/wire/generated/services.js'
import {
  type KeyValue,
  type RevisionInfo,
  WatchCreateRequest,
  WatchRequest,
} from '../../src/wire/index.js'
import { waitFor } from '../support/wait-for.js'
import type { FixtureClient } from './fixture-client.js'

/** The optional services that a release implements. */
export interface Features {
  readonly alarms: boolean
  readonly auth: boolean
  readonly membership: boolean
  readonly topics: boolean
  /** Absent in the fixtures of releases before 0.3.0. */
  readonly revisionInfo?: boolean
}

export type Contents = Awaited<ReturnType<typeof readContents>>

export const producerId = 77n
/** The number of appends that the producer has made to each partition. */
export const producerAppends = 3

const allKeys = { key: Buffer.of(0), rangeEnd: Buffer.of(0) }

/** Reads the history up to `revision`, and the current state of everything else. */
export async function readContents(client: FixtureClient, features: Features, revision: number) {
  if (features.auth) await client.logIn('root')
  return {
    history: await readHistory(client, revision),
    keys: await readKeys(client, features),
    leases: await readLeases(client),
    cluster: await readCluster(client),
    alarms: features.alarms ? await readAlarms(client) : null,
    topics: features.topics ? await readTopics(client) : null,
    auth: features.auth ? await readAuth(client) : null,
    revisionInfo: features.revisionInfo ? await readRevisionInfo(client, revision) : undefined,
  }
}

export async function readHistory(client: FixtureClient, revision: number) {
  const { hash, compactRevision } = await client.send(MaintenanceService.hashKv, { revision })
  const ranges: Record<number, { count: number; kvs: string[] }> = {}
  for (let at = compactRevision; at <= revision; at++) {
    const { count, kvs } = await client.send(KvService.range, { ...allKeys, revision: at })
    ranges[at] = { count, kvs: kvs.map(formatKeyValue) }
  }
  const compacted = { ...allKeys, revision: compactRevision - 1 }
  return {
    hash,
    compactRevision,
    beforeCompaction: await client.statusOf(KvService.range, compacted),
    events: await readEvents(client, compactRevision, revision),
    ranges,
  }
}

async function readEvents(client: FixtureClient, startRevision: number, lastRevision: number) {
  const stream = client.open(WatchService.watch, client.metadata)
  const createRequest = WatchCreateRequest.create({ ...allKeys, startRevision, prevKv: true })
  stream.send(WatchRequest.create({ createRequest }))
  const events = () => stream.received.flatMap((response) => response.events)
  const complete = await stream.until(() => events().some((e) => e.kv.modRevision >= lastRevision))
  stream.cancel()
  if (!complete) throw new Error(`the watch did not reach revision ${lastRevision}`)
  return events()
    .filter(({ kv }) => kv.modRevision <= lastRevision)
    .map(({ type, kv, prevKv }) => {
      const previous = prevKv === undefined ? '' : `, was ${formatKeyValue(prevKv)}`
      return `${type === 0 ? 'PUT' : 'DELETE'} ${formatKeyValue(kv)}${previous}`
    })
}

/** The info of the uncompacted revisions up to `revision`, and of the keys that are older. */
export async function readRevisionInfo(client: FixtureClient, revision: number) {
  const revisions: string[] = []
  for (let before = revision + 1; before !== 0;) {
    const page = await client.send(HistoryService.list, { ...allKeys, before, keysOnly: true })
    revisions.push(...page.infos.map(formatInfo))
    before = page.nextBefore
  }
  const { infos } = await client.send(HistoryService.info, { keys: [Buffer.from('checkpointed')] })
  return { revisions, compacted: infos.map(formatInfo) }
}

function formatInfo({ revision, timeMs, kind, author, address, reason }: RevisionInfo): string {
  return `${revision} time=${timeMs} kind=${kind} author=${author} address=${address} reason=${reason}`
}

/** A broker rewrites its own keys at each start, so only the history covers those. */
async function readKeys(client: FixtureClient, features: Features) {
  const { kvs } = await client.send(KvService.range, allKeys)
  return kvs
    .filter(({ key }) => !(features.topics && key.toString().startsWith('__metastore/')))
    .map(formatKeyValue)
}

async function readLeases(client: FixtureClient) {
  const leases = []
  for (const { id } of (await client.send(LeaseService.leaseLeases)).leases) {
    const lease = await client.send(LeaseService.leaseTimeToLive, { id, keys: true })
    // Shorter leases are broker heartbeats, which are replaced at each start.
    if (lease.grantedTtl < 60) continue
    leases.push({
      id: String(id),
      grantedTtl: lease.grantedTtl,
      // A restart restores the full TTL, unless the lease has a checkpoint (one every 300 s).
      checkpointed: lease.grantedTtl - lease.ttl > 250,
      keys: lease.keys.map(formatBytes).sort(),
    })
  }
  return leases.sort((a, b) => a.id.localeCompare(b.id))
}

async function readCluster(client: FixtureClient) {
  const { header, members } = await client.send(ClusterService.memberList)
  return {
    clusterId: String(header.clusterId),
    memberId: String(header.memberId),
    members: members.map((m) => `${m.id} ${m.name} ${m.peerUrls.join()} learner=${m.isLearner}`),
  }
}

async function readAlarms(client: FixtureClient) {
  const { alarms } = await client.send(MaintenanceService.alarm)
  const { dbSizeQuota } = await client.send(MaintenanceService.status)
  return { quota: dbSizeQuota, active: alarms.map((a) => `${a.memberId} type=${a.alarm}`) }
}

async function readTopics(client: FixtureClient) {
  const topics = []
  const listed = await client.send(TopicsService.listTopics, { linearizable: true })
  for (const { name } of listed.topics) {
    const { topic } = await client.send(TopicsService.describeTopic, { name })
    const partitions = []
    for (const { partition, replicas } of topic.partitions) {
      const brokers = replicas.map(({ brokerId }) => String(brokerId))
      partitions.push({ brokers, log: await readPartition(client, name, partition) })
    }
    const config = topic.config.map((entry) => `${entry.name}=${entry.value}`)
    topics.push({ name, id: String(topic.topicId), config, partitions })
  }
  const { brokers } = await client.send(TopicsService.listBrokers)
  return { brokers: brokers.map(({ brokerId, name }) => `${brokerId} ${name}`), topics }
}

async function readPartition(client: FixtureClient, topic: string, partition: number) {
  const place = { topic, partition }
  await waitFor(`a leader of ${topic}/${partition}`, async () => {
    return (await client.statusOf(TopicsService.read, { ...place, maxRecords: 1 })) === 'OK'
  })
  // A duplicate returns the offset of the original append and adds no record.
  const duplicateOffsets = []
  for (let sequence = 0; sequence < producerAppends; sequence++) {
    const duplicate = { ...place, producerId, sequence, records: [Buffer.from('duplicate')] }
    duplicateOffsets.push((await client.send(TopicsService.append, duplicate)).baseOffset)
  }
  const records: string[] = []
  for (;;) {
    const page = await client.send(TopicsService.read, { ...place, offset: records.length })
    records.push(...page.records.map(formatBytes))
    if (page.nextOffset >= page.endOffset) return { duplicateOffsets, records }
  }
}

async function readAuth(client: FixtureClient) {
  const { enabled, authRevision } = await client.send(AuthService.authStatus)
  const users: Record<string, readonly string[]> = {}
  for (const name of (await client.send(AuthService.userList)).users) {
    users[name] = (await client.send(AuthService.userGet, { name })).roles
  }
  const roles: Record<string, string[]> = {}
  for (const role of (await client.send(AuthService.roleList)).roles) {
    const { perm } = await client.send(AuthService.roleGet, { role })
    roles[role] = perm.map((p) => `${p.permType} ${formatBytes(p.key)}..${formatBytes(p.rangeEnd)}`)
  }
  const read = (key: string) => client.statusOf(KvService.range, { key: Buffer.from(key) })
  client.metadata.remove('token')
  const anonymous = await read('a')
  await client.logIn('alice')
  const access = { anonymous, granted: await read('a'), notGranted: await read('large') }
  await client.logIn('root')
  return { enabled, revision: String(authRevision), users, roles, access }
}

function formatKeyValue(kv: KeyValue): string {
  const revisions = `create=${kv.createRevision} mod=${kv.modRevision} version=${kv.version}`
  return `${formatBytes(kv.key)}=${formatBytes(kv.value)} ${revisions} lease=${kv.lease}`
}

function formatBytes(bytes: Buffer): string {
  if (bytes.length > 64) {
    return `<${bytes.length} bytes ${createHash('sha256').update(bytes).digest('hex').slice(0, 16)}>`
  }
  const text = bytes.toString('latin1')
  return /^[ -~]*$/.test(text) ? text : `0x${bytes.toString('hex')}`
}
