import type { Cluster } from './cluster.js'
import type { Command } from './commands.js'
import { shortHelp } from './commands.js'
import type { LocalMember } from './local-member.js'
import { isImportant, readLogLine } from './log-line.js'
import type { ProcessEnd } from './member-process.js'
import type { Screen } from './screen.js'

/** Prints cluster events. */
export class Announcer {
  readonly #screen: Screen
  readonly #showsAllLines: boolean
  #state = 'starting'

  constructor(screen: Screen, showsAllLines: boolean) {
    this.#screen = screen
    this.#showsAllLines = showsAllLines
    this.showKeys(undefined)
  }

  showLine(cluster: Cluster, member: LocalMember, text: string): void {
    const line = readLogLine(text)
    if (!this.#showsAllLines && !isImportant(line)) return
    const isWarning = line.level !== undefined && isImportant(line)
    this.#showOf(cluster, member, isWarning ? this.#screen.paint('yellow', line.text) : line.text)
  }

  showEnd(cluster: Cluster, member: LocalMember, { signal, code }: ProcessEnd): void {
    const how = signal ?? `exit code ${code}`
    const text = code === 0 && signal === undefined ? 'stopped' : `exited: ${how}`
    this.#showOf(cluster, member, this.#screen.paint('red', text))
    const { members, running, quorum, isClosing } = cluster
    if (isClosing || running.length >= quorum) return
    const count = `${running.length} of ${members.length} members running`
    this.#screen.print(`quorum lost: ${count}, ${quorum} required; writes will fail`)
  }

  /** `leaderlessMs` is how long the cluster had no leader before this change. */
  showLeader(leader: LocalMember | undefined, leaderlessMs: number): void {
    const seconds = (leaderlessMs / 1000).toFixed(1)
    const waited = leaderlessMs > 0 ? `, after ${seconds} s without a leader` : ''
    this.#state = leader === undefined ? 'no leader' : `leader: ${leader.name}`
    const text = leader && `${this.#state} (term ${leader.status?.raftTerm})${waited}`
    this.#screen.print(this.#screen.paint('bold', text ?? 'no leader'))
    this.showKeys(undefined)
  }

  /** Updates the footer. `waiting` is a command that is waiting for a member name. */
  showKeys(waiting: Command | undefined): void {
    const keys =
      waiting === undefined
        ? shortHelp()
        : `${waiting.name}: type a member name, or press Enter or wait 3 s for ${waiting.withoutName} (Esc cancels)`
    this.#screen.setFooter(`${this.#state} | ${keys}`)
  }

  #showOf(cluster: Cluster, member: LocalMember, text: string): void {
    this.#screen.printOf(member.name, cluster.members.indexOf(member), text)
  }
}
