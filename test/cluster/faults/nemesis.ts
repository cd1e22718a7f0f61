import { setTimeout as pause } from 'node:timers/promises'
import type { Random } from '../../../src/base/random.js'
import { AdminService } from '../../../src/wire/generated/services.js'
import { idleConnections } from '../../support/idle-connections.js'
import { waitFor } from '../../support/wait-for.js'
import type { Histories } from './histories.js'
import { descriptorLimit, type Member, type Roster } from './roster.js'

const mostFaultMs = 3000
const failoverTimeoutMs = 60_000

export interface NemesisOptions {
  /**
   * Restricts faults to those whose name contains one of these strings. An empty string matches
   * all.
   */
  readonly only: readonly string[]
  readonly log: (text: string) => void
}

/** Injects faults one at a time, and heals each before the next. */
export class Nemesis {
  readonly counts = new Map<string, number>()
  /** The time from each leader kill to the first acknowledged write that started after it. */
  readonly failoversMs: number[] = []

  constructor(
    private readonly roster: Roster,
    private readonly random: Random,
    private readonly histories: Histories,
    private readonly options: NemesisOptions,
  ) {}

  async injectFault(): Promise<void> {
    const { only, log } = this.options
    const names = Object.keys(this.faults).filter((each) =>
      only.some((text) => each.includes(text)),
    )
    const name = names[this.random.below(names.length)] ?? ''
    log(name)
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1)
    await this.faults[name]?.()
  }

  private readonly faults: Readonly<Record<string, () => Promise<void>>> = {
    'kill the leader': async () => {
      const leader = await this.leader()
      const killedMs = performance.now()
      await this.roster.kill(leader)
      const isAnswered = () => this.histories.lastAnsweredCallMs > killedMs
      await waitFor('a request succeeds after the leader is killed', isAnswered, failoverTimeoutMs)
      this.failoversMs.push(performance.now() - killedMs)
      await this.roster.start(leader)
    },
    'kill a member': async () => {
      const member = this.any()
      await this.roster.kill(member)
      await this.wait()
      await this.roster.start(member)
    },
    'kill all members': async () => {
      await this.each((member) => this.roster.kill(member))
      await this.each((member) => this.roster.start(member))
    },
    'stop a process': async () => {
      const member = this.any()
      this.roster.signal(member, 'SIGSTOP')
      await this.wait()
      this.roster.signal(member, 'SIGCONT')
    },
    'cut off a member': () => {
      const { number } = this.any()
      return this.cut((from, to) => from === number || to === number)
    },
    'cut off the leader': async () => {
      const { number } = await this.leader()
      await this.cut((from, to) => from === number || to === number)
    },
    'cut one way': () => {
      const { number } = this.any()
      const sends = this.random.below(2) === 0
      return this.cut((from, to) => (sends ? from : to) === number)
    },
    'cut one link': () => {
      const [one, other] = [this.any().number, this.any().number]
      return this.cut((from, to) => from === one && to === other)
    },
    'rolling restart': async () => {
      for (const member of [...this.roster.members]) {
        await this.roster.stop(member)
        await this.roster.start(member)
      }
    },
    'gracefully restart the leader': async () => this.roster.restart(await this.leader()),
    'gracefully restart a member': () => this.roster.restart(this.any()),
    'flood a member with idle connections': async () => {
      const member = this.any()
      const clientPort = Number(member.endpoint.split(':')[1])
      using _clients = await idleConnections(clientPort, descriptorLimit)
      using _peers = await idleConnections(member.listenPort, descriptorLimit)
      // Its peer port must still accept a member that reconnects.
      const other = this.any()
      if (other !== member) await this.roster.restart(other)
      await this.wait()
      this.roster.requireDescriptorsLeft(member)
    },
    'rolling upgrade': async () => {
      for (const member of [...this.roster.members]) await this.roster.upgrade(member)
    },
    'fill a disk': async () => {
      const member = this.any()
      await member.disk.fill()
      await this.wait()
      await member.disk.makeRoom()
      await this.roster.stop(member)
      await this.roster.start(member)
    },
    'add a member and remove another': async () => {
      await this.roster.add()
      await this.roster.remove(this.any())
    },
    'replace a member': async () => {
      const member = this.any()
      await this.roster.kill(member)
      await this.roster.replace(member)
    },
  }

  private async cut(separates: (from: number, to: number) => boolean): Promise<void> {
    const { members, links } = this.roster
    for (const { number: from } of members) {
      for (const { number: to } of members) if (separates(from, to)) links.cut(from, to)
    }
    await this.wait()
    links.restore(this.random.below(2) === 0)
  }

  private async each(act: (member: Member) => Promise<void>): Promise<void> {
    await Promise.all(this.roster.members.map(act))
  }

  private wait(): Promise<void> {
    return pause(this.random.below(mostFaultMs))
  }

  private any(): Member {
    const { members } = this.roster
    return members[this.random.below(members.length)] as Member
  }

  private async leader(): Promise<Member> {
    for (const member of this.roster.members) {
      const answer = await member.client.unary(AdminService.getRaftStatus, {}, 2000)
      if ('response' in answer && String(answer.response.state) === 'leader') return member
    }
    return this.any()
  }
}
