import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ClusterService, MaintenanceService } from '../../src/api/generated/services.js'
import { type Address, endpointOf } from '../../src/base/address.js'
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

/** Where one member is, whether or not it runs. */
export interface Seat {
  readonly name: string
  readonly client: Address
  readonly peer: Address
}

export interface MemberOptions {
  readonly seat: Seat
  /** The value of `--initial-cluster`. */
  readonly initialCluster: string
  /** Holds the data of each member in a folder of its own. */
  readonly folder: string
  readonly flags: readonly string[]
  /** Whether it was added to a cluster that runs. */
  readonly isAdded?: boolean
  readonly guard: Guard
  readonly onLine: (line: string) => void
  readonly onEnd: (end: ProcessEnd) => void
}

/** What one process of a member said of itself. */
interface StatusAnswer {
  readonly process: MemberProcess | undefined
  /** Undefined: it did not answer. */
  readonly status: StatusResponse | undefined
}

/** One member of the cluster, which can end and be started again. */
export class Member {
  readonly name: string
  /** Where clients reach it, such as `127.0.0.1:2379`. */
  readonly endpoint: string
  readonly #options: MemberOptions
  readonly #client: MemberClient
  /** Says how it joins the cluster when it has no data. */
  #joining: readonly string[]
  #id: bigint | undefined
  #process: MemberProcess | undefined
  #status: StatusResponse | undefined

  constructor(options: MemberOptions) {
    this.#options = options
    this.#joining = options.isAdded === true ? ['--initial-cluster-state', 'existing'] : []
    this.name = options.seat.name
    this.endpoint = endpointOf(options.seat.client)
    this.#client = new MemberClient(options.seat.client)
  }

  /** Undefined while it does not run. */
  get pid(): number | undefined {
    return this.#process?.pid
  }

  /** What it last said of itself; undefined while it does not answer. */
  get status(): StatusResponse | undefined {
    return this.#status
  }

  /** Whether it says so itself. */
  get leads(): boolean {
    const { leader, header } = this.#status ?? {}
    return leader !== undefined && leader !== 0n && leader === header?.memberId
  }

  /** Starts it where it does not run. */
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

  /** SIGKILL. */
  async kill(): Promise<void> {
    this.#process?.kill()
    await this.#process?.ended
  }

  /** SIGTERM. */
  async stop(): Promise<void> {
    await this.#process?.stop()
  }

  /** Asks the member for its status. {@link status} changes only when the answer is given to {@link noteStatus}. */
  async askStatus(): Promise<StatusAnswer> {
    const process = this.#process
    if (process === undefined) return { process, status: undefined }
    const status = await this.#client
      .call(MaintenanceService.status, StatusRequest.create(), statusTimeoutMs)
      // It does not serve yet, or no longer.
      .catch(() => undefined)
    return { process, status }
  }

  /** Stores the answer, unless the process that gave it has ended. */
  noteStatus({ process, status }: StatusAnswer): void {
    if (this.#process !== process) return
    this.#status = status
    this.#id = status?.header?.memberId ?? this.#id
  }

  /** Lets it lose its data, and take its own place again as a new member. */
  async replace(): Promise<void> {
    await this.kill()
    await this.deleteData()
    this.#joining = ['--replace', this.name]
    this.start()
  }

  async deleteData(): Promise<void> {
    await rm(join(this.#options.folder, this.name), { recursive: true, force: true, maxRetries: 5 })
  }

  /** Asks it to make room for a member that is to join. */
  async add({ peer }: Seat): Promise<void> {
    const peerUrls = [`http://${endpointOf(peer)}`]
    const request = MemberAddRequest.create({ peerUrls, isLearner: true })
    await this.#client.call(ClusterService.memberAdd, request, changeTimeoutMs)
  }

  /** Asks it to remove a member, which may have ended. */
  async remove(member: Member): Promise<void> {
    if (member.#id === undefined) throw new Error(`${member.name} has never answered`)
    await this.#client.call(ClusterService.memberRemove, { id: member.#id }, changeTimeoutMs)
  }

  /** Asks it, the leader, to let `successor` lead. */
  async moveLeader(successor: Member): Promise<void> {
    const targetId = successor.status?.header?.memberId
    if (targetId === undefined) throw new Error(`${successor.name} does not answer`)
    const request = MoveLeaderRequest.create({ targetId })
    await this.#client.call(MaintenanceService.moveLeader, request, moveTimeoutMs)
  }

  close(): void {
    this.#client.close()
  }

  #arguments(): string[] {
    const { seat, initialCluster, folder, flags } = this.#options
    const clientUrl = `http://${this.endpoint}`
    const peerUrl = `http://${endpointOf(seat.peer)}`
    return [
      ...['--name', seat.name, '--data-dir', join(folder, seat.name), '--log-format', 'json'],
      ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
      ...['--listen-peer-urls', peerUrl, '--initial-advertise-peer-urls', peerUrl],
      ...['--initial-cluster', initialCluster, '--auto-promote', ...this.#joining],
      ...flags,
    ]
  }
}
