import { rm } from 'node:fs/promises'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { ClusterService } from '../../../src/wire/generated/services.js'
import { MemberAddRequest } from '../../../src/wire/index.js'
import { type ServerProcess, startMember } from '../../support/member-process.js'
import { RawClient } from '../../support/raw-client.js'
import { waitFor } from '../../support/wait-for.js'
import { type SmallDisk, smallDisk } from '../small-disk.js'
import { addressOf, Links } from './links.js'

const preloads = ['own-address', 'version'].flatMap((name) => [
  '--import',
  new URL(`./${name}-preload.js`, import.meta.url).href,
])

/** Far more than the members write in one run. */
const diskMebibytes = 192

/** The file descriptor limit of each member: low enough for idle connections to reach it. */
export const descriptorLimit = 256

/** The startup timeout, with slack for a busy machine. */
const readyTimeoutMs = 60_000

/** How much of a member's output is shown on failure. */
const keptCharacters = 5000

/** A cluster member, running or stopped. */
export interface Member {
  readonly number: number
  readonly name: string
  /** The client address. */
  readonly endpoint: string
  readonly client: RawClient
  readonly listenPort: number
  readonly peerUrl: string
  readonly disk: SmallDisk
  readonly dataDirectory: string
}

/** The member processes of a cluster with changing membership. */
export class Roster implements AsyncDisposable {
  readonly links = new Links()
  /** In the order they joined. */
  readonly members: Member[] = []
  /** The number of processes terminated by {@link kill}. */
  kills = 0
  readonly #running = new Map<Member, ServerProcess>()
  readonly #disks: SmallDisk[] = []
  /** The number of upgrades of each member. */
  readonly #upgrades = new Map<Member, number>()
  #count = 0

  static async start(count: number): Promise<Roster> {
    const roster = new Roster()
    try {
      for (let at = 0; at < count; at++) roster.members.push(await roster.#newMember())
      await Promise.all(roster.members.map((member) => roster.start(member)))
      return roster
    } catch (error) {
      await roster[Symbol.asyncDispose]()
      throw error
    }
  }

  isRunning(member: Member): boolean {
    return this.#running.get(member)?.process.running === true
  }

  async start(member: Member, ...flags: readonly string[]): Promise<void> {
    const { name, dataDirectory, number, peerUrl, listenPort } = member
    const started = await startMember({
      engine: 'level',
      name,
      dataDirectory,
      readyTimeoutMs,
      descriptorLimit,
      port: Number(member.endpoint.split(':')[1]),
      nodeFlags: preloads,
      environment: {
        ...member.disk.environment,
        METASTORE_TEST_ADDRESS: addressOf(number),
        METASTORE_TEST_VERSION: `9.${this.#upgrades.get(member) ?? 0}.0`,
      },
      flags: [
        '--listen-peer-urls',
        `http://127.0.0.1:${listenPort}`,
        '--initial-advertise-peer-urls',
        peerUrl,
        '--initial-cluster',
        this.members.map((each) => `${each.name}=${each.peerUrl}`).join(),
        '--corrupt-check-time',
        '10s',
        '--compact-hash-check-time',
        '5s',
        '--snapshot-catchup-entries',
        '500',
        '--max-learners',
        '2',
        ...flags,
      ],
    })
    this.#running.set(member, started)
  }

  /** The tail of each member's output since its last start. */
  get lastLines(): string {
    return [...this.#running]
      .map(([{ name }, { process }]) => `--- ${name}\n${process.output.slice(-keptCharacters)}`)
      .join('\n')
  }

  /** Sends SIGKILL. */
  async kill(member: Member): Promise<void> {
    if (this.isRunning(member)) this.kills++
    await this.#running.get(member)?.process.kill()
  }

  async stop(member: Member): Promise<void> {
    await this.#running.get(member)?.process.stop()
    await this.#mustHaveEndedItself(member)
  }

  /** Sends SIGTERM to a healthy member, which must exit with code 0, and starts it again. */
  async restart(member: Member): Promise<void> {
    await this.stop(member)
    const process = this.#running.get(member)?.process
    const code = (await process?.ended)?.code
    if (code !== 0) {
      const lastLines = process?.output.slice(-keptCharacters)
      throw new Error(`${member.name} exited with code ${code}:\n${lastLines}`)
    }
    await this.start(member)
  }

  /** @throws if the member has exited, or has logged that it ran out of file descriptors */
  requireDescriptorsLeft(member: Member): void {
    const output = this.#running.get(member)?.process.output ?? ''
    if (this.isRunning(member) && !/EMFILE|too many open files/i.test(output)) return
    throw new Error(`${member.name} ran out of file descriptors:\n${output.slice(-keptCharacters)}`)
  }

  /** Restarts the member as the next version. */
  async upgrade(member: Member): Promise<void> {
    this.#upgrades.set(member, (this.#upgrades.get(member) ?? 0) + 1)
    await this.stop(member)
    await this.start(member)
  }

  /** Suspends or resumes the process. */
  signal(member: Member, signal: 'SIGSTOP' | 'SIGCONT'): void {
    const { pid, running } = this.#running.get(member)?.process ?? { pid: 0, running: false }
    if (running) process.kill(pid, signal)
  }

  /** Adds a learner, which is promoted once it has caught up. */
  async add(): Promise<Member> {
    const added = await this.#newMember()
    const request = MemberAddRequest.create({ peerUrls: [added.peerUrl], isLearner: true })
    const id = await this.#addToCluster(request)
    this.#upgrades.set(added, Math.max(0, ...this.#upgrades.values()))
    this.members.push(added)
    await this.start(added, '--initial-cluster-state', 'existing')
    await waitFor(
      `${added.name} is promoted`,
      async () => {
        const answer = await this.#anyClient().unary(ClusterService.memberPromote, { id })
        // An earlier attempt may have succeeded without a response.
        return (
          'response' in answer ||
          answer.failure.message === 'etcdserver: can only promote a learner member'
        )
      },
      readyTimeoutMs,
    )
    return added
  }

  /** Removes a member, whose process then exits. */
  async remove(member: Member): Promise<void> {
    const at = this.members.indexOf(member)
    const { members } = await this.#anyClient().call(ClusterService.memberList, {
      linearizable: true,
    })
    const id = members.find(({ name }) => name === member.name)?.id ?? 0n
    await waitFor(
      `${member.name} is removed`,
      async () => {
        const answer = await this.#anyClient().unary(ClusterService.memberRemove, { id })
        // An earlier attempt may have succeeded without a response.
        return 'response' in answer || answer.failure.message.includes('member not found')
      },
      readyTimeoutMs,
    )
    this.members.splice(at, 1)
    await waitFor(`${member.name} ends`, () => !this.isRunning(member), readyTimeoutMs)
    await this.#mustHaveEndedItself(member)
  }

