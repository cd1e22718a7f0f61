import { createSocket } from 'node:dgram'
import { promises as dns } from 'node:dns'
import { once } from 'node:events'
import type { NameSources } from '../../../src/net/dns/index.js'
import { resolverSettings } from '../../../src/net/dns/system-files.js'

const types: Record<number, string> = { 1: 'A', 28: 'AAAA', 33: 'SRV' }

/** A DNS server on loopback, and the files of a system that uses it. */
export class NameServer {
  /** By type and name, such as `A a.test`: IPv4 addresses, or `host:port` for SRV. */
  readonly records = new Map<string, readonly string[] | 'silent'>()
  readonly queries: string[] = []
  readonly systemLookups: string[] = []
  readonly files = { hosts: '', resolvConf: '', nameServiceSwitch: 'hosts: files dns' }
  readonly #socket = createSocket('udp4')

  readonly sources: NameSources = {
    usesFiles: true,
    hosts: async () => this.files.hosts,
    nameServiceSwitch: async () => this.files.nameServiceSwitch,
    settings: async () => resolverSettings(this.files.resolvConf, 'host', {}),
    openDns: ({ timeoutMs, attempts }) => {
      const client = new dns.Resolver({ timeout: timeoutMs, tries: attempts })
      client.setServers([`127.0.0.1:${this.#socket.address().port}`])
      return client
    },
    systemLookup: async (host) => {
      this.systemLookups.push(host)
      return ['127.0.0.9']
    },
  }

  static async start(): Promise<NameServer> {
    const server = new NameServer()
    const socket = server.#socket
    socket.on('message', (query, { port, address }) => {
      const response = server.#respond(query)
      if (response !== undefined) socket.send(response, port, address)
    })
    await once(socket.bind(0, '127.0.0.1'), 'listening')
    return server
  }

  [Symbol.dispose](): void {
    this.#socket.close()
  }

  #respond(query: Buffer): Buffer | undefined {
    const labels: string[] = []
    let at = 12
    for (; query.readUInt8(at) > 0; at += query.readUInt8(at) + 1) {
      labels.push(query.toString('latin1', at + 1, at + 1 + query.readUInt8(at)).toLowerCase())
    }
    const type = query.readUInt16BE(at + 1)
    const key = `${types[type]} ${labels.join('.')}`
    this.queries.push(key)
    const found = this.records.get(key) ?? []
    if (found === 'silent') return undefined
    const head = Buffer.from(query.subarray(0, at + 5)).fill(0, 6, 12)
    head.set([0x85, found.length === 0 ? 0x83 : 0x80, 0, 1, 0, found.length], 2)
    const answers = found.map((text) => {
      const data = types[type] === 'SRV' ? serviceData(text) : text.split('.').map(Number)
      return Buffer.from([0xc0, 12, 0, type, 0, 1, 0, 0, 0, 60, 0, data.length, ...data])
    })
    return Buffer.concat([head, ...answers])
  }
}

function serviceData(text: string): number[] {
  const [host = '', port] = text.split(':')
  const target = host.split('.').flatMap((label) => [label.length, ...Buffer.from(label)])
  return [0, 0, 0, 0, Number(port) >> 8, Number(port) & 255, ...target, 0]
}
