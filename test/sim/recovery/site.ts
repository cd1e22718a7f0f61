import { setImmediate } from 'node:timers/promises'
import {
  type Recovery,
  type RecoveryRequest,
  recover,
} from '../../../src/extras/recovery/recover/recover.js'
import type { PartitionGroups } from '../../../src/topics/partitions/index.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import {
  clusterFlags,
  configurationOf,
  dataDirectory,
  peerUrlOf,
  type SimulatedMachine,
} from '../world/machine.js'
import type { MachineDisk } from '../world/machine-disk.js'
import { Backup, keyFile, writtenRange } from './backup.js'

/** A continuous backup, its encryption, `init`'s automatic repairs, a separate WAL disk, loopback peer URLs, users, owners among them, topics, connected programs, and wrong clocks with `--to TIME`. */
export const features = [
  'backup',
  'keys',
  'auto',
  'wal',
  'loopback',
  'users',
  'owners',
  'topics',
  'programs',
  'clocks',
] as const
export type Feature = (typeof features)[number]

/** Signs the tokens of the owner's job. */
export const jobIssuer = 'https://ci.example'

export interface Setup {
  readonly size: number
  readonly features: readonly Feature[]
}

/** Empty if the command was killed. */
export type CommandResult = Partial<Recovery> & { readonly error?: Error }

/** Preallocating and scanning WAL segments of the usual size would dominate the run time. */
const tuning = { storage: { segmentBytes: 32 * 1024 } }

export const machineNames = [...'abcde']

export function loopbackHostOf(name: string): string {
  return `127.0.0.${machineNames.indexOf(name) + 1}`
}

/** The machines of one cluster, by member name. Time must pass through its methods. */
export class Site {
  readonly cluster: SimulatedCluster
  readonly backup: Backup
  /** The members, as the operator knows them. */
  names: readonly string[]
  /** When the network or the access to the backup last changed. */
  changedMs = 0
  /** Where the members archive from their next start on. */
  backupUrl = bucketUrl
  readonly launches = new Map<string, { atMs: number; logged: number }>()
  /** How far each member's wall clock is ahead. */
  readonly clockErrorsMs = new Map<string, number>()
  /** Called at the moment that a member opens its client port. */
  onOpen: (name: string) => void = () => {}
  /** Called when a member deletes a replica that has moved to another. */
  onMoved: (name: string, groupId: bigint) => void = () => {}
  readonly #partitions = new WeakMap<object, PartitionGroups>()
  readonly #hosts = new Map<string, string>()
  readonly #ports = new Map<string, unknown>()
  /** The machines that were set up for an existing cluster. */
  readonly #enlisted = new Set<string>()
  #cutOff: readonly string[] = []
  #added = 0

  constructor(
    readonly setup: Setup,
    seed: number,
    readonly note: (line: string) => void,
  ) {
    this.names = machineNames.slice(0, setup.size)
    this.cluster = new SimulatedCluster({ names: this.names, seed })
    this.backup = new Backup(this.cluster.bucket, this.has('keys'))
  }

  has(feature: Feature): boolean {
    return this.setup.features.includes(feature)
  }

  get nowMs(): number {
    return this.cluster.clock.nowMs()
  }

  machine(name: string): SimulatedMachine {
    const firstHost = this.has('loopback') ? loopbackHostOf(name) : name
    return this.cluster.machine(this.#hosts.get(name) ?? firstHost)
  }

  store(name: string) {
    return this.machine(name).port?.services.store
  }

  /** Takes no simulated time, and so is empty while the member holds requests back. */
  async #members(name: string) {
    const listed = this.store(name)
      ?.members()
      .catch(() => undefined)
    return (await Promise.race([listed, setImmediate()])) ?? []
  }

