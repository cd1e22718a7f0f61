// Completes a command's connection flags from DNS or the terminal, and says which ones are missing.
// Every command runs this, so what few of them need is imported on use.

import { quote } from '../../../base/encoding/quoting.js'
import {
  configurationError,
  findCause,
  MetastoreError,
  messageOf,
} from '../../../base/errors/errors.js'
import { endpointOf } from '../../../base/network/address.js'
import { systemClock } from '../../../base/time/clock.js'
import { DialError, lacksCredentials } from '../../../client/index.js'
import type { NameResolver } from '../../../net/dns/index.js'
import { printProblem } from '../../output/printing.js'
import { clientFlags } from '../../parsing/command-definition.js'
import { type FlagValue, isGiven } from '../../parsing/flag.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { ClientFlags } from './client-flags.js'

type ServiceResolver = Pick<NameResolver, 'servicesOf'>

/** Returns the command with the endpoints of one cluster and typed passwords in its flags. */
export async function completeConnection(
  command: Subcommand,
  process: CommandProcess,
  resolver?: ServiceResolver,
): Promise<Subcommand> {
  const takes = (name: string) => name in command.flags
  if (command.name === 'export' && command.flags.from !== undefined) {
    const given = clientFlags.find((option) => isGiven(command.flags[option.name()]))
    if (given === undefined) return command
    throw configurationError(`--${given.name()} cannot be used with --from, which needs no cluster`)
  }
  const values: Record<string, FlagValue> = { ...command.flags }
  const flags = new ClientFlags(values, process.env)
  for (const name of Object.keys(values)) {
    const warning = flags.variableWarning(name)
    if (warning !== undefined) printProblem(process.stderr, warning)
  }
  const domain = flags.get('discovery-srv')
  const isOverridden = !flags.has('discovery-srv') && flags.get('endpoints') !== undefined
  if (takes('endpoints') && domain && !isOverridden) {
    values.endpoints = [
      (await discover(domain, flags, resolver ?? (await systemResolver()))).join(),
    ]
  }
  for (const prefix of ['', 'from-', 'to-'] as const) {
    if (takes(`${prefix}user`) && flags.lacksPassword(prefix) && process.stdin?.isTTY) {
      const prompt = `Password for ${quote(flags.get(`${prefix}user`) ?? '')}: `
      const { askPasswords } = await import('./prompts.js')
      values[`${prefix}password`] = (await askPasswords([prompt], process))[0]
    }
  }
  const completed = { ...command, flags: values } as Subcommand
  const lists = typeof values.endpoints === 'object' ? values.endpoints.toReversed() : []
  if (lists.length > 1) {
    const { chooseEndpoints } = await import('./repeated-endpoints.js')
    values.endpoints = [await chooseEndpoints(lists, completed, process)]
  }
  return completed
}

/** Adds a line on what to do if credentials are missing or no server is running. */
export function withAdvice(error: unknown, { name }: Subcommand): unknown {
  if (!(error instanceof MetastoreError)) return error
  const advice = adviceOn(error, name)
  if (advice === undefined) return error
  return new MetastoreError(error.code, `${error.message}\n${advice}`, { cause: error })
}

function adviceOn(error: MetastoreError, name: Subcommand['name']): string | undefined {
  const isMirror = name === 'mirror'
  if (lacksCredentials(error.message)) {
    return isMirror
      ? 'authentication is enabled: pass --from-user or --to-user NAME:PASSWORD'
      : 'authentication is enabled: pass --user NAME:PASSWORD, or set ETCDCTL_USER'
  }
  // In an outage, a new server would be empty, and could take the place of a member.
  const start = name === 'status' ? undefined : findCause(error, DialError)?.startAdvice
  if (start === undefined || isMirror) return start
  return `${start}; to use another server, pass --endpoints or set ETCDCTL_ENDPOINTS`
}

async function systemResolver(): Promise<ServiceResolver> {
  const { NameResolver } = await import('../../../net/dns/name-resolver.js')
  return new NameResolver(systemClock)
}

async function discover(
  domain: string,
  flags: ClientFlags,
  resolver: ServiceResolver,
): Promise<string[]> {
  if (flags.boolean('insecure-discovery') === false) {
    throw configurationError('--insecure-discovery=false: not supported; use --endpoints')
  }
  const name = flags.get('discovery-srv-name')
  const lookUp = async (scheme: string, service: string) => {
    const records = await resolver.servicesOf(`_${service}${name ? `-${name}` : ''}._tcp.${domain}`)
    return records.map((record) => `${scheme}://${endpointOf(record)}`)
  }
  const results = await Promise.allSettled([
    lookUp('https', 'etcd-client-ssl'),
    lookUp('http', 'etcd-client'),
  ])
  const endpoints = results.flatMap((each) => (each.status === 'fulfilled' ? each.value : []))
  if (endpoints.length > 0) return endpoints
  const causes = results.flatMap((each) => ('reason' in each ? [messageOf(each.reason)] : []))
  const problem = `--discovery-srv: found no SRV records for ${quote(domain)}`
  throw new MetastoreError('unreachable', [problem, ...causes].join('; '))
}
