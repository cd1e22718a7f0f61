import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../src/embed/testing/free-ports.js'
import { Authority, writeIdentity } from '../support/certificates.js'
import { hostFlags } from '../support/hosts.js'
import { type CertificateFiles, entryPoint } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { waitFor } from '../support/wait-for.js'

/** What kubeadm adds for etcd before 3.6, and since. */
const oldFlags = [
  '--experimental-initial-corrupt-check=true',
  '--experimental-watch-progress-notify-interval=5s',
]
const newFlags = ['--feature-gates=InitialCorruptCheck=true', '--watch-progress-notify-interval=5s']

/** What runs in a member's pod. A migration keeps the flags of Debian's etcd 3.4. */
type Program = 'metastore' | 'etcd' | 'migration'

export interface KubeadmMember {
  readonly name: string
  readonly clientUrl: string
  readonly peerUrl: string
  readonly metricsUrl: string
}

/** Three members with the flags of kubeadm's etcd pod, and mutual TLS for clients and peers. */
export class KubeadmCluster implements AsyncDisposable {
  readonly members: readonly KubeadmMember[]
  readonly caFile: string
  readonly client: CertificateFiles
  readonly #folder: string
  readonly #authority: Authority
  readonly #running = new Map<KubeadmMember, StartedProcess>()

  private constructor(
    folder: string,
    ports: readonly number[],
    authority: Authority,
    client: CertificateFiles,
  ) {
    this.#authority = authority
    this.#folder = folder
    this.caFile = writeIdentity(folder, 'etcd-ca', this.#authority.identity).cert
    this.client = client
    this.members = [0, 1, 2].map((index) => ({
      name: `control-plane-${index}`,
      clientUrl: `https://127.0.0.1:${ports[3 * index]}`,
      peerUrl: `https://127.0.0.1:${ports[3 * index + 1]}`,
      metricsUrl: `http://127.0.0.1:${ports[3 * index + 2]}`,
    }))
  }

  static async start(folder: string, program: Program = 'metastore'): Promise<KubeadmCluster> {
    const authority = await Authority.create('etcd-ca')
    const client = await issue(folder, authority, 'kube-apiserver-etcd-client')
    const cluster = new KubeadmCluster(folder, await freePorts(9), authority, client)
    await Promise.all(cluster.members.map((member) => cluster.start(member, program)))
    return cluster
  }

  get endpoints(): string {
    return this.members.map(({ clientUrl }) => clientUrl).join(',')
  }

  /** The flags with which etcdctl and metastore's commands connect. */
  get clientFlags(): string[] {
    const { cert, key } = this.client
    return [
      `--endpoints=${this.endpoints}`,
      `--cacert=${this.caFile}`,
      `--cert=${cert}`,
      `--key=${key}`,
    ]
  }

  get apiServerFlags(): string[] {
    return [
      `--etcd-servers=${this.endpoints}`,
      `--etcd-cafile=${this.caFile}`,
      `--etcd-certfile=${this.client.cert}`,
      `--etcd-keyfile=${this.client.key}`,
    ]
  }

  /** Starts a member and waits until it passes kubeadm's probes. The first has the old flags. */
  async start(member: KubeadmMember, program: Program = 'metastore'): Promise<void> {
    const server = await issue(this.#folder, this.#authority, `${member.name}-server`)
    const peer = await issue(this.#folder, this.#authority, `${member.name}-peer`)
    const isEtcd = program === 'etcd'
    const started = await StartedProcess.start({
      command: isEtcd ? 'etcd' : process.execPath,
      args: [
        ...(isEtcd ? [] : [entryPoint, ...hostFlags()]),
        ...this.#identityFlags(member),
        `--advertise-client-urls=${member.clientUrl}`,
        `--listen-client-urls=${member.clientUrl}`,
        `--listen-metrics-urls=${member.metricsUrl}`,
        `--listen-peer-urls=${member.peerUrl}`,
        `--cert-file=${server.cert}`,
        `--key-file=${server.key}`,
        '--client-cert-auth=true',
        `--trusted-ca-file=${this.caFile}`,
        `--peer-cert-file=${peer.cert}`,
        `--peer-key-file=${peer.key}`,
        '--peer-client-cert-auth=true',
        `--peer-trusted-ca-file=${this.caFile}`,
        '--snapshot-count=10000',
        ...(member === this.members[0] || program !== 'metastore' ? oldFlags : newFlags),
        ...(program === 'migration' ? ['--migrate-from-etcd', '--anonymous-client-urls'] : []),
      ],
      readyText: 'ready to serve client requests',
    })
    this.#running.set(member, started)
    for (const probe of isEtcd ? ['health'] : ['livez', 'readyz']) {
      const url = `${member.metricsUrl}/${probe}`
      await waitFor(url, async () => (await fetch(url)).ok)
    }
  }

  /** With authentication on, etcd's JSON gateway rejects a certificate that has a common name. */
  async issueNameless(): Promise<CertificateFiles> {
    return writeIdentity(this.#folder, 'nameless', await this.#authority.issue({ commonName: '' }))
  }

  /** Returns the exit code. */
  async stop(member: KubeadmMember, signal: NodeJS.Signals): Promise<number | null | undefined> {
    const end = await this.#running.get(member)?.stop(signal)
    this.#running.delete(member)
    return end?.code
  }

  async leader(): Promise<KubeadmMember> {
    let leader: KubeadmMember | undefined
    await waitFor('a leader', async () => {
      for (const member of this.#running.keys()) {
        const metrics = await (await fetch(`${member.metricsUrl}/metrics`)).text()
        if (/^etcd_server_is_leader 1$/m.test(metrics)) leader = member
      }
      return leader !== undefined
    })
    return leader as KubeadmMember
  }

  save(file: string): Promise<void> {
    return snapshot('save', file, ...this.clientFlags)
  }

  /** Kills all members, deletes their data, and starts them from a snapshot. */
  async restore(file: string): Promise<void> {
    await this[Symbol.asyncDispose]()
    await Promise.all(
      this.members.map((member) => {
        rmSync(join(this.#folder, member.name), { recursive: true })
        return snapshot('restore', file, ...this.#identityFlags(member))
      }),
    )
    await Promise.all(this.members.map((member) => this.start(member)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => this.stop(member, 'SIGKILL')))
  }

  #identityFlags({ name, peerUrl }: KubeadmMember): string[] {
    return [
      `--name=${name}`,
      `--data-dir=${join(this.#folder, name)}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=${this.members.map((member) => `${member.name}=${member.peerUrl}`)}`,
    ]
  }
}

async function issue(folder: string, authority: Authority, commonName: string) {
  return writeIdentity(folder, commonName, await authority.issue({ commonName }))
}

async function snapshot(...args: string[]): Promise<void> {
  const { code, output } = await StartedProcess.run({
    command: process.execPath,
    args: [entryPoint, 'snapshot', ...args],
  })
  if (code !== 0) throw new Error(`snapshot ${args[0]} failed:\n${output}`)
}
