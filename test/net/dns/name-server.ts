import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { systemCodeOf } from '../../../src/base/disk/io-errors.js'
import type { NameSources } from '../../../src/net/dns/index.js'
import { systemNameSources } from '../../../src/net/dns/name-sources.js'
import { resolverSettings } from '../../../src/net/dns/system-files.js'

const types: Record<number, string> = { 1: 'A', 28: 'AAAA', 33: 'SRV' }
/** Lookups that get no response outlast the timeouts of their callers. */
const patient = 'options timeout:30 attempts:5'
const failures = { FORMERR: 1, SERVFAIL: 2, NOTIMP: 4, REFUSED: 5 }
export type Failure = keyof typeof failures | 'silent'

/** A DNS server on loopback, and the files of a system that uses it. */
export class NameServer {
  /** By type and name, such as `A a.test`: IPv4 addresses, or `host:port` for SRV. */
  readonly records = new Map<string, readonly string[] | Failure>()
  /** The response to queries that are not in `records`. An empty list is NXDOMAIN. */
  otherwise: readonly string[] | Failure = []
  /** Servers by their address in resolv.conf. Any other address is this server. */
  readonly others = new Map<string, { readonly port: number }>()
  port = 0
  readonly queries: string[] = []
  readonly systemLookups: string[] = []
  readonly files = { hosts: '', resolvConf: patient, nameServiceSwitch: 'hosts: files dns' }
  readonly #socket = createSocket('udp4')
  readonly #tcp = createServer()
  #truncates = false

  readonly sources: NameSources = {
    usesFiles: true,
    hosts: async () => this.files.hosts,
    nameServiceSwitch: async () => this.files.nameServiceSwitch,
    settings: async () => resolverSettings(this.files.resolvConf, 'host', {}),
    openDns: (address, timeoutMs) =>
      systemNameSources.openDns(`127.0.0.1:${(this.others.get(address) ?? this).port}`, timeoutMs),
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
      if (response === undefined) return
      const truncated = () => Buffer.from(query).fill(0x87, 2, 3)
      socket.send(server.#truncates ? truncated() : response, port, address)
    })
    await once(socket.bind(0, '127.0.0.1'), 'listening')
    server.port = socket.address().port
    return server
  }

  /** Starts a server that truncates its responses over UDP, and sends them in full over TCP. */
  static async startTruncating(): Promise<NameServer> {
    const server = await NameServer.start()
    server.#truncates = true
    server.#tcp.on('connection', (socket) => {
      socket.on('error', () => {})
      socket.once('data', (query) => {
        const response = server.#respond(query.subarray(2)) ?? Buffer.alloc(0)
        socket.write(Buffer.from([response.length >> 8, response.length & 255, ...response]))
      })
    })
    try {
      await once(server.#tcp.listen(server.port, '127.0.0.1'), 'listening')
      return server
    } catch (error) {
      server[Symbol.dispose]()
      // A free UDP port can be taken for TCP.
      if (systemCodeOf(error) === 'EADDRINUSE') return NameServer.startTruncating()
      throw error
    }
  }

  [Symbol.dispose](): void {
    this.#socket.close()
    this.#tcp.close()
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
    const found = this.records.get(key) ?? this.otherwise
    if (found === 'silent') return undefined
    const head = Buffer.from(query.subarray(0, at + 5)).fill(0, 6, 12)
    if (typeof found === 'string') return head.fill(0x85, 2, 3).fill(0x80 | failures[found], 3, 4)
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
