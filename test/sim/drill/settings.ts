import { parse } from 'yaml'
import {
  type ClusterPlan,
  initialClusterOf,
  parseMember,
  withMember,
} from '../../../src/cli/commands/setup/cluster-plan.js'
import { configFileText } from '../../../src/cli/commands/setup/folder-contents.js'
import { bucketUrl } from '../world/bucket.js'
import { dataDirectory } from '../world/machine.js'

export interface Setup {
  readonly source: 'init' | 'chart'
  /** Whether the operator gives every member the current list after each change. */
  readonly isEdited: boolean
  /** The machines of the initial members. */
  readonly machines: readonly string[]
}

/** Member `a` starts on machine `a`, and moves to machines such as `a-1`. */
export const memberNameOf = (machine: string) => machine.split('-')[0]

const memberOn = (machine: string) => parseMember(`${memberNameOf(machine)}=${machine}`)
const withoutTls = (text: string) => text.replaceAll('https://', 'http://')

const chartVariable = '--early-compaction=new-cluster'

/** The chart's flags, except for paths. `kubernetes/chart-values.test.ts` compares them with Helm's. */
export function chartFlags(name: string, host: string, initialCluster: string): string[] {
  return [
    `--name=${name}`,
    '--listen-client-urls=https://0.0.0.0:2379',
    '--listen-peer-urls=https://0.0.0.0:2380',
    '--listen-metrics-urls=http://0.0.0.0:2381',
    `--advertise-client-urls=https://${host}:2379`,
    `--initial-advertise-peer-urls=https://${host}:2380`,
    `--initial-cluster=${initialCluster}`,
    '--initial-auth=true',
    '--auto-compaction-retention=168h',
    '--auto-replace=true',
    '--auto-replace-after=5s',
    `--backup-directory=${bucketUrl}`,
    '--backup-continuous=true',
    '--restore-if-empty=true',
  ]
}

/** The settings in a member's `metastore.yaml`, except for paths and those about the file itself. */
function initFlags(plan: ClusterPlan, machine: string): string[] {
  return Object.entries(parse(configFileText(plan, memberOn(machine))))
    .filter(([name]) => !/^data-dir$|-transport-security$|-file$/.test(name))
    .map(([name, value]) => `--${name}=${value}`)
}

function planOf(machines: Iterable<string>): ClusterPlan {
  const members = [...machines].map(memberOn)
  return { token: 'drill', members, hasInitialMembers: true, sans: [], backupUrl: bucketUrl }
}

/** The settings that are installed on each machine. */
export class Settings {
  readonly setup: Setup
  readonly #installed = new Map<string, string[]>()
  /** What `admin/cluster.json` holds. It keeps removed members. */
  #plan: ClusterPlan

  constructor(setup: Setup) {
    this.setup = setup
    this.#plan = planOf(setup.machines)
    for (const machine of setup.machines) this.#install(machine, this.#plan)
  }

  of(machine: string): string[] {
    return this.#installed.get(machine)
  }

  /** Whether the members have only ever run on the initial machines. */
  get hasInitialMachines(): boolean {
    return this.#plan.hasInitialMembers
  }

  /** Sets up a machine for a new member, or for the one that leaves the machine `from`. */
  addMachine(members: Iterable<string>, from?: string): string {
    const machine = `${from ? `${memberNameOf(from)}-` : 'm'}${this.#installed.size}`
    const others = [...members].filter((each) => each !== from)
    this.#plan = withMember(this.#plan, memberOn(machine))
    this.#install(machine, this.setup.source === 'init' ? this.#plan : planOf([...others, machine]))
    return machine
  }

  /** Sets up another machine for every member. Each gets a list with all the new addresses. */
  moveAll(members: readonly string[]): string[] {
    const machines = members.map((from) => this.addMachine(members, from))
    const plan = this.setup.source === 'init' ? this.#plan : planOf(machines)
    for (const machine of machines) this.#install(machine, plan)
    return machines
  }

  membersChanged(members: ReadonlySet<string>): void {
    if (!this.setup.isEdited) return
    for (const machine of members) this.updateList(machine, members)
  }

  updateList(machine: string, members: Iterable<string>): void {
    this.#install(machine, planOf(members))
  }

  /** The flags by which `snapshot restore` learns the members. */
  listing(members: Iterable<string>): string[] {
    const list = withoutTls(initialClusterOf(planOf(members)))
    return [`--initial-cluster=${list}`, '--initial-cluster-state=new']
  }

  #install(machine: string, plan: ClusterPlan): void {
    const flags =
      this.setup.source === 'init'
        ? initFlags(plan, machine)
        : [...chartFlags(memberNameOf(machine), machine, initialClusterOf(plan)), chartVariable]
    // It requires TLS, so the workload enables authentication instead.
    const usable = flags.filter((flag) => flag !== '--initial-auth=true')
    this.#installed.set(machine, [...usable.map(withoutTls), `--data-dir=${dataDirectory}`])
  }
}
