import { hasCode } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import {
  RaftNode,
  type RaftNodeOptions,
  type StateMachine,
} from '../../../src/consensus/driver/index.js'
import { ProcessRequest, rollbackOf } from '../../../src/wire/index.js'
import { seededRandom } from '../../support/seeded-random.js'
import { ArchiveRun } from '../archive/archive-run.js'
import { AppliedLog } from '../check/applied-log.js'
import { History } from '../check/history.js'
import { LeaseChecker } from '../check/lease-checker.js'
import { RaftChecker } from '../check/raft-checker.js'
import { RevisionInfoChecker } from '../check/revision-info-checker.js'
import { RuleChecker } from '../check/rule-checker.js'
import { checkStrictSerializability } from '../check/strict-serializability.js'
import { Verdicts } from '../check/verdicts.js'
import { SimulatedClock } from '../simulated-clock.js'
import { SimulatedBucket } from '../world/bucket.js'
import { processGroupId } from '../world/endpoint.js'
import { SimulatedNetwork } from '../world/network.js'
import { Administrator } from './administrator.js'
import { Client } from './client.js'
import { ClientWorld } from './client-world.js'
import { DiskLoss } from './disk-loss.js'
import { DiskStalls } from './disk-stalls.js'
import { Historian } from './historian.js'
import { limitLeases } from './lease-limit.js'
import { initialIdOf, SimulatedMember } from './member.js'
import { Nemesis } from './nemesis.js'
import { Operator } from './operator.js'
import { type AgreedHash, RecoveryCheck } from './recovery-check.js'
import { Roster } from './roster.js'
import { RuleSetter } from './rule-setter.js'
import { RuleWriter } from './rule-writer.js'
import { drawScenario, type Scenario } from './scenario.js'
import { Trace } from './trace.js'
import { Watcher } from './watcher.js'

/** An undisturbed member opens its Raft node within this time. */
const bootstrapMs = 5000

export interface RunOptions {
  readonly members?: number | undefined
  /** Overrides parts of the scenario drawn from the seed. */
  readonly scenario?: Partial<Scenario> | undefined
  /** Whether to keep the trace as text. */
  readonly keepsLines?: boolean
}

/** Coverage counters, which show whether a run exercised anything. */
export interface RunCounts {
  readonly operations: number
  readonly answered: number
  readonly revisions: number
  readonly elections: number
  readonly lives: number
  readonly snapshots: number
  readonly watchEvents: number
  readonly leasesExpired: number
  /** Requests that failed with a permission error. */
  readonly denied: number
  readonly membersChanged: number
  readonly hashesCompared: number
  readonly backups: number
  /** Restores from the continuous backup, and the gaps that members reported in it. */
  readonly restores: number
  readonly gaps: number
  readonly infosChecked: number
  /** Rollbacks that created a revision. */
  readonly rollbacks: number
  /** Writes that were accepted under a schema, that lost a race, and that a schema rejected. */
  readonly validated: number
  readonly conflicts: number
  readonly invalid: number
  /** Writes that would add to a prefix with a byte quota. */
  readonly withinQuota: number
  readonly overQuota: number
  readonly simulatedMs: number
}

/** Runs one seed: injects faults into a cluster, heals it and checks all invariants. */
export class ClusterRun {
  readonly scenario: Scenario
  readonly trace: Trace
  private readonly clock = new SimulatedClock()
  private readonly random: Random
  private readonly network: SimulatedNetwork
  private readonly raft: RaftChecker
  private readonly appliedLog: AppliedLog
  private readonly history: History
  private readonly leases: LeaseChecker
  private readonly infos: RevisionInfoChecker
  private readonly rules = new RuleChecker()
  private readonly verdicts: Verdicts | undefined
  private readonly members: SimulatedMember[] = []
  private readonly roster: Roster
  private readonly watchers: Watcher[] = []
  private readonly world: ClientWorld
  private readonly nemesis: Nemesis
  private readonly archive: ArchiveRun | undefined
  private hashesCompared = 0
  private failure: unknown
  private snapshots = 0
  /** The number of clients still running. */
  private clients = 0

