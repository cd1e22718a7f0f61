import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type Address, endpointOf } from '../../src/base/network/address.js'
import { ClusterService, MaintenanceService } from '../../src/wire/generated/services.js'
import {
  MemberAddRequest,
  MoveLeaderRequest,
  StatusRequest,
  type StatusResponse,
} from '../../src/wire/index.js'
import type { Guard } from './guard.js'
import { MemberClient } from './member-client.js'
import { MemberProcess, type ProcessEnd } from './member-process.js'

const program = fileURLToPath(new URL('../../dist/main.js', import.meta.url))
const statusTimeoutMs = 1000
const moveTimeoutMs = 10_000
const changeTimeoutMs = 10_000

/** A member's name and addresses. */
export interface MemberSpec {
  readonly name: string
  readonly client: Address
  readonly peer: Address
}

export interface LocalMemberOptions {
  readonly spec: MemberSpec
  /** The value of `--initial-cluster`. */
  readonly initialCluster: string
  /** The parent of the members' data directories. */
  readonly folder: string
  readonly flags: readonly string[]
  /** Whether the member joins an existing cluster. */
  readonly isAdded?: boolean
  readonly guard: Guard
  readonly onLine: (line: string) => void
  readonly onEnd: (end: ProcessEnd) => void
}

/** A status response and the process that sent it. */
interface StatusReport {
  readonly process: MemberProcess | undefined
  /** Undefined if the member did not respond. */
  readonly status: StatusResponse | undefined
}

/** A local cluster member that can be stopped and restarted. */
export class LocalMember {
  readonly name: string
  /** The client address, such as `127.0.0.1:2379`. */
  readonly endpoint: string
  readonly #options: LocalMemberOptions
  readonly #client: MemberClient
  /** Flags that control how the member joins when it has no data. */
  #joining: readonly string[]
  #id: bigint | undefined
  #process: MemberProcess | undefined
  #status: StatusResponse | undefined

  constructor(options: LocalMemberOptions) {
    this.#options = options
    this.#joining = options.isAdded === true ? ['--initial-cluster-state', 'existing'] : []
    this.name = options.spec.name
    this.endpoint = endpointOf(options.spec.client)
    this.#client = new MemberClient(options.spec.client)
  }

  /** Undefined while the member is not running. */
  get pid(): number | undefined {
    return this.#process?.pid
  }

  /** The latest status. Undefined while the member is not responding. */
  get status(): StatusResponse | undefined {
    return this.#status
  }

  /** Whether the member reports itself as the leader. */
  get isLeader(): boolean {
    const { leader, header } = this.#status ?? {}
    return leader !== undefined && leader !== 0n && leader === header?.memberId
  }

  /** Starts the member unless it is already running. */
  start(): void {
    if (this.#process !== undefined) return
    const { guard, onLine, onEnd } = this.#options
    const process = new MemberProcess({ program, args: this.#arguments(), guard, onLine })
    this.#process = process
    void process.ended.then((end) => {
      this.#process = undefined
      this.#status = undefined
      this.#client.close()
      onEnd(end)
    })
  }

  /** Sends SIGKILL and waits for the exit. */
  async kill(): Promise<void> {
    this.#process?.kill()
    await this.#process?.ended
  }

  /** Sends SIGTERM and waits for the exit. */
  async stop(): Promise<void> {
    await this.#process?.stop()
  }

  /**
   * Requests the member's status. {@link status} changes only when the result is passed to
   * {@link noteStatus}.
   */
  async fetchStatus(): Promise<StatusReport> {
    const process = this.#process
    if (process === undefined) return { process, status: undefined }
    const status = await this.#client
      .call(MaintenanceService.status, StatusRequest.create(), statusTimeoutMs)
      // The member is starting or shutting down.
      .catch(() => undefined)
    return { process, status }
  }

  /** Stores the status, unless the process that sent it has since exited. */
  noteStatus({ process, status }: StatusReport): void {
    if (this.#process !== process) return
    this.#status = status
    this.#id = status?.header?.memberId ?? this.#id
  }

  /** Deletes the member's data and restarts it as its own replacement. */
  async replace(): Promise<void> {
    await this.kill()
    await this.deleteData()
    this.#joining = ['--replace', this.name]
    this.start()
  }

  async deleteData(): Promise<void> {
    await rm(join(this.#options.folder, this.name), { recursive: true, force: true, maxRetries: 5 })
  }

  /** Adds a learner to the cluster through this member. */
  async add({ peer }: MemberSpec): Promise<void> {
    const peerUrls = [`http://${endpointOf(peer)}`]
    const request = MemberAddRequest.create({ peerUrls, isLearner: true })
    await this.#client.call(ClusterService.memberAdd, request, changeTimeoutMs)
  }

  /** Removes `member`, which need not be running, through this member. */
  async remove(member: LocalMember): Promise<void> {
    if (member.#id === undefined)
      throw new Error(
        `cannot remove ${member.name}: its ID is unknown because it has never responded`,
      )
    await this.#client.call(ClusterService.memberRemove, { id: member.#id }, changeTimeoutMs)
  }

  /** Transfers leadership from this member to `successor`. */
  async moveLeader(successor: LocalMember): Promise<void> {
    const targetId = successor.status?.header?.memberId
    if (targetId === undefined) throw new Error(`${successor.name} is not responding`)
    const request = MoveLeaderRequest.create({ targetId })
    await this.#client.call(MaintenanceService.moveLeader, request, moveTimeoutMs)
  }

  close(): void {
    this.#client.close()
  }

  #arguments(): string[] {
    const { spec, initialCluster, folder, flags } = this.#options
    const clientUrl = `http://${this.endpoint}`
    const peerUrl = `http://${endpointOf(spec.peer)}`
    return [
      '--name',
      spec.name,
      '--data-dir',
      join(folder, spec.name),
      '--log-format',
      'json',
      '--listen-client-urls',
      clientUrl,
      '--advertise-client-urls',
      clientUrl,
      '--listen-peer-urls',
      peerUrl,
      '--initial-advertise-peer-urls',
      peerUrl,
      '--initial-cluster',
      initialCluster,
      '--auto-promote',
      ...this.#joining,
      ...flags,
    ]
  }
}
