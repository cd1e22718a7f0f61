import { expect, onTestFailed } from 'vitest'
import { type BackupSetup, variablesOf } from '../../support/init-cluster.js'
import { entryPoint } from '../../support/member-process.js'
import { runLine } from '../../support/run-command.js'
import { StartedProcess } from '../../support/started-process.js'
import { prefix } from '../bystanders/bystanders.js'
import { names, Operator, patience } from '../bystanders/operator.js'

export const incidentTimeoutMs = 300_000

/** Runs `recover` on a member's folder, in its own process. */
export function runRecover(folder: string, ...flags: string[]) {
  return runRecoverWith(entryPoint, folder, flags)
}

async function runRecoverWith(program: string, folder: string, flags: string[]) {
  const result = await StartedProcess.run({
    command: process.execPath,
    args: [program, 'recover', '--config-file', `${folder}/metastore.yaml`, ...flags],
    env: { NODE_EXTRA_CA_CERTS: '' },
  })
  onTestFailed(() => console.error(`recover ${flags.join(' ')} in ${folder}:\n${result.output}`))
  return result
}

/** A cluster from `init`, and the writes that must survive whatever a test does to it. */
export class Incident {
  readonly operator: Operator
  /** The build that prepares and recovers members from now on. */
  program: string
  readonly #owed: string[] = []

  private constructor(operator: Operator, program: string) {
    this.program = program
    this.operator = operator
  }

  /** Returns once every member and the backup have a first write. */
  static async start(backup?: BackupSetup, program = entryPoint): Promise<Incident> {
    const incident = new Incident(await Operator.start(program, backup), program)
    await incident.write('a')
    await incident.archived()
    await incident.#expectWrites()
    return incident
  }

  /** Writes a new key through a member. */
  async write(name: string): Promise<void> {
    const key = `${prefix}${String(this.#owed.length).padStart(3, '0')}`
    await this.#asClient(name, `put ${key} kept`)
    this.#owed.push(key)
  }

  /** Waits until the backup has a key, by default the last one written. */
  async archived(key = this.#owed.at(-1)): Promise<void> {
    const line = `export ${prefix} --from ${this.operator.folders.backupUrl}`
    await expect.poll(() => this.operator.run(line), { ...patience, interval: 500 }).toContain(key)
  }

  /** Stops the cluster once the backup has an unwanted write. Returns a time before that write, for `--to`. */
  async stopAfterMistake(): Promise<string> {
    const chosen = new Date()
    await expect.poll(Date.now).toBeGreaterThan(chosen.getTime())
    await this.operator.run(`put ${prefix}mistake unwanted`)
    await this.archived(`${prefix}mistake`)
    for (const name of names) await this.operator.member(name).stop()
    return chosen.toISOString()
  }

  async kill(...killed: string[]): Promise<void> {
    await Promise.all(killed.map((name) => this.operator.member(name).kill()))
  }

  /** Kills members and deletes their data. */
  async lose(...lost: string[]): Promise<void> {
    await this.kill(...lost)
    for (const name of lost) this.operator.folders.wipe(name)
  }

  /** The first of a machine's two commands. */
  async prepare(name: string, ...flags: string[]): Promise<void> {
    const folder = this.operator.folders.path(name)
    const { code, output } = await runRecoverWith(this.program, folder, ['--yes', ...flags])
    expect(code, output).toBe(0)
  }

  /** Both of a machine's commands. The member must then take a write. */
  async recover(name: string, ...flags: string[]): Promise<void> {
    await this.prepare(name, ...flags)
    await this.operator.startMember(name, [], this.program)
    await this.write(name)
  }

  /** Expects a healthy cluster with every write, both now and after an unattended total loss. */
  async expectRecovered(): Promise<void> {
    await this.#expectOneCluster()
    await this.archived()
    await this.lose(...names)
    await Promise.all(names.map((name) => this.operator.startMember(name)))
    await this.#expectOneCluster()
  }

  async #expectOneCluster(): Promise<void> {
    for (const name of names) await this.write(name)
    await this.#expectWrites()
    await this.operator.untilPasses('status --check')
    const { members } = JSON.parse(await this.operator.run('status --json'))
    expect(members.map(({ name }) => name).sort()).toEqual(names)
    expect(members.map(({ role }) => role).sort()).toEqual(['follower', 'follower', 'leader'])
  }

  async #expectWrites(): Promise<void> {
    for (const name of names) {
      const keys = await this.#asClient(name, `get ${prefix} --prefix --keys-only`)
      expect(keys.trim().split('\n'), `the keys of ${name}`).toEqual(this.#owed)
    }
  }

  /** Uses a restricted user, so its permissions must survive too. */
  async #asClient(name: string, line: string): Promise<string> {
    const { path, host, port } = this.operator.folders
    const { code, out, err } = await runLine(line, {
      ...variablesOf(path('shop/env')),
      ETCDCTL_ENDPOINTS: `https://${host(name)}:${port}`,
    })
    expect(code, `${line} on ${name}\n${err}`).toBe(0)
    return out
  }
}
