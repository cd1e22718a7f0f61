import { readFileSync } from 'node:fs'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest, type RequestOptions } from 'node:https'
import { resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { excerpt } from '../../../base/encoding/quoting.js'
import { messageOf } from '../../../base/errors/errors.js'
import { endpointOf } from '../../../base/network/address.js'
import { isClosedListener } from '../../../base/network/closed-listener.js'
import {
  type Configuration,
  type ListenUrl,
  readConfigText,
} from '../../../member/configuration/index.js'
import { printLine, printProblem } from '../../output/printing.js'
import { readInvocation } from '../../parsing/command-line.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags } from '../shared/client-flags.js'
import { findMemberProcesses, type MemberProcess } from './member-processes.js'

/** Longer than `/readyz` waits for a quorum with the default election timeout. */
const timeoutMs = 8000

const loopbackOf: Readonly<Record<string, string>> = {
  localhost: '127.0.0.1',
  '0.0.0.0': '127.0.0.1',
  '::': '::1',
}

interface Identity {
  readonly cert: string
  readonly key: string
}

interface Probe {
  readonly url: ListenUrl
  readonly identity?: Identity | undefined
}

/** Runs `metastore healthcheck`. Every failure is exit code 1, because Docker reserves 2. */
export async function runHealthCheck(
  { flags }: Subcommand<'healthcheck'>,
  { argv, env, stdout, stderr }: CommandProcess,
): Promise<number> {
  try {
    const member = chooseMember(findMemberProcesses(argv[1] ?? ''), flags.pid)
    const given = new ClientFlags(flags, env)
    const cert = given.get('cert')
    const key = given.get('key')
    const identity = cert && key ? { cert: resolve(cert), key: resolve(key) } : undefined
    // The member's paths are relative to its working directory.
    process.chdir(member.workingDirectory)
    const invocation = readInvocation({ ...member, readFile: readConfigText })
    if (invocation.kind !== 'serve') throw new Error(`process ${member.pid} is not a member`)
    const url = await requireReady(invocation.configuration, identity)
    printLine(stdout, flags.json ? JSON.stringify({ url, ready: true }) : `${url} is ready`)
    return 0
  } catch (error) {
    printProblem(stderr, messageOf(error))
    return 1
  }
}

function chooseMember(members: readonly MemberProcess[], pid: string | undefined): MemberProcess {
  const [member, ...others] = members.filter((each) => pid === undefined || each.pid === pid)
  if (member === undefined) throw new Error('found no running member')
  if (others.length === 0) return member
  const pids = members.map((each) => each.pid).join(', ')
  throw new Error(`several members are running (processes ${pids}); choose one with --pid`)
}

/** Returns the first URL that responds, if the member is ready. */
async function requireReady(configuration: Configuration, given?: Identity): Promise<string> {
  const problems = new Set<string>()
  let isListening = false
  for (const probe of probesOf(configuration, given)) {
    const { url, identity } = probe
    const response = await requestReadiness(probe, configuration).catch((error: Error) => {
      const isClosed = isClosedListener(error)
      isListening ||= !isClosed
      const used =
        identity === undefined || isClosed ? '' : ` with the certificate ${identity.cert}`
      problems.add(`cannot reach ${url.text}${used}: ${messageOf(error).trim()}`)
    })
    if (response === undefined) continue
    if (response.statusCode === 200) return url.text
    throw new Error(`${url.text} is not ready: ${excerpt(await text(response))}`)
  }
  if (problems.size === 0) throw new Error('the member has no URL with a fixed port')
  if (!isListening)
    problems.add('the member is not listening yet; its log says what it is waiting for')
  else if (configuration.clientTls?.clients.isRequired) {
    problems.add(
      'if the member rejects the certificate, set ETCDCTL_CERT and ETCDCTL_KEY, or add an http URL to --listen-metrics-urls',
    )
  }
  throw new Error([...problems].join('\n'))
}

/** The ways to reach `/readyz`. Those without TLS come first, since they need no certificate. */
function probesOf(configuration: Configuration, given: Identity | undefined): Probe[] {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, clientTls, peerTls } =
    configuration
  const clientUrls = listenClientHttpUrls.length > 0 ? listenClientHttpUrls : listenClientUrls
  const urls = [...clientUrls, ...listenMetricsUrls].filter((url) => 'path' in url || url.port > 0)
  const own = [
    [clientTls?.files.certificate, clientTls?.files.key],
    [peerTls?.files.clientCertificate, peerTls?.files.clientKey],
    [peerTls?.files.certificate, peerTls?.files.key],
  ].flatMap(([cert, key]) => (cert && key ? [{ cert: cert.path, key: key.path }] : []))
  const offered = clientTls?.clients.isRequired ? [...(given ? [given] : []), ...own] : []
  const identities = offered.length > 0 ? offered : [undefined]
  return [
    ...urls.filter((url) => !url.isSecure).map((url) => ({ url })),
    ...urls
      .filter((url) => url.isSecure)
      .flatMap((url) => identities.map((identity) => ({ url, identity }))),
  ]
}

function requestReadiness(
  { url, identity }: Probe,
  { allowedHosts }: Configuration,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const allowed = allowedHosts.find((name) => name !== '*') ?? 'localhost'
    const options: RequestOptions = {
      ...('path' in url
        ? { socketPath: url.path }
        : { host: loopbackOf[url.host] ?? url.host, port: url.port }),
      ...(identity && { cert: readFileSync(identity.cert), key: readFileSync(identity.key) }),
      path: '/readyz',
      headers: { host: endpointOf({ host: allowed, port: 'port' in url ? url.port : 0 }) },
      // A new agent ignores proxy settings.
      agent: false,
      timeout: timeoutMs,
      // The member's certificate need not name its local address, and the request has no secret.
      rejectUnauthorized: false,
      servername: '',
    }
    const request = (url.isSecure ? httpsRequest : httpRequest)(options, resolve)
    request.on('timeout', () => request.destroy(new Error('the request timed out')))
    request.on('error', reject).end()
  })
}
