// The interfaces that users call, and whose CPU time counts for each.
import { join } from 'node:path'
import type { Metastore } from '../../../src/index.js'
import type { BenchSubject } from '../bench-subjects.js'
import { commandOf } from './command.js'
import type { Job, Task } from './job.js'
import { type Access, grpcRpc, jsonRpc, type Rpc, storeRpc } from './rpc.js'

/** The built package, because tsx wraps each closure of the source in a call that users do not pay for. */
export const library: typeof import('../../../src/index.js') = await import(
  new URL('../../../dist/index.mjs', import.meta.url).href
)

export interface Interface {
  readonly name: string
  /** Whether it runs in this process and is ours, so that this process's CPU time counts. */
  readonly isInProcess: boolean
  /** Each run is a new process, which a warm-up would not help. */
  readonly isCommand?: true
  /** Returns undefined if the job has no form for this interface. */
  formOf(job: Job): ((task: Task) => Promise<unknown>) | undefined
}

/** A running server with its interfaces. */
export interface Site {
  readonly endpoint: string
  /** Empty for a server in this process. */
  readonly pids: readonly number[]
  /** A gRPC connection that may do anything. */
  readonly admin: Rpc
  readonly interfaces: readonly Interface[]
}

const bound = (form, handle) => form && ((task: Task) => form(handle, task))

export async function serverSite(
  subject: BenchSubject,
  folder: string,
  flags: readonly string[],
  resources: AsyncDisposableStack,
): Promise<Site> {
  const { endpoint, pid, stop } = await subject.start(folder, { flags })
  resources.defer(stop)
  return {
    endpoint,
    pids: [pid],
    admin: resources.use(grpcRpc(endpoint)),
    interfaces: networkInterfaces(subject, endpoint, resources),
  }
}

export function networkInterfaces(
  subject: BenchSubject,
  endpoint: string,
  resources: AsyncDisposableStack,
  access?: Access,
): Interface[] {
  const grpc = resources.use(grpcRpc(endpoint, access))
  const json = resources.use(jsonRpc(endpoint, access))
  const login = access && { user: access.name, password: access.password, tls: { ca: access.ca } }
  const url = `${access ? 'https' : 'http'}://${endpoint}`
  const client = resources.use(library.connect(url, { timeoutMs: 60_000, ...login }))
  const { signal } = resources.adopt(new AbortController(), (commands) => commands.abort())
  const run = commandOf(subject, endpoint, signal, access)
  return [
    { name: 'gRPC', isInProcess: false, formOf: (job) => bound(job.rpc, grpc) },
    { name: 'JSON', isInProcess: false, formOf: (job) => bound(job.rpc, json) },
    { name: 'client', isInProcess: true, formOf: (job) => bound(job.client, client) },
    {
      name: 'command',
      isInProcess: false,
      isCommand: true,
      formOf: (job) => bound(job.command, run),
    },
  ]
}

export async function embeddedSite(folder: string, resources: AsyncDisposableStack): Promise<Site> {
  const dataDirectory = join(folder, 'data')
  const server: Metastore = resources.use(await library.Metastore.create({ dataDirectory }))
  const store = storeRpc(server.store)
  server.ref()
  return {
    endpoint: server.endpoints[0],
    pids: [],
    admin: resources.use(grpcRpc(server.endpoints[0])),
    interfaces: [
      {
        name: 'server.client',
        isInProcess: true,
        formOf: (job) => bound(job.client, server.client) ?? bound(job.embed, library),
      },
      { name: 'server.store', isInProcess: true, formOf: (job) => bound(job.rpc, store) },
    ],
  }
}