  constructor(
    readonly seed: number,
    options: RunOptions = {},
  ) {
    const { clock } = this
    this.scenario = { ...drawScenario(seed, options.members), ...options.scenario }
    this.random = seededRandom(seed)
    const { scenario, random } = this
    const nowMs = () => clock.nowMs()
    this.trace = new Trace(nowMs, options.keepsLines)
    const note = (text: string) => this.trace.add(text)
    const broken = (error: unknown) => this.break(error)
    this.network = new SimulatedNetwork(clock, random)
    const { network } = this
    this.raft = new RaftChecker(scenario.members.map(initialIdOf))
    this.leases = new LeaseChecker(nowMs, scenario.driftPerThousand)
    this.infos = new RevisionInfoChecker(scenario)
    this.appliedLog = new AppliedLog(nowMs, (applied) => {
      this.leases.happened(applied)
      this.infos.happened(applied)
    })
    this.verdicts = scenario.prefixRules ? new Verdicts(this.appliedLog, this.rules) : undefined
    this.history = new History(this.appliedLog)
    const { members, history, appliedLog, leases } = this
    const bucket = new SimulatedBucket(clock, random)
    const shared = { scenario, clock, random, network, bucket, members, note, broken }
    const pass = (durationMs: number) => this.pass(durationMs)
    this.archive =
      scenario.archive && new ArchiveRun({ ...shared, appliedLog, pass }, scenario.archive)
    this.nemesis = new Nemesis(shared)
    const newMember = (name: string, id: bigint) =>
      new SimulatedMember(name, id, {
        ...shared,
        pauses: (member, durationMs) => this.nemesis.pauses(member, durationMs),
        logged: (member, line) => this.archive?.logged(member, line),
        processEnded: (member) => this.raft.ended(member),
        lostDisk: (member) => this.raft.lostDisk(member),
        wasRemoved: (member) => this.raft.wasRemoved(member),
      })
    members.push(...scenario.members.map((name) => newMember(name, initialIdOf(name))))
    this.roster = new Roster({ members, newMember, broken })
    this.world = new ClientWorld(
      ...([clock, random, scenario, members, history, appliedLog, leases, note] as const),
      (life) => this.begin(life),
    )
    network.onSent = (message) => {
      this.guard(() => this.raft.sent(message))
      this.nemesis.sent(message)
    }
    network.onSnapshot = () => this.snapshots++
    network.onDelivered = ({ type }, from, to) => note(`${type} ${from}>${to}`)
    network.onHandled = (groupId, request) => {
      if (groupId === processGroupId && ProcessRequest.decode(request).hashKv) this.hashesCompared++
    }
  }

  /** Throws on any violation. */
  async run(): Promise<void> {
    const unwatch = [this.raft.watchAll((error) => this.break(error)), this.watchNodes()]
    if (this.verdicts)
      unwatch.push(
        this.verdicts.watchAll((check) => this.guard(check)),
        limitLeases(),
      )
    try {
      await this.suffer()
      const agreed = await this.heal()
      this.history.checkRejections()
      checkStrictSerializability(this.history, this.appliedLog)
      await this.archive?.check(agreed)
    } finally {
      for (const end of unwatch) end()
    }
  }

  get counts(): RunCounts {
    const { operations } = this.history
    return {
      operations: operations.length,
      answered: operations.filter(({ answer }) => answer !== undefined).length,
      revisions: this.appliedLog.state.revision,
      elections: this.raft.elections,
      lives: this.roster.all.reduce((sum, { machine }) => sum + machine.lives, 0),
      snapshots: this.snapshots,
      watchEvents: this.watchers.reduce((sum, { seen }) => sum + seen, 0),
      leasesExpired: this.leases.expired,
      denied: operations.filter(({ error }) => hasCode(error, 'permission-denied')).length,
      membersChanged: this.world.membersChanged,
      hashesCompared: this.hashesCompared,
      backups: this.roster.all.reduce((sum, { backupsSaved }) => sum + backupsSaved, 0),
      restores: this.archive?.checker.restored.length ?? 0,
      gaps: this.archive?.checker.reportedGaps.length ?? 0,
      infosChecked: this.infos.checked,
      rollbacks: this.appliedLog.commands.filter(
        ({ command, wrote }) => rollbackOf(command) && wrote,
      ).length,
      ...this.rules.counts,
      invalid: operations.filter(({ error }) => hasCode(error, 'schema-violation')).length,
      simulatedMs: Math.round(this.clock.nowMs()),
    }
  }

