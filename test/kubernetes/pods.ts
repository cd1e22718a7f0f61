import * as fs from 'node:fs'
import { join } from 'node:path'
import { shellWord } from '../../src/base/encoding/quoting.js'
import { type Container, kubernetesContainers } from '../cluster/deploy/containers.js'
import { loopbackPorts } from '../cluster/deploy/loopback.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { isRoot, type Sandbox, sandbox } from './sandbox.js'

/** The files of each Secret, by its name. */
export type Secrets = Record<string, Record<string, string>>

/**
 * Stands in for the kubelets of a StatefulSet in the namespace `apps`. Ports become free loopback
 * ports, and volumes become folders. Any other path leads to a folder that the pod cannot write to.
 */
export class Pods implements AsyncDisposable {
  readonly ordinals: readonly number[]
  readonly sandbox: Sandbox
  readonly #folder: string
  #spec
  #containers: readonly Container[]
  readonly #portOf: (address: string) => number
  readonly #running = new Map<number, StartedProcess>()

  private constructor(folder: string, spec, containers: Container[], portOf, box: Sandbox) {
    this.ordinals = [...containers.keys()]
    this.sandbox = box
    this.#folder = folder
    this.#spec = spec
    this.#containers = containers
    this.#portOf = portOf
    fs.mkdirSync(join(folder, 'root'), { mode: 0o555 })
    fs.mkdirSync(join(folder, 'bin'))
    const launcher = `#!/bin/sh\nexec ${box.metastore.map(shellWord).join(' ')} "$@"\n`
    fs.writeFileSync(join(folder, 'bin/metastore'), launcher, { mode: 0o755 })
    for (const ordinal of this.ordinals) {
      for (const { path, readOnly } of this.#mounts(ordinal)) {
        if (readOnly) fs.mkdirSync(path, { recursive: true })
        else this.#createVolume(path)
      }
    }
  }

  static async create(statefulSet, service, secrets: Secrets): Promise<Pods> {
    const { path } = await temporaryFolder('pods')
    const { spec } = statefulSet.spec.template
    const containers = kubernetesContainers([statefulSet, service])
    const box = await sandbox(path, spec.securityContext.runAsUser, spec.securityContext.runAsGroup)
    const pods = new Pods(path, spec, containers, await loopbackPorts(containers), box)
    pods.project(secrets)
    return pods
  }

  /** Creates or updates the projected volumes. */
  project(secrets: Secrets): void {
    for (const volume of this.#spec.volumes) {
      if (volume.projected) this.#projectVolume(volume, secrets)
    }
  }

  /** As with a kubelet, one rename swaps all the files. */
  #projectVolume({ name, projected }, secrets: Secrets): void {
    const volume = join(this.#folder, name)
    const version = fs.mkdtempSync(join(volume, '..version-'))
    fs.chmodSync(version, 0o755)
    for (const { secret } of projected.sources) {
      const files = secrets[secret.name]
      const items = secret.items ?? Object.keys(files).map((key) => ({ key, path: key }))
      for (const { key, path } of items) {
        fs.writeFileSync(join(version, path), files[key], { mode: projected.defaultMode })
        if (isRoot) fs.chownSync(join(version, path), 0, this.#spec.securityContext.fsGroup)
        const link = join(volume, path)
        if (!fs.existsSync(link)) fs.symlinkSync(join('..data', path), link)
      }
    }
    fs.symlinkSync(version, join(volume, '..next'))
    fs.renameSync(join(volume, '..next'), join(volume, '..data'))
  }

  /** Applies to the pods that start from now on. */
  update(statefulSet, service): void {
    this.#spec = statefulSet.spec.template.spec
    this.#containers = kubernetesContainers([statefulSet, service])
  }

  /** Starts the pods together, and waits until they pass their probes. */
  async start(ordinals = this.ordinals): Promise<void> {
    await Promise.all(
      ordinals.map(async (ordinal) => {
        await this.launch(ordinal, 'ready to serve client requests')
        await this.ready(ordinal)
      }),
    )
  }

  /** Starts a pod's container, and waits until it logs `readyText`. */
  async launch(ordinal: number, readyText: string): Promise<void> {
    const { command = this.sandbox.metastore } = this.#spec.containers[0]
    const args = this.#containers[ordinal].args.map((text) => this.#move(ordinal, text))
    const options = this.#process(ordinal, [...command, ...args])
    this.#running.set(
      ordinal,
      await StartedProcess.start({ ...options, group: true, readyText, readyTimeoutMs: 90_000 }),
    )
  }

