import { beforeAll, describe, expect, test } from 'vitest'
import {
  allocateMemberSpecs,
  ClusterProcesses,
  type MemberSpec,
  type StartedCluster,
  startEtcdCluster,
} from '../../support/cluster-processes.js'
import { hostDifferences } from '../../support/host-differences.js'
import { testHost } from '../../support/hosts.js'
import { type EngineName, engineNames } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { Etcdctl } from './etcdctl.js'
import { normalised } from './normalise.js'

const formats = ['simple', 'table', 'fields', 'json'] as const

type Pages = ReadonlyMap<string, string>

interface Page {
  readonly name: string
  /** Whether etcdctl passes `http://host:port` where gRPC expects `host:port`. */
  readonly dialsUrls?: boolean
  run(one: Etcdctl, all: Etcdctl, endpoints: readonly string[]): Promise<void>
}

/** The first page makes the first member the leader, so that the later pages are comparable. */
const pages: readonly Page[] = [
  { name: 'move-leader', run: moveLeader },
  {
    name: 'member list',
    run: async (one) => {
      for (const format of formats) await one.run(['member', 'list', '-w', format])
    },
  },
  {
    name: 'endpoint status --cluster',
    dialsUrls: true,
    run: async (one, _all, endpoints) => {
      await one.run(['put', 'key', 'value'])
      // Status and hash are local to each member. A linearizable read ensures that it has applied
      // the put.
      for (const endpoint of endpoints) await new Etcdctl(endpoint).run(['get', 'key'])
      for (const format of formats) {
        await one.run(['endpoint', 'status', '--cluster', '-w', format])
      }
    },
  },
  {
    name: 'endpoint health --cluster',
    run: async (one) => {
      await one.run(['endpoint', 'health', '--cluster'])
    },
  },
  {
    name: 'endpoint hashkv --cluster',
    dialsUrls: true,
    run: async (one) => {
      await one.run(['endpoint', 'hashkv', '--cluster'])
    },
  },
]

describe.each(engineNames)(
  'etcdctl prints the same for three members with engine %s as for etcd',
  (engine) => {
    let expected: Pages
    let actual: Pages

    beforeAll(async () => {
      await using folder = await temporaryFolder('etcdctl')
      // Reuse the addresses, so that the member IDs and their order are the same.
      const specs = await allocateMemberSpecs(folder.path)
      expected = await session(() => startEtcdCluster(elsewhere(specs)))
      actual = await session(() => startSubjectCluster(engine, folder.path, specs))
    }, 120_000)

    test.each(pages)('$name', ({ name, dialsUrls }) => {
      const rejection = dialsUrls ? hostDifferences.urlAsAuthority[testHost] : undefined
      if (rejection === undefined) expect(actual.get(name)).toBe(expected.get(name))
      else expectRefused(actual.get(name) ?? '', rejection)
    })
  },
)

/** Expects every member to reject each command that queries the members in turn. */
function expectRefused(page: string, rejection: string): void {
  const commands = page.split(/^\$ /m).filter((text) => text.includes('"--cluster"'))
  expect(commands.length).toBeGreaterThan(0)
  for (const command of commands) {
    expect(command).toContain('exit 1')
    expect(command.split(` (rpc error: code = Internal desc = ${rejection})\n`)).toHaveLength(4)
  }
}

/** Runs all pages against a fresh cluster and returns the normalised output. */
async function session(start: () => Promise<StartedCluster>): Promise<Pages> {
  await using cluster = await start()
  const [first = ''] = cluster.endpoints
  const texts = new Map<string, string>()
  for (const { name, run } of pages) {
    const one = new Etcdctl(first)
    const all = new Etcdctl(cluster.endpoints.join(','))
    await run(one, all, cluster.endpoints)
    const entries = [...one.transcript, ...all.transcript]
    texts.set(name, entries.map(normalised).join('\n'))
  }
  return texts
}

/**
 * Transfers leadership to the second member and back to the first, and attempts transfers that must
 * fail.
 */
async function moveLeader(
  _one: Etcdctl,
  all: Etcdctl,
  [first = '', second = '', third = '']: readonly string[],
): Promise<void> {
  const looking = new Etcdctl([first, second, third].join(','))
  const statuses = (await looking.run(['endpoint', 'status'])).trim().split('\n')
  const rows = statuses.map((line) => line.split(', '))
  const idOf = (endpoint: string) => rows.find((row) => row[0] === endpoint)?.[1] ?? ''
  await looking.run(['move-leader', idOf(third)])
  await all.run(['move-leader', idOf(second)])
  await all.run(['move-leader', 'ffff'])
  await all.run(['move-leader', idOf(first)])
  const leaders = (await looking.run(['endpoint', 'status'])).split('\n')
  expect(leaders.find((line) => line.includes(', true, '))).toContain(first)
}

function elsewhere(specs: readonly MemberSpec[]): readonly MemberSpec[] {
  return specs.map((spec) => ({ ...spec, dataDirectory: `${spec.dataDirectory}-etcd` }))
}

function startSubjectCluster(
  engine: EngineName,
  folder: string,
  specs: readonly MemberSpec[],
): Promise<StartedCluster> {
  return process.env.METASTORE_COMPAT_SUBJECT === 'etcd'
    ? startEtcdCluster(specs)
    : ClusterProcesses.start({ engine, folder, specs })
}