  /** What a running member holds, even without a quorum. Takes no simulated time either. */
  async storedKeys(name: string): Promise<string[]> {
    const read = this.store(name)
      ?.range({ ...writtenRange, serializable: true, keysOnly: true })
      .catch(() => undefined)
    return (await Promise.race([read, setImmediate()]))?.kvs.map(({ key }) => String(key)) ?? []
  }

  async voters(name: string): Promise<bigint[]> {
    const members = await this.#members(name)
    return members.filter(({ isLearner }) => !isLearner).map(({ id }) => id)
  }

  /** The flags that name neither addresses nor a backup. */
  get commonFlags(): string[] {
    const wal = this.has('wal') ? ['--wal-dir=/wal/member'] : []
    const issuer = `--login-issuer=issuer=${jobIssuer},audience=site,jwks-file=/keys.json`
    const logins = this.has('owners') ? [issuer] : []
    return ['--heartbeat-interval=250', '--election-timeout=1250', ...wal, ...logins]
  }

  flagsOf(name: string): string[] {
    const members = this.names.map((each) => `${each}=${peerUrlOf(this.machine(each).name)}`)
    const flags = [...clusterFlags(this.machine(name).name, this.names), ...this.commonFlags]
    flags.push(`--name=${name}`, `--initial-cluster=${members}`)
    if (this.#enlisted.has(name)) flags.push('--initial-cluster-state=existing')
    if (this.has('auto')) flags.push('--auto-replace', '--auto-promote')
    if (!this.has('backup')) return flags
    if (this.has('keys')) flags.push(`--backup-key-file=${keyFile}`)
    flags.push(`--backup-directory=${this.backupUrl}`)
    return [...flags, '--backup-segment-interval=1s', ...this.backup.flags]
  }

  launch(name: string, ...flags: string[]): void {
    const machine = this.machine(name)
    if (machine.process) return
    this.backup.giveKeys(machine.disk)
    this.launches.set(name, { atMs: this.nowMs, logged: this.cluster.logs(machine.name).length })
    const wrapPartitions = (groups: PartitionGroups) => {
      const remove = groups.remove.bind(groups)
      groups.remove = (id, reason) => {
        if (reason !== 'unexplained') this.onMoved(name, id)
        return remove(id, reason)
      }
      if (machine.process) this.#partitions.set(machine.process, groups)
      return groups
    }
    machine.start([...this.flagsOf(name), ...flags], {
      tuning: { ...tuning, wrapPartitions },
      dateOffsetMs: () => this.clockErrorsMs.get(name) ?? 0,
    })
  }

  partitionsOf(name: string): PartitionGroups | undefined {
    return this.#partitions.get(this.machine(name).process)
  }

  async stop(names: Iterable<string>): Promise<void> {
    for (const name of names) await this.complete(this.machine(name).stop())
  }

  /** Sets up a machine for a new member. The others get the new list at their next start. */
  enlist(name: string): void {
    this.names = [...this.names, name].sort()
    this.#enlisted.add(name)
    this.machine(name)
    this.partition(this.#cutOff)
  }

  retire(name: string): void {
    this.names = this.names.filter((each) => each !== name)
  }

  /** Moves the member's disk to a machine with another address. */
  move(name: string): void {
    const old = this.machine(name)
    old.kill()
    this.#hosts.set(name, `${name}${++this.#added}`)
    this.machine(name).disk = old.disk
    this.partition(this.#cutOff)
  }

  /** Whether its cluster lists a former address. Simulated Raft messages still reach it. */
  async isMisplaced(name: string): Promise<boolean> {
    const members = await this.#members(name)
    return !members.some(({ peerUrls }) => peerUrls.includes(peerUrlOf(this.machine(name).name)))
  }

  /** False if a run has stopped before it left anything for the next start. */
  hasOpenRecord(name: string): boolean {
    const { disk } = this.machine(name)
    const path = `${dataDirectory}/recovery.json`
    return disk.has(path) && !String(disk.file(path).read(Infinity, 0)).includes('"done"')
  }

  hasMoved(name: string): boolean {
    return this.#hosts.has(name)
  }

  partition(names: readonly string[]): void {
    this.#cutOff = names
    this.changedMs = this.nowMs
    this.cluster.heal()
    this.cluster.partition(...names.map((name) => this.machine(name).name))
  }

  reaches(one: string, other: string): boolean {
    return this.#cutOff.includes(one) === this.#cutOff.includes(other)
  }

  setBackupAccess(access: Backup['access']): void {
    this.backup.access = access
    this.changedMs = this.nowMs
  }

  /** A machine that reaches no member. An offline one cannot reach the backup either. */
  addMachine(kind: 'trial' | 'offline', disk?: MachineDisk): SimulatedMachine {
    const machine = this.cluster.addIsolatedMachine(`${kind}${++this.#added}`)
    if (disk) machine.disk = this.cluster.copyOf(disk)
    return machine
  }

  recoverOn(
    machine: SimulatedMachine,
    flags: readonly string[],
    request: RecoveryRequest,
  ): Promise<CommandResult> {
    this.backup.giveKeys(machine.disk)
    return machine
      .runCommand((environment) => recover(configurationOf(flags), environment, request))
      .then(
        (recovery) => recovery ?? {},
        (error) => ({ error }),
      )
  }

  /** The error with which the member exited, or its latest hint. */
  adviceOf(name: string): string {
    const { failure, name: host } = this.machine(name)
    const lines = this.cluster.logs(host).slice(this.launches.get(name)?.logged)
    const line = lines.findLast(({ fields }) => fields.hint)
    const hint = line && `${line.message} (${line.fields.missing ?? ''}): ${line.fields.hint}`
    const text = failure?.message ?? hint ?? ''
    return text.replace(/ --name .*?( --from .*)?$/gm, '$1')
  }

  /** What `status --check` reports. Undefined if the member does not respond. */
  async findings(name: string) {
    const status = await this.attempt(this.machine(name).port?.services.statuses.survey(), 10_000)
    return status?.problems.findings
  }

  hasLeader(name: string): boolean {
    const id = this.store(name)?.getRaftStatus().leaderId
    if (!id) return false
    return this.names.some((each) => {
      const status = this.store(each)?.getRaftStatus()
      return status?.nodeId === id && status.state === 'leader' && this.reaches(name, each)
    })
  }

  /** Waits until every running member votes and has a leader, or the time is up. */
  async settle(limitMs = 4000, names = this.names): Promise<void> {
    const isSettled = async (name: string) =>
      !this.machine(name).process ||
      (this.hasLeader(name) &&
        (await this.voters(name)).includes(this.store(name)?.getRaftStatus().nodeId))
    for (let ms = 0; ms < limitMs; ms += 100) {
      if ((await Promise.all(names.map(isSettled))).every(Boolean)) return
      await this.wait(100)
    }
  }

  async wait(limitMs: number, isOver: () => boolean = () => false): Promise<void> {
    let isLate = false
    const timer = this.cluster.clock.schedule(limitMs, () => {
      isLate = true
    })
    await this.cluster.until(() => {
      for (const name of this.names) {
        const { port } = this.machine(name)
        if (port === undefined || port === this.#ports.get(name)) continue
        this.#ports.set(name, port)
        this.onOpen(name)
      }
      return isLate || isOver()
    }, limitMs + 1)
    timer.cancel()
  }

  /** Returns undefined if the promise rejects, or takes too long. */
  attempt<T>(promise: Promise<T> | undefined, limitMs: number): Promise<T | undefined> {
    return this.complete(Promise.resolve(promise), limitMs).catch(() => undefined)
  }

  async complete<T>(promise: Promise<T>, limitMs = 120_000): Promise<T> {
    let isOver = false
    const finish = () => {
      isOver = true
    }
    promise.then(finish, finish)
    await this.wait(limitMs, () => isOver)
    if (!isOver) throw new Error('a command or a shutdown hangs')
    return promise
  }
}