  async ready(ordinal: number): Promise<void> {
    for (const url of this.#containers[ordinal].probes.map((probe) => this.#move(ordinal, probe))) {
      await waitFor(
        url,
        () =>
          fetch(url).then(
            ({ ok }) => ok,
            () => false,
          ),
        90_000,
      )
    }
  }

  /** Returns the exit code. */
  async stop(ordinal: number): Promise<number | null | undefined> {
    const graceMs = 1000 * this.#spec.terminationGracePeriodSeconds
    return (await this.#running.get(ordinal)?.stop('SIGTERM', graceMs))?.code
  }

  /** Kills the pods, and gives them empty volumes. The shared claim stays. */
  async loseVolumes(ordinals = this.ordinals): Promise<void> {
    await Promise.all(ordinals.map((ordinal) => this.#running.get(ordinal)?.kill()))
    for (const { path, isShared } of ordinals.flatMap((ordinal) => this.#mounts(ordinal))) {
      if (isShared) continue
      fs.rmSync(path, { recursive: true })
      this.#createVolume(path)
    }
  }

  /** Like `kubectl exec`. */
  exec(ordinal: number, ...words: string[]) {
    const [program, ...args] = words.map((text) => this.#move(ordinal, text))
    const command = program === 'metastore' ? this.sandbox.metastore : [program]
    return StartedProcess.run(this.#process(ordinal, [...command, ...args]))
  }

  log(ordinal: number): string {
    return this.#running.get(ordinal)?.output ?? ''
  }

  /** The loopback port that stands for one of the pod's. */
  port(ordinal: number, port: number): number {
    return this.#portOf(`${this.#containers[ordinal].host}:${port}`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((started) => started.kill()))
  }

  #process(ordinal: number, words: string[]) {
    const { workingDir = '/' } = this.#spec.containers[0]
    // Paths that a process uses without being told must move too.
    const env = { HOME: '/', TMPDIR: '/tmp', ...this.#containers[ordinal].env }
    const writable = this.#mounts(ordinal).filter(({ readOnly }) => !readOnly)
    const [command, ...args] = [
      ...this.sandbox.wrap(writable.map(({ path }) => path)),
      'env',
      '--ignore-environment',
      `--chdir=${this.#move(ordinal, workingDir)}`,
      ...Object.entries(env).map((pair) => this.#move(ordinal, pair.join('='))),
      `PATH=${join(this.#folder, 'bin')}:/usr/bin:/bin`,
      ...words,
    ]
    return { command, args, cwd: '/' }
  }

  #mounts(ordinal: number): Mount[] {
    return this.#spec.containers[0].volumeMounts.map(({ name, mountPath, readOnly, ...rest }) => {
      // A kubelet never updates a file that is mounted with subPath.
      if (Object.keys(rest).length > 0) throw new Error(`unsupported: ${Object.keys(rest)}`)
      const volume = this.#spec.volumes.find((volume) => volume.name === name)
      const isShared = volume !== undefined && volume.emptyDir === undefined
      const path = join(this.#folder, isShared ? name : `${name}-${ordinal}`)
      return { mountPath, readOnly, isShared, path }
    })
  }

  #createVolume(path: string): void {
    fs.mkdirSync(path, { recursive: true })
    if (isRoot) fs.chownSync(path, 0, this.#spec.securityContext.fsGroup)
    fs.chmodSync(path, 0o2775)
  }

  #move(ordinal: number, text: string): string {
    return text
      .replace(/\/\/([^:/]+):(\d+)/g, (_, name, port) =>
        name === '0.0.0.0' || name === '127.0.0.1'
          ? `//127.0.0.1:${this.port(ordinal, port)}`
          : `//${name}:${this.#portOf(`${name}:${port}`)}`,
      )
      .replace(/(?<=^|=)\/.*/, (path) => {
        const mount = this.#mounts(ordinal).find((each) =>
          `${path}/`.startsWith(`${each.mountPath}/`),
        )
        if (mount === undefined) return join(this.#folder, 'root', path)
        return join(mount.path, path.slice(mount.mountPath.length))
      })
  }
}

interface Mount {
  readonly mountPath: string
  readonly readOnly: boolean | undefined
  /** Whether all pods see the same files. */
  readonly isShared: boolean
  /** The folder on this machine. */
  readonly path: string
}