  /** Wipes the disk of a stopped member, which then gets its data from the others. */
  async replace(member: Member): Promise<void> {
    await rm(member.dataDirectory, { recursive: true })
    const flags = ['--auto-replace', '--auto-replace-after', '1s']
    await this.start(member, '--initial-cluster-state', 'existing', ...flags)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { client } of this.members) client.close()
    await Promise.all([...this.#running.values()].map((each) => each[Symbol.asyncDispose]()))
    await this.links[Symbol.asyncDispose]()
    for (const disk of this.#disks) await disk[Symbol.asyncDispose]()
  }

  /**
   * Returns the new member's ID. Retries while the leader rejects the request, as it does during a
   * replacement.
   */
  async #addToCluster(request: MemberAddRequest): Promise<bigint> {
    let id: bigint | undefined
    const isAdded = async () => {
      const answer = await this.#anyClient().unary(ClusterService.memberAdd, request)
      if ('response' in answer) id = answer.response.member?.id
      else if (answer.failure.message !== 'etcdserver: unhealthy cluster') {
        throw new Error(`cannot add a member: ${answer.failure.message}`)
      }
      return id !== undefined
    }
    await waitFor('the cluster accepts a new member', isAdded, readyTimeoutMs)
    return id ?? 0n
  }

  /** An exit by signal means that shutdown took too long or that native code crashed. */
  async #mustHaveEndedItself(member: Member): Promise<void> {
    const process = this.#running.get(member)?.process
    const signal = (await process?.ended)?.signal ?? null
    if (signal === null) return
    const lastLines = process?.output.slice(-keptCharacters)
    throw new Error(`${member.name} was killed by ${signal}:\n${lastLines}`)
  }

  #anyClient(): RawClient {
    const member = this.members.find((each) => this.isRunning(each))
    if (member === undefined) throw new Error('no member is running')
    return member.client
  }

  async #newMember(): Promise<Member> {
    const number = ++this.#count
    const [clientPort = 0, listenPort = 0] = await freePorts(2)
    const name = `m${number}`
    const endpoint = `127.0.0.1:${clientPort}`
    const disk = await smallDisk(diskMebibytes)
    this.#disks.push(disk)
    return {
      number,
      name,
      endpoint,
      listenPort,
      client: new RawClient(endpoint),
      peerUrl: `http://127.0.0.1:${await this.links.open(number, listenPort)}`,
      disk,
      dataDirectory: `${disk.path}/data`,
    }
  }
}
