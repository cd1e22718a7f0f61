import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePorts } from '../../../../src/embed/testing/free-ports.js'
import { type TemporaryFolder, temporaryFolder } from '../../../support/temporary-folder.js'
import { waitFor } from '../../../support/wait-for.js'
import { type HttpMember, serveHttp } from '../http-member.js'

/** Metric names, types and labels of a single-member etcd 3.7.1 with `--metrics extensive`. */
const etcdMetrics: readonly string[] = JSON.parse(
  readFileSync(join(import.meta.dirname, 'etcd-metrics.json'), 'utf8'),
)

/** Metrics that etcd adds in a multi-member cluster. */
const amongMembers = [
  'etcd_network_peer_round_trip_time_seconds histogram {To,le}',
  'etcd_network_peer_sent_failures_total counter {To}',
  'etcd_network_peer_sent_bytes_total counter {To}',
  'etcd_network_peer_received_bytes_total counter {From}',
]

/**
 * Series used by etcd's published alerts and dashboard (contrib/mixin in its repository, Apache
 * 2.0).
 */
const publishedSeries = [
  'etcd_disk_backend_commit_duration_seconds_bucket',
  'etcd_disk_wal_fsync_duration_seconds_bucket',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_network_client_grpc_received_bytes_total',
  'etcd_network_client_grpc_sent_bytes_total',
  'etcd_network_peer_received_bytes_total',
  'etcd_network_peer_round_trip_time_seconds_bucket',
  'etcd_network_peer_sent_bytes_total',
  'etcd_network_peer_sent_failures_total',
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_proposals_pending',
  'etcd_server_quota_backend_bytes',
  'grpc_server_handled_total',
  'grpc_server_handling_seconds_bucket',
  'grpc_server_started_total',
  'process_resident_memory_bytes',
]

let folder: TemporaryFolder
let alone: HttpMember
/** One of two members; the other one never starts. */
let ofTwo: HttpMember

beforeAll(async () => {
  folder = await temporaryFolder('metrics')
  alone = await serveHttp(
    '--data-dir',
    join(folder.path, 'data'),
    '--engine',
    'level',
    '--backup-directory',
    join(folder.path, 'backups'),
  )
  const [own, other] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  ofTwo = await serveHttp(
    '--initial-cluster',
    `default=${own},other=${other}`,
    '--metrics',
    'extensive',
    '--initial-advertise-peer-urls',
    `${own}`,
    '--listen-peer-urls',
    `${own}`,
    '--wait-cluster-ready-timeout',
    '1ms',
  )
})

afterAll(async () => {
  await alone[Symbol.asyncDispose]()
  await ofTwo[Symbol.asyncDispose]()
  await folder.remove()
})

/** Returns series values keyed by name and labels. */
async function scrape(server: HttpMember): Promise<Map<string, number>> {
  const { text } = await server.get('/metrics')
  const samples = text.matchAll(/^(\w+(?:\{.*\})?) (\S+)$/gm)
  return new Map(
    [...samples].map(([, name = '', value = '']) => [
      name,
      Number(value.replace('+Inf', 'Infinity')),
    ]),
  )
}

