// The interfaces that users call, and whose CPU time counts for each.
import { join } from 'node:path'
import type { Metastore } from '../../../src/index.js'
import type { BenchSubject } from '../bench-subjects.js'
import { commandOf } from './command.js'
import type { Job, Task } from './job.js'
import { grpcRpc, jsonRpc, storeRpc } from './rpc.js'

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
  const grpc = resources.use(grpcRpc(endpoint))
  const json = resources.use(jsonRpc(endpoint))
  const client = resources.use(library.connect(endpoint, { timeoutMs: 60_000 }))
  const run = commandOf(subject, endpoint)
  return {
    endpoint,
    pids: [pid],
    interfaces: [
      { name: 'gRPC', isInProcess: false, formOf: (job) => bound(job.rpc, grpc) },
      { name: 'JSON', isInProcess: false, formOf: (job) => bound(job.rpc, json) },
      { name: 'client', isInProcess: true, formOf: (job) => bound(job.client, client) },
      {
        name: 'command',
        isInProcess: false,
        isCommand: true,
        formOf: (job) => bound(job.command, run),
      },
    ],
  }
}

export async function embeddedSite(folder: string, resources: AsyncDisposableStack): Promise<Site> {
  const dataDirectory = join(folder, 'data')
  const server: Metastore = resources.use(await library.Metastore.create({ dataDirectory }))
  const store = storeRpc(server.store)
  server.ref()
  return {
    endpoint: server.endpoints[0],
    pids: [],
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
