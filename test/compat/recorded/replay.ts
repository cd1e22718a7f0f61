import { messageOf } from '../../../src/base/errors/errors.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { Member } from '../../../src/member/member.js'
import { system } from '../../../src/system/index.js'
import { hostFlags } from '../../support/hosts.js'
import { startEtcd } from '../../support/member-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { differences } from '../differential/compare.js'
import type { DifferentStep } from './differences.js'
import { EtcdPrograms } from './etcd-programs.js'
import { GrpcCalls } from './grpc-calls.js'
import { Placeholders } from './placeholders.js'
import { Player } from './player.js'
import type { Json, JsonObject, Scenario, Step } from './scenario.js'

const bytesFields = new Set(['key', 'range_end', 'value', 'keys'])

/**
 * Replays a scenario against a fresh in-process member and returns the steps that differ from etcd.
 * `compares` selects the steps to compare, by line number.
 */
export async function replay(
  scenario: Scenario,
  etcdctl: string | undefined,
  compares: (line: number) => boolean,
): Promise<DifferentStep[]> {
  await using folder = await temporaryFolder('recorded')
  const started = await startRecorded(scenario.flags, `${folder.path}/data`).catch(messageOf)
  if (typeof started === 'string') {
    return [{ line: 1, asked: JSON.stringify(scenario.flags), differences: [started] }]
  }
  await using member = started
  const { endpoint } = member
  const calls = new GrpcCalls(endpoint)
  const placeholders = new Placeholders(scenario)
  placeholders.set('folder', folder.path)
  await nameServer(calls, endpoint, placeholders)
  // The recordings started with this request, and it shows in the metrics.
  await calls.unary('KV.DeleteRange', { key: 'AA==', range_end: 'AA==' }, { metadata: {} })
  await calls.unary('KV.Range', { key: 'eA==' }, { metadata: {} })
  const programs =
    etcdctl === undefined ? undefined : new EtcdPrograms(etcdctl, endpoint, folder.path)
  const player = new Player({ endpoint, calls, placeholders, programs }, scenario.streams)
  const different: DifferentStep[] = []
  const compare = (line: number, asked: string, recorded: JsonObject, answer: JsonObject) => {
    const found = differences(readable(recorded), readable(answer), 0)
    if (found.length > 0) different.push({ line, asked, differences: found })
  }
  try {
    const last = scenario.steps.findLast(({ line }) => compares(line))?.line ?? 0
    for (const { line, step, answer } of scenario.steps.filter(({ line }) => line <= last)) {
      const given = await player.play(step, answer)
      if (compares(line)) compare(line, asked(step), answer, given)
    }
    compare(last, 'after the last step', {}, await player.rest())
    return different
  } finally {
    player.close()
    calls.close()
  }
}

interface RecordedMember extends AsyncDisposable {
  readonly endpoint: string
}

/** With METASTORE_COMPAT_SUBJECT=etcd, starts a real etcd, which must be the recorded version. */
async function startRecorded(
  flags: readonly string[],
  dataDirectory: string,
): Promise<RecordedMember> {
  if (process.env.METASTORE_COMPAT_SUBJECT === 'etcd') {
    const [client, peer] = await freePorts(2)
    const spec = {
      name: 'm1',
      endpoint: `127.0.0.1:${client}`,
      peerUrl: `http://127.0.0.1:${peer}`,
    }
    return startEtcd({ dataDirectory, spec, flags })
  }
  const anyPort = 'http://127.0.0.1:0'
  const words = [
    '--name',
    'm1',
    '--engine',
    'memory',
    '--listen-client-urls',
    anyPort,
    '--listen-peer-urls',
    anyPort,
  ]
  const invocation = readInvocation({
    // Disable the web UI, which serves paths that etcd does not.
    words: [...words, '--ui=false', ...hostFlags(flags), ...flags],
    environment: {},
    readFile: () => '',
  })
  if (invocation.kind !== 'serve') throw new Error(`cannot start a member with ${flags.join(' ')}`)
  const failures: Error[] = []
  const member = await Member.start(
    { ...invocation.configuration, dataDirectory: undefined },
    {
      ...system,
      logger: silentLogger,
      onFatal: (error) => failures.push(error),
    },
  )
  return {
    endpoint: (member.clientUrls[0] ?? '').replace('http://', ''),
    async [Symbol.asyncDispose]() {
      await member.close()
      if (failures.length > 0) throw failures[0]
    },
  }
}

/** Looks up the server's IDs and URLs. */
async function nameServer(
  calls: GrpcCalls,
  endpoint: string,
  placeholders: Placeholders,
): Promise<void> {
  const { ok } = await calls.unary('Cluster.MemberList', {}, { metadata: {} })
  const { header, members } = ok as unknown as MemberList
  const self = members.find(({ ID }) => ID === header.member_id)
  placeholders.set('cluster', header.cluster_id)
  placeholders.set('member', header.member_id)
  placeholders.set('peer-url', self?.peerURLs[0] ?? '')
  placeholders.set('client-url', self?.clientURLs[0] ?? '')
  placeholders.set('endpoint', endpoint)
}

interface MemberList {
  readonly header: { readonly cluster_id: string; readonly member_id: string }
  readonly members: readonly {
    readonly ID: string
    readonly peerURLs: readonly string[]
    readonly clientURLs: readonly string[]
  }[]
}

function asked({ about, save, find, mask, ...step }: Step): string {
  return JSON.stringify(readable(step as JsonObject))
}

/** Decodes bytes and splits long strings into lines, so that differences are easy to read. */
function readable(value: Json, field = ''): Json {
  if (Array.isArray(value)) return value.map((each: Json) => readable(each, field))
  if (typeof value === 'object') {
    const fields = Object.entries(value).map(([name, each]) => [name, readable(each, name)])
    return Object.fromEntries(fields)
  }
  if (typeof value !== 'string') return value
  if (bytesFields.has(field) && /^[\w+/]+=*$/.test(value)) {
    return Buffer.from(value, 'base64').toString('latin1')
  }
  return value.includes('\n') ? value.split('\n') : value
}
