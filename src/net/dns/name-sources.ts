import { promises as dns } from 'node:dns'
import { readFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import { type ResolverSettings, resolverSettings } from './system-files.js'

export type DnsClient = Pick<dns.Resolver, 'resolveSrv' | 'cancel'> & {
  resolve4(name: string): Promise<string[]>
  resolve6(name: string): Promise<string[]>
}

/** Where names come from. Files are read for each lookup, so that changes take effect. */
export interface NameSources {
  /** Whether the files describe how this system resolves names, unlike on macOS and Windows. */
  readonly usesFiles: boolean
  hosts(): Promise<string>
  nameServiceSwitch(): Promise<string>
  settings(): Promise<ResolverSettings>
  /** Returns a client that asks one server once, runs on the event loop and has nothing cached. */
  openDns(server: string, timeoutMs: number): DnsClient
  /** Calls getaddrinfo(3), which blocks a thread of libuv's pool and cannot be canceled. */
  systemLookup(host: string): Promise<string[]>
}

export const systemNameSources: NameSources = {
  usesFiles: process.platform === 'linux',
  hosts: () => textOf('/etc/hosts'),
  nameServiceSwitch: () => textOf('/etc/nsswitch.conf'),
  settings: async () => resolverSettings(await textOf('/etc/resolv.conf'), hostname(), process.env),
  openDns: (server, timeoutMs) => {
    // Without `maxTimeout`, c-ares waits for 5 s at most.
    const client = new dns.Resolver({ timeout: timeoutMs, maxTimeout: timeoutMs, tries: 1 })
    // `setServers` drops the zone of a link-local address, so c-ares must read it from the file.
    if (!server.includes('%')) client.setServers([server])
    return client
  },
  systemLookup: async (host) =>
    (await dns.lookup(host, { all: true })).map(({ address }) => address),
}

/** As in the C library, a file that cannot be read counts as empty. */
function textOf(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '')
}
