import { writeFile } from 'node:fs/promises'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { startGrpcProxy } from '../support/grpc-proxy.js'
import { StartedProcess } from '../support/started-process.js'
import { type Cluster, portOf } from './cluster.js'
import { HostName } from './names.js'
import type { Plan } from './plan.js'
import { FaultyProxy } from './proxy.js'

/** What lies between one client and the servers. */
export interface Network extends Disposable {
  readonly endpoints: readonly string[]
  /** One per member, or a single one in front of a gateway. */
  readonly proxies: readonly FaultyProxy[]
  readonly names: readonly HostName[]
}

export async function startNetwork(plan: Plan, targets: readonly string[]): Promise<Network> {
  const { addressing, maxStreams } = plan
  const port = await freePort()
  // A name's addresses share one port.
  const hosts = targets.map((_, index) => `127.0.0.${index + 1}`)
  const proxies = await Promise.all(
    targets.map((target, index) =>
      FaultyProxy.start({ host: hosts[index], port, targetPort: portOf(target), maxStreams }),
    ),
  )
  const groups = { addresses: [], names: hosts.map((host) => [host]), 'one-name': [hosts] }
  const names = groups[addressing].map((addresses) => new HostName(addresses))
  const given = addressing === 'addresses' ? hosts : names.map(({ text }) => text)
  return {
    endpoints: given.map((host) => `${host}:${port}`),
    proxies,
    names,
    [Symbol.dispose]() {
      for (const proxy of proxies) proxy[Symbol.dispose]()
    },
  }
}

/** The plan's nginx or `etcd grpc-proxy`, or else the members themselves. */
export interface Gateway extends AsyncDisposable {
  readonly endpoints: readonly string[]
}

export async function startGateway({ plan, endpoints, folder }: Cluster): Promise<Gateway> {
  if (plan.setup === 'direct' || plan.setup === 'etcd') {
    return { endpoints, [Symbol.asyncDispose]: async () => {} }
  }
  if (plan.setup === 'grpc-proxy') {
    const proxy = await startGrpcProxy(endpoints, folder)
    return { ...proxy, endpoints: [proxy.endpoint] }
  }
  const endpoint = `127.0.0.1:${await freePort()}`
  const started = await startNginx(endpoint, endpoints, folder)
  return { endpoints: [endpoint], [Symbol.asyncDispose]: () => started[Symbol.asyncDispose]() }
}

/** Keeps nginx's defaults, including its limit of 128 streams, except that it retries a failed member after 1 s. */
async function startNginx(endpoint: string, members: readonly string[], folder: string) {
  const buffers = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi']
  await writeFile(
    `${folder}/nginx.conf`,
    `daemon off;
    master_process off;
    pid ${folder}/nginx.pid;
    error_log stderr notice;
    events { worker_connections 4096; }
    http {
      access_log off;
      ${buffers.map((name) => `${name}_temp_path ${folder}/${name};`).join(' ')}
      upstream members { ${members.map((member) => `server ${member} fail_timeout=1s;`).join(' ')} }
      server { listen ${endpoint} http2; location / { grpc_pass grpc://members; } }
    }`,
  )
  return StartedProcess.start({
    command: 'nginx',
    args: ['-e', 'stderr', '-p', folder, '-c', `${folder}/nginx.conf`],
    env: { PATH: `${process.env.PATH}:/usr/sbin` },
    readyText: 'getrlimit',
  })
}
