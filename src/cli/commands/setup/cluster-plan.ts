// The members and settings of a cluster that `init` sets up, and the rules for their names.

import { isIP } from 'node:net'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { endpointOf } from '../../../base/network/address.js'
import { redactUrl } from '../../../base/network/redact-url.js'

export interface PlannedMember {
  readonly name: string
  readonly host: string
  /** The client port. See {@link portOffsets}. */
  readonly port: number
  /** Additional names in this member's certificates. */
  readonly sans: readonly string[]
}

export interface ClusterPlan {
  /** Random, so that two clusters at the same addresses have different IDs and CA names. */
  readonly token: string
  readonly members: readonly PlannedMember[]
  /** Whether `members` are still those that bootstrap the cluster. */
  readonly hasInitialMembers: boolean
  /** Additional names in every member's certificates. */
  readonly sans: readonly string[]
  readonly backupUrl?: string | undefined
}

export const adminFolder = 'admin'
export const planFile = 'cluster.json'

/** The limit for reading any file in a cluster's folder. */
export const maxFileBytes = 1024 * 1024

const defaultPort = 2379
const portOffsets = { client: 0, peer: 1, metrics: 2 } as const
const maxPort = 65_535 - portOffsets.metrics
const maxMembers = 64
const maxSans = 100

/** Names become folder names and common names, and never need quoting. */
export function checkName(kind: 'member' | 'user', name: string): string {
  const symbols = kind === 'user' ? '._@-' : '._-'
  if (new RegExp(`^[A-Za-z0-9][A-Za-z0-9${symbols}]{0,55}$`).test(name)) return name
  throw configurationError(
    `invalid ${kind} name ${quote(name)}: use up to 56 letters, digits and "${symbols}", starting with a letter or digit`,
  )
}

/** Parses `NAME=HOST` or `NAME=HOST:PORT`. */
export function parseMember(text: string): PlannedMember {
  const [, name, address] = /^([^=]*)=(.+)$/s.exec(text) ?? []
  if (name === undefined || address === undefined) {
    throw configurationError(
      `invalid member ${quote(redactUrl(text))}: use NAME=HOST, such as a=10.0.0.1`,
    )
  }
  if (name.toLowerCase() === adminFolder) {
    throw configurationError(`invalid member name ${quote(name)}: it is the administrator's folder`)
  }
  const [, host = address, digits] = /^(\[.*\]|[^:]*):(\d+)$/.exec(address) ?? []
  const port = Number(digits ?? defaultPort)
  if (port < 1 || port > maxPort) {
    throw configurationError(`invalid member ${quote(text)}: the port must be from 1 to ${maxPort}`)
  }
  return { name: checkName('member', name), host: parseHost(host), port, sans: [] }
}

/** Parses the values of `--san`, which may be wildcards and comma-separated lists. */
export function parseSans(values: readonly string[]): string[] {
  const names = values.flatMap((value) => value.split(','))
  if (names.length > maxSans)
    throw configurationError(`--san: at most ${maxSans} names are allowed`)
  return names.map((name) => {
    const isWildcard = name.startsWith('*.') && isDnsName(name.slice(2))
    return isWildcard ? name.toLowerCase() : parseHost(name)
  })
}

/** Returns the canonical form, so that equal hosts compare equal. */
function parseHost(text: string): string {
  const address = text.replace(/^\[(.*)\]$/, '$1')
  const isIpv6 = isIP(address) === 6 && !address.includes('%')
  if (!isIpv6 && isIP(text) !== 4 && !isDnsName(text)) {
    throw configurationError(
      `invalid host ${quote(redactUrl(text))}: use a DNS name or an IP address, without a scheme`,
    )
  }
  const host = isIpv6 ? new URL(`https://[${address}]`).hostname.slice(1, -1) : text.toLowerCase()
  if (host !== '0.0.0.0' && host !== '::') return host
  throw configurationError(
    `invalid host ${quote(text)}: use the address at which others reach the member`,
  )
}

/** A name that ends with a number is a mistyped IPv4 address. */
function isDnsName(text: string): boolean {
  const labels = text.split('.')
  return (
    text.length <= 253 &&
    labels.every((label) => /^(?!-)[\w-]{1,63}(?<!-)$/.test(label)) &&
    !/^\d+$/.test(labels.at(-1) ?? '')
  )
}

/** Rejects members that would share a folder or a port. */
export function checkMembers(members: readonly PlannedMember[]): void {
  if (members.length > maxMembers) {
    throw configurationError(`at most ${maxMembers} members are allowed`)
  }
  const machineOf = ({ host }: PlannedMember) => (host === 'localhost' ? '127.0.0.1' : host)
  for (const [index, member] of members.entries()) {
    for (const other of members.slice(0, index)) {
      // Some file systems ignore case.
      if (other.name.toLowerCase() === member.name.toLowerCase()) {
        throw configurationError(`two members are named ${quote(member.name)}`)
      }
      if (machineOf(other) !== machineOf(member)) continue
      if (Math.abs(other.port - member.port) > portOffsets.metrics) continue
      throw configurationError(
        `members ${other.name} and ${member.name} would share a port on ${member.host}: each needs three, ` +
          `so use another host or a port such as ${member.name}=${endpointOf({ host: member.host, port: other.port + 10 })}`,
      )
    }
  }
}

/** Adds a member to the plan, or replaces the one with its name. */
export function withMember(plan: ClusterPlan, member: PlannedMember): ClusterPlan {
  const known = plan.members.find(({ name }) => name === member.name)
  checkMembers([...plan.members.filter((each) => each !== known), member])
  const isUnchanged = known !== undefined && urlOf(known, 'peer') === urlOf(member, 'peer')
  return {
    ...plan,
    members: known
      ? plan.members.map((each) => (each === known ? member : each))
      : [...plan.members, member],
    hasInitialMembers: plan.hasInitialMembers && isUnchanged,
  }
}

export function isLoopback({ host }: PlannedMember): boolean {
  return host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'))
}

export function urlOf({ host, port }: PlannedMember, kind: keyof typeof portOffsets): string {
  const scheme = kind === 'metrics' ? 'http' : 'https'
  return `${scheme}://${endpointOf({ host, port: port + portOffsets[kind] })}`
}

export function initialClusterOf({ members }: ClusterPlan): string {
  return members.map((member) => `${member.name}=${urlOf(member, 'peer')}`).join()
}