test("metrics with etcd names have etcd's types and labels", async () => {
  await alone.post('/v3/kv/put', { key: 'YQ==' })
  const pages = await Promise.all([ofTwo, alone].map((member) => member.get('/metrics')))
  const text = pages.map((page) => page.text).join('\n')
  const described = [...text.matchAll(/^# TYPE ((?:etcd|grpc)_\w+) (\w+)\n(\w+(?:\{.*\})?)/gm)].map(
    ([, name, type, sample = '']) => {
      const labels = [...sample.matchAll(/(\w+)="/g)].map(([, label]) => label).sort()
      return labels.length === 0 ? `${name} ${type}` : `${name} ${type} {${labels.join(',')}}`
    },
  )
  // The cluster version is unknown until a leader has been elected.
  const known = [...etcdMetrics, ...amongMembers, 'etcd_cluster_version gauge']
  expect(described.filter((each) => !known.includes(each))).toEqual([])
  expect(described.length).toBeGreaterThan(25)
})

test("exports every series used by etcd's alerts and dashboard", async () => {
  const names = new Set([...(await scrape(ofTwo)).keys()].map((name) => name.replace(/\{.*/, '')))
  expect(publishedSeries.filter((name) => !names.has(name))).toEqual([])
})

test('the ratio of etcdDatabaseQuotaLowSpace passes 95% before NOSPACE', async () => {
  await using server = await serveHttp('--quota-backend-bytes', '10000')
  for (let count = 0; count < 38; count++) await server.post('/v3/kv/put', { key: 'YQ==' })
  const samples = await scrape(server)
  const size = samples.get('etcd_mvcc_db_total_size_in_bytes') ?? 0
  expect(size / (samples.get('etcd_server_quota_backend_bytes') ?? 0)).toBeGreaterThan(0.95)
  const status = JSON.parse((await server.post('/v3/maintenance/status', {})).text)
  expect(status).toMatchObject({ dbSize: String(size), dbSizeQuota: '10000' })
  expect(status.errors).toBeUndefined()
  expect((await server.post('/v3/kv/put', { key: 'YQ==' })).text).toContain('space exceeded')
})

test('/debug/vars reports the Raft state', async () => {
  const status = JSON.parse((await alone.get('/debug/vars')).text)['raft.status']
  expect(status).toMatchObject({ raftState: 'StateLeader', lead: status.id })
})

test('reports whether the member has a leader', async () => {
  expect((await scrape(ofTwo)).get('etcd_server_has_leader')).toBe(0)
  const samples = await scrape(alone)
  expect(samples.get('etcd_server_has_leader')).toBe(1)
  expect(samples.get('etcd_server_leader_changes_seen_total')).toBe(1)
})

test('reports the age of the latest backup', async () => {
  const age = async () => (await scrape(alone)).get('metastore_backup_age_seconds')
  await waitFor('the first backup', async () => (await age()) !== undefined)
  expect(await age()).toBeLessThan(600)
  expect((await scrape(ofTwo)).has('metastore_backup_age_seconds')).toBe(false)
})

test('reports whether backups are encrypted, if there are any', async () => {
  expect((await scrape(alone)).get('metastore_backup_encrypted')).toBe(0)
  expect((await scrape(ofTwo)).has('metastore_backup_encrypted')).toBe(false)
})

test('dropped log lines are counted', async () => {
  expect((await scrape(alone)).get('metastore_log_lines_dropped_total')).toBe(0)
})

test('counts active leases', async () => {
  const leases = async () => (await scrape(alone)).get('metastore_leases')
  expect(await leases()).toBe(0)
  await alone.post('/v3/lease/grant', { ID: '7', TTL: '600' })
  expect(await leases()).toBe(1)
  await alone.post('/v3/lease/revoke', { ID: '7' })
  expect(await leases()).toBe(0)
})

test('reports keys, compaction and lease operations', async () => {
  await using member = await serveHttp()
  for (const key of ['YQ==', 'YQ==', 'Yg==']) await member.post('/v3/kv/put', { key })
  await member.post('/v3/kv/compaction', { revision: '3' })
  for (const id of ['1', '2', '2']) await member.post('/v3/lease/grant', { ID: id, TTL: '600' })
  await member.post('/v3/lease/keepalive', { ID: '1' })
  await member.post('/v3/lease/revoke', { ID: '1' })
  expect(Object.fromEntries(await scrape(member))).toMatchObject({
    etcd_debugging_mvcc_keys_total: 2,
    etcd_debugging_mvcc_compact_revision: 3,
    etcd_debugging_lease_granted_total: 2,
    etcd_debugging_lease_renewed_total: 1,
    etcd_debugging_lease_revoked_total: 1,
  })
})

test('exports event loop and heap metrics', async () => {
  const samples = await scrape(alone)
  expect(samples.get('nodejs_heap_size_used_bytes')).toBeGreaterThan(0)
  expect(samples.get('nodejs_eventloop_lag_seconds')).toBeGreaterThanOrEqual(0)
})

test('counts calls by method and status on all transports', async () => {
  const labels = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"'
  const handled = (code: string) => `grpc_server_handled_total{grpc_code="${code}",${labels}}`
  const before = await scrape(alone)
  await alone.post('/v3/kv/put', { key: 'YQ==' })
  await alone.post('/v3/kv/put', {})
  const after = await scrape(alone)
  const growth = (name: string) => (after.get(name) ?? 0) - (before.get(name) ?? 0)
  expect(growth(`grpc_server_started_total{${labels}}`)).toBe(2)
  expect(growth(handled('OK'))).toBe(1)
  expect(growth(handled('InvalidArgument'))).toBe(1)
  expect(growth('etcd_network_client_grpc_received_bytes_total')).toBe(3)
})

const put = { key: 'YQ==', value: 'YQ==' }
const read = { key: 'YQ==' }
const putInTxn = { request_put: put }

test.each([
  ['put', put, { put: 1 }, 'Put'],
  ['deleterange', read, { delete: 1 }, 'DeleteRange'],
  ['range', read, { range: 1 }, undefined],
  ['txn', { success: [putInTxn] }, { put: 1 }, 'Txn'],
  [
    'txn',
    { success: [putInTxn, { request_delete_range: { key: 'Yg==' } }, { request_range: read }] },
    { put: 1, delete: 1, range: 1, txn: 1 },
    'Txn',
  ],
  [
    'txn',
    { success: [{ request_range: read }, { request_txn: { success: [{ request_range: read }] } }] },
    { range: 2, txn: 1 },
    'Txn',
  ],
])('%s of %j is counted per operation', async (name, request, operations, op) => {
  const applied = (name: string | undefined) =>
    `etcd_server_apply_duration_seconds_count{version="v3",op="${name}",success="true"}`
  const kinds = ['put', 'delete', 'range', 'txn'].map((kind) => `etcd_mvcc_${kind}_total`)
  const names = [...kinds, ...['Put', 'DeleteRange', 'Txn'].map(applied)]
  const before = await scrape(alone)
  expect((await alone.post(`/v3/kv/${name}`, request)).status).toBe(200)
  const after = await scrape(alone)
  const growth = names.flatMap((name) => {
    const value = (after.get(name) ?? 0) - (before.get(name) ?? 0)
    return value === 0 ? [] : [[name, value]]
  })
  const expected = Object.entries(operations).map(([kind, n]) => [`etcd_mvcc_${kind}_total`, n])
  if (op !== undefined) expected.push([applied(op), 1])
  expect(Object.fromEntries(growth)).toEqual(Object.fromEntries(expected))
})

test('a rejected write counts as a failed apply, not as a put', async () => {
  const refused = 'etcd_server_apply_duration_seconds_count{version="v3",op="Put",success="false"}'
  const before = await scrape(alone)
  await alone.post('/v3/kv/put', { ...put, lease: '404' })
  const after = await scrape(alone)
  expect(after.get(refused)).toBe(1 + (before.get(refused) ?? 0))
  expect(after.get('etcd_mvcc_put_total')).toBe(before.get('etcd_mvcc_put_total'))
})

test('counts requests by client version, with bounded cardinality', async () => {
  const labels = (version: string) => `{type="unary",client_api_version="${version}"}`
  const name = 'etcd_server_client_requests_total'
  for (let at = 0; at < 20; at++) {
    const headers = { 'grpc-metadata-client-api-version': `3.${at}` }
    await alone.post('/v3/kv/range', read, headers)
  }
  const samples = await scrape(alone)
  expect(samples.get(name + labels('3.0'))).toBe(1)
  expect(samples.has(name + labels('3.19'))).toBe(false)
  expect(samples.get(name + labels('unknown'))).toBeGreaterThan(4)
})

test('counts peer traffic per member', async () => {
  const urls = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`)
  const members = await Promise.all(
    urls.map((url, at) =>
      serveHttp(
        '--name',
        `m${at}`,
        '--initial-cluster',
        `m0=${urls[0]},m1=${urls[1]}`,
        '--initial-advertise-peer-urls',
        url,
        '--listen-peer-urls',
        url,
      ),
    ),
  )
  try {
    for (const member of members) {
      const samples = [...(await scrape(member))]
      const bytes = samples.filter(([name]) => /peer_(?:sent|received)_bytes/.test(name))
      expect(bytes.map(([, value]) => value > 0)).toEqual([true, true])
    }
  } finally {
    await Promise.all(members.map((member) => member[Symbol.asyncDispose]()))
  }
})

test.each([
  'etcd_disk_wal_fsync_duration_seconds_count',
  'etcd_disk_backend_commit_duration_seconds_count',
])('a write is recorded in %s', async (name) => {
  const count = async () => (await scrape(alone)).get(name) ?? 0
  const before = await count()
  await alone.post('/v3/kv/put', { key: 'YQ==' })
  await expect.poll(count).toBeGreaterThan(before)
})

test('writes that find no leader are counted as failed', async () => {
  await ofTwo.post('/v3/kv/put', { key: 'YQ==' })
  expect((await scrape(ofTwo)).get('etcd_server_proposals_failed_total')).toBeGreaterThan(0)
})
