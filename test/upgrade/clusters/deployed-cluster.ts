import { mkdir, rm } from 'node:fs/promises'
import { type Container, kubernetesContainers } from '../../cluster/deploy/containers.js'
import { onLoopback } from '../../cluster/deploy/loopback.js'
import { createBackupDirectory } from '../../support/backup-directory.js'
import type { MemberSpec } from '../../support/cluster-processes.js'
import { StartedProcess } from '../../support/started-process.js'
import { waitFor } from '../../support/wait-for.js'
import { MixedCluster, type Three } from './mixed-cluster.js'

/** The members of deploy/kubernetes.yaml on the loopback interface. A build's flags are added to theirs. */
export class DeployedCluster extends MixedCluster {
  readonly #containers: ReadonlyMap<MemberSpec, Container>

  private constructor(containers: ReadonlyMap<MemberSpec, Container>) {
    const specs: readonly MemberSpec[] = [...containers.keys()]
    super(specs as Three<MemberSpec>, async ({ entryPoint, flags }, spec) => {
      const { args, env } = containers.get(spec) as Container
      createBackupDirectory(flags)
      const started = await StartedProcess.start({
        command: process.execPath,
        args: [entryPoint, ...args, ...flags],
        env: { ...env, NODE_EXTRA_CA_CERTS: '' },
        readyText: 'ready to serve client requests',
      })
      return {
        endpoint: spec.endpoint,
        process: started,
        [Symbol.asyncDispose]: () => started[Symbol.asyncDispose](),
      }
    })
    this.#containers = containers
  }

  /** Does not start any members. */
  static async inFolder(folder: string): Promise<DeployedCluster> {
    const containers = await onLoopback(kubernetesContainers(), folder)
    return new DeployedCluster(new Map(containers.map((each) => [specOf(each), each])))
  }

  /** Waits until every running member passes its probes, which include `/readyz`. */
  async ready(): Promise<void> {
    for (const spec of this.running) {
      for (const url of this.#containerOf(spec).probes)
        await waitFor(`${spec.name} passes ${url}`, async () => (await fetch(url)).ok, 60_000)
    }
  }

  /** Gives a stopped member an empty volume. */
  async discardVolume(spec: MemberSpec): Promise<void> {
    const { mountPath } = this.#containerOf(spec)
    await rm(mountPath, { recursive: true })
    await mkdir(mountPath)
  }

  #containerOf(spec: MemberSpec): Container {
    return this.#containers.get(spec) as Container
  }
}

function specOf({ args, clientPort }: Container): MemberSpec {
  const flagValue = (flag: string) => {
    const found = args.find((arg) => arg.startsWith(`${flag}=`))
    if (found === undefined) throw new Error(`the container has no ${flag}`)
    return found.slice(flag.length + 1)
  }
  return {
    name: flagValue('--name'),
    endpoint: `127.0.0.1:${clientPort}`,
    peerUrl: flagValue('--initial-advertise-peer-urls'),
    dataDirectory: flagValue('--data-dir'),
  }
}