  private async suffer(): Promise<void> {
    const { scenario, world, nemesis } = this
    for (const member of this.members) member.start()
    if (!scenario.disturbsBootstrap) {
      await this.until(() => this.members.every(({ node }) => node !== undefined), bootstrapMs)
    }
    for (let at = 1; at <= scenario.clients; at++) this.beginAsking(new Client(world, `c${at}`))
    if (scenario.auth) this.beginAsking(new Administrator(world))
    if (scenario.changesMembers) this.beginAsking(new Operator(world, this.roster))
    else if (scenario.losesDisk) this.beginAsking(new DiskLoss(world))
    for (let at = 1; at <= scenario.watchers; at++) {
      const watcher = new Watcher(world, `w${at}`, (error) => this.break(error))
      this.watchers.push(watcher)
      this.begin(watcher.live())
    }
    if (scenario.stallsDisks) this.beginAsking(new DiskStalls(world))
    if (scenario.usesHistory) this.beginAsking(new Historian(world, this.infos))
    if (scenario.prefixRules) {
      this.beginAsking(new RuleSetter(world, this.rules))
      for (const name of ['r1', 'r2']) this.beginAsking(new RuleWriter(world, name))
    }
    nemesis.begin()
    this.archive?.begin()
    await this.pass(scenario.faultPhaseMs)
  }

  private async heal(): Promise<AgreedHash> {
    this.world.over = true
    this.nemesis.heal()
    this.archive?.heal()
    const { clock, members, watchers, appliedLog, history, leases, scenario, roster } = this
    const healing = new RecoveryCheck({
      clock,
      members,
      watchers,
      appliedLog,
      history,
      leases,
      scenario,
      roster,
      audit: () => this.audit(),
      archiveCatchesUp: async () => this.archive?.catchUp(),
      clientsEnded: () => this.clients === 0,
      note: (text) => this.trace.add(text),
      broken: (error) => this.break(error),
      wait: (reached, limitMs) => this.until(reached, limitMs),
    })
    return healing.check()
  }

  private async audit(): Promise<void> {
    await new Historian(this.world, this.infos).audit()
    if (this.scenario.prefixRules) await new RuleSetter(this.world, this.rules).audit()
  }

  private beginAsking(client: { live(): Promise<void> }): void {
    this.clients++
    const live = async () => {
      await client.live()
      this.clients--
    }
    this.begin(live())
  }

  private begin(life: Promise<void>): void {
    life.catch((error: unknown) => this.break(error))
  }

  private async pass(durationMs: number): Promise<void> {
    const endMs = this.clock.nowMs() + durationMs
    this.clock.schedule(durationMs, () => {})
    await this.until(() => this.clock.nowMs() >= endMs, durationMs)
  }

  private async until(reached: () => boolean, limitMs: number): Promise<void> {
    await this.clock.until(() => this.failure !== undefined || reached(), limitMs)
    if (this.failure !== undefined) throw this.failure
  }

  private guard(check: () => void): void {
    try {
      check()
    } catch (error) {
      this.break(error)
    }
  }

  private break(error: unknown): void {
    this.failure ??= error
  }

  /** Tracks every node that opens, and the entries it applies. */
  private watchNodes(): () => void {
    const open = RaftNode.open
    RaftNode.open = async (options: RaftNodeOptions) => {
      const member = this.members.find(({ machine }) => machine.peers?.id === options.memberId)
      if (member !== undefined) member.id = options.memberId
      const stateMachine = this.watched(options)
      const node = await open.call(RaftNode, { ...options, stateMachine })
      if (member !== undefined) member.node = node
      member?.disk.acceptBitFlips()
      return node
    }
    return () => {
      RaftNode.open = open
    }
  }

  private watched({ memberId, stateMachine: machine, clock }: RaftNodeOptions): StateMachine {
    const apply: StateMachine['apply'] = (entries) => {
      this.guard(() => {
        for (const entry of entries) (this.verdicts ?? this.appliedLog).applied(memberId, entry)
      })
      return machine.apply(entries)
    }
    const restore: StateMachine['restore'] = async (source) => {
      const state = await machine.restore(source)
      const { maxRestoreMs } = this.scenario
      const workMs = maxRestoreMs === 0 ? 0 : this.random.below(maxRestoreMs)
      if (workMs > 0) await new Promise<void>((resolve) => void clock.schedule(workMs, resolve))
      return state
    }
    const own = { apply, restore }
    return new Proxy(machine, {
      get(target, property) {
        if (property === 'apply' || property === 'restore') return own[property]
        const value: unknown = Reflect.get(target, property, target)
        return typeof value === 'function' ? value.bind(target) : value
      },
    })
  }
}
