import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { Authority, writeIdentity } from '../support/certificates.js'
import { StartedProcess } from '../support/started-process.js'
import { waitFor } from '../support/wait-for.js'

const program = fileURLToPath(
  new URL('../../.runtimes/kubernetes/bin/kube-apiserver', import.meta.url),
)

export interface ApiResponse {
  readonly status: number | undefined
  readonly warning: string | undefined
  readonly body: string
}

/** A real kube-apiserver on the loopback interface, and an administrator's client for it. */
export class ApiServer implements AsyncDisposable {
  /** The path of a file with which Helm connects as the administrator. */
  readonly kubeconfig: string
  readonly #process: StartedProcess
  readonly #agent: Agent
  readonly #port: number
  readonly #token: string

  private constructor(
    started: StartedProcess,
    ca: string,
    port: number,
    token: string,
    folder: string,
  ) {
    const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority-data': btoa(ca) }
    const config = {
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'admin', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
      'current-context': 'test',
    }
    this.kubeconfig = join(folder, 'kubeconfig')
    writeFileSync(this.kubeconfig, JSON.stringify(config), { mode: 0o600 })
    this.#process = started
    this.#agent = new Agent({ ca, keepAlive: true })
    this.#port = port
    this.#token = token
  }

  static async start(folder: string, etcdFlags: readonly string[]): Promise<ApiServer> {
    const authority = await Authority.create('kubernetes')
    const serving = writeIdentity(folder, 'apiserver', await authority.issue())
    const signing = writeIdentity(folder, 'service-accounts', await authority.issue())
    const [port, token, tokenFile] = [await freePort(), randomUUID(), join(folder, 'tokens.csv')]
    writeFileSync(tokenFile, `${token},admin,admin,system:masters\n`)
    const started = await StartedProcess.start({
      command: program,
      args: [
        ...etcdFlags,
        '--bind-address=127.0.0.1',
        '--advertise-address=127.0.0.1',
        // The reconciler rejects a loopback address.
        '--endpoint-reconciler-type=none',
        `--secure-port=${port}`,
        `--tls-cert-file=${serving.cert}`,
        `--tls-private-key-file=${serving.key}`,
        `--token-auth-file=${tokenFile}`,
        '--authorization-mode=Node,RBAC',
        '--service-account-issuer=https://kubernetes.default.svc.cluster.local',
        `--service-account-key-file=${signing.cert}`,
        `--service-account-signing-key-file=${signing.key}`,
        '--service-cluster-ip-range=10.96.0.0/12',
      ],
      readyText: 'Serving securely',
      readyTimeoutMs: 90_000,
    })
    const server = new ApiServer(started, authority.identity.cert, port, token, folder)
    await server.ready()
    return server
  }

  get log(): string {
    return this.#process.output
  }

  ready(): Promise<void> {
    const isReady = async () => (await this.send('/readyz')).status === 200
    return waitFor('kube-apiserver is ready', isReady, 90_000)
  }

  /** Sends a GET, or by default a POST if there is an object, and returns the response as a stream. */
  open(path: string, object?: object, method = 'POST'): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const options = {
        host: '127.0.0.1',
        port: this.#port,
        path,
        agent: this.#agent,
        method: object === undefined ? 'GET' : method,
        headers: { authorization: `Bearer ${this.#token}`, 'content-type': 'application/json' },
      }
      request(options, resolve).on('error', reject).end(JSON.stringify(object))
    })
  }

  /** Like {@link open}, but reads the whole response. */
  async send(path: string, object?: object, method?: string): Promise<ApiResponse> {
    const response = await this.open(path, object, method)
    const { statusCode: status, headers } = response
    return { status, warning: headers.warning, body: await text(response) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy()
    await this.#process.kill()
  }
}
