import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, onTestFailed, onTestFinished } from 'vitest'
import { read } from '../../docs/pages.js'
import { hostFlags } from '../../support/hosts.js'
import { type BackupSetup, createCluster, variablesOf } from '../../support/init-cluster.js'
import { entryPoint } from '../../support/member-process.js'
import { runLine } from '../../support/run-command.js'
import { StartedProcess } from '../../support/started-process.js'
import type { Access } from './bystander.js'
import { type Bystanders, prefix } from './bystanders.js'

export const names = ['a', 'b', 'c']
export const patience = { timeout: 60_000, interval: 200 }

/** Like etcd, a member that stops ends all its streams, including one that has only just arrived. */
const cutWatch = /^grpc-js watch: .*server stopped/

type Folders = Awaited<ReturnType<typeof createCluster>>

/** Runs a cluster from `init` as real processes, and takes each step as soon as the manual allows. */
export class Operator {
  readonly folders: Folders
  readonly #members = new Map<string, StartedProcess>()

  private constructor(folders: Folders) {
    this.folders = folders
  }

  /** Follows "Go to production". The members run until the test finishes. */
  static async start(
    program = entryPoint,
    backup: BackupSetup = {},
    members = names,
  ): Promise<Operator> {
    const operator = new Operator(await createCluster(members, backup))
    onTestFinished(async () => {
      await Promise.all([...operator.#members.values()].map((member) => member.kill()))
    })
    await Promise.all(members.map((name) => operator.startMember(name, [], program)))
    await operator.untilPasses('status --check')
    await operator.run(`user add shop --cert-only --write ${prefix}`)
    await operator.folders.setUp('cert client shop')
    return operator
  }

  get access(): Access {
    const env = variablesOf(this.folders.path('shop/env'))
    const urls = env.ETCDCTL_ENDPOINTS.split(',')
    return { urls, ca: env.ETCDCTL_CACERT, cert: env.ETCDCTL_CERT, key: env.ETCDCTL_KEY }
  }

  member(name: string): StartedProcess {
    return this.#members.get(name)
  }

  async leader(): Promise<string> {
    await this.untilPasses('status')
    const { members } = JSON.parse(await this.run('status --json'))
    return members.find(({ role }) => role === 'leader').name
  }

  /** Runs a command as the administrator. It must succeed. */
  async run(line: string): Promise<string> {
    const { code, out, err } = await runLine(line, variablesOf(this.folders.path('admin/env')))
    expect(code, `${line}\n${out}${err}`).toBe(0)
    return out
  }

  /** Starts a member from its folder, and waits for its `/readyz`. */
  async startMember(name: string, flags: string[] = [], program = entryPoint): Promise<void> {
    const { host, port } = this.folders
    await this.launch(name, flags, program)
    const readiness = async () => (await fetch(`http://${host(name)}:${port + 2}/readyz`)).status
    await expect.poll(readiness, patience).toBe(200)
  }

  /** Starts a member that may never become ready. */
  async launch(name: string, flags: string[] = [], program = entryPoint): Promise<StartedProcess> {
    const { path } = this.folders
    const member = await StartedProcess.start({
      command: process.execPath,
      args: [program, '--config-file', path(`${name}/metastore.yaml`), ...hostFlags(), ...flags],
      env: { NODE_EXTRA_CA_CERTS: '' },
      readyText: '',
    })
    this.#members.set(name, member)
    onTestFailed(() => console.error(`the log of ${name}:\n${member.output}`))
    return member
  }

  /**
   * Runs the commands of "Upgrade one member at a time". Every member runs the current build
   * afterwards. Returns the problems that were reported after each member.
   */
  async restartEach(bystanders: Bystanders): Promise<string[][]> {
    const { path } = this.folders
    const problems: string[][] = []
    await this.run(upgradeStep(1).command)
    await this.run(`snapshot save ${path('backup.db')}`)
    await this.untilPasses(upgradeStep(2).command)
    for (const name of names) {
      await bystanders.excusing(cutWatch, async () => {
        expect(await this.member(name).stop('SIGTERM', patience.timeout)).toMatchObject({ code: 0 })
      })
      const { pid } = await this.launch(name)
      // These members share a machine.
      const probe = [entryPoint, ...upgradeStep(5).command.split(' '), `--pid=${pid}`]
      await expect.poll(() => promisify(execFile)(process.execPath, probe), patience).toBeDefined()
      problems.push(await this.#untilExpectedProblems(upgradeStep(6)))
      await bystanders.reconnected()
    }
    await this.untilPasses(upgradeStep(8).command)
    return problems
  }

  /** Waits until the step's command passes, and reports only problems that the step names. */
  async #untilExpectedProblems({ command, text }: ReturnType<typeof upgradeStep>) {
    let ids: string[] = []
    const check = async () => {
      const { code, out, err } = await runLine(command, variablesOf(this.folders.path('admin/env')))
      ids = [...(out + err).matchAll(/(?:warning|critical): .* \((.+)\)$/gm)].map(([, id]) => id)
      return { code, unexpected: ids.filter((id) => !text.includes(`\`${id}\``)) }
    }
    await expect.poll(check, patience).toEqual({ code: 0, unexpected: [] })
    return ids
  }

  async untilPasses(line: string): Promise<void> {
    await expect.poll(() => this.run(line), patience).toBeDefined()
  }
}

/** A numbered step of the upgrade page, and the arguments of its `metastore` command. */
function upgradeStep(number: number) {
  const lines = read('docs/operations/upgrade.md').split('\n')
  const text = lines.find((line) => line.startsWith(`${number}. `))
  return { text, command: /`(?:sudo )?metastore (.+?)`/.exec(text)[1] }
}
