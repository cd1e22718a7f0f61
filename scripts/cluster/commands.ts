import { freePorts } from '../../src/embed/testing/free-ports.js'
import type { Cluster } from './cluster.js'
import type { LocalMember } from './local-member.js'

export interface CommandContext {
  readonly cluster: Cluster
  readonly print: (line: string) => void
  /** Shuts down the cluster. */
  readonly quit: () => void
}

/** A single-key command. */
export interface Command {
  readonly key: string
  /** A single word, accepted in place of the key in piped input. */
  readonly name: string
  readonly help: string
  /** Describes the default target. Undefined if the command does not accept a member name. */
  readonly withoutName?: string
  run(context: CommandContext, member: LocalMember | undefined): Promise<void> | void
}

/** Parsed input: a command with a member name, or an error. */
export type Typed =
  { readonly command: Command; readonly name: string } | { readonly error: string }

/** Listed in help order. */
export const commands: readonly Command[] = [
  {
    key: 'k',
    name: 'kill',
    help: 'kill a member (SIGKILL)',
    withoutName: 'the leader',
    run: ({ cluster }, member) => requireRunning(member ?? requireLeader(cluster)).kill(),
  },
  {
    key: 's',
    name: 'stop',
    help: 'stop a member gracefully (SIGTERM), transferring leadership first',
    withoutName: 'the leader',
    run: ({ cluster }, member) => requireRunning(member ?? requireLeader(cluster)).stop(),
  },
  {
    key: 'r',
    name: 'restart',
    help: 'restart a stopped member',
    withoutName: 'all stopped members',
    run: restartMembers,
  },
  {
    key: 'm',
    name: 'move',
    help: 'transfer leadership to a member',
    withoutName: 'the next member',
    run: moveLeader,
  },
  { key: 'a', name: 'add', help: 'add a member', run: addMember },
  {
    key: 'x',
    name: 'remove',
    help: 'remove a member and delete its data',
    withoutName: 'the last member',
    run: removeMember,
  },
  {
    key: 'l',
    name: 'lose',
    help: "delete a member's data and let it rejoin as a new member",
    withoutName: 'the leader',
    run: loseData,
  },
  { key: 'p', name: 'print', help: 'print the status of all members', run: printState },
  { key: 'h', name: 'help', help: 'print this help', run: ({ print }) => printHelp(print) },
  { key: 'q', name: 'quit', help: 'stop all members and exit', run: ({ quit }) => quit() },
]

export function commandOf(word: string): Command | undefined {
  return commands.find(({ key, name }) => word === key || word === name)
}

/** Parses `k b`, `kb`, `kill b` or `k`. Returns undefined for an empty line. */
export function readLine(line: string): Typed | undefined {
  const [word = '', name = '', ...rest] = line.trim().split(/\s+/)
  if (word === '') return undefined
  const command = commandOf(word)
  if (rest.length === 0 && command !== undefined) return { command, name }
  const [key = '', joinedName = ''] = word
  const shortCommand = word.length === 2 && name === '' ? commandOf(key) : undefined
  if (shortCommand !== undefined) return { command: shortCommand, name: joinedName }
  return { error: `unknown command: ${line.trim()} (press h for help)` }
}

/** Prints errors instead of rejecting. */
export async function runCommand(context: CommandContext, typed: Typed): Promise<void> {
  try {
    if ('error' in typed) throw new Error(typed.error)
    const { command, name } = typed
    if (name !== '' && command.withoutName === undefined) {
      throw new Error(`${command.name} does not accept a member name`)
    }
    const member = context.cluster.members.find((each) => each.name === name)
    if (name !== '' && member === undefined) throw new Error(`unknown member: ${name}`)
    await command.run(context, member)
  } catch (error) {
    context.print(error instanceof Error ? error.message : String(error))
  }
}

/** A one-line summary of all commands. */
export function shortHelp(): string {
  return commands.map(({ key, name }) => `${key} ${name}`).join('  ')
}

function printHelp(print: CommandContext['print']): void {
  for (const { key, help, withoutName } of commands) {
    const usage = withoutName === undefined ? key : `${key} [member]`
    print(
      `${usage.padEnd(12)}${help}${withoutName === undefined ? '' : ` (default: ${withoutName})`}`,
    )
  }
}

async function restartMembers(
  { cluster, print }: CommandContext,
  member: LocalMember | undefined,
): Promise<void> {
  const ended = cluster.members.filter(({ pid }) => pid === undefined)
  if (member !== undefined && !ended.includes(member))
    throw new Error(`${member.name} is still running`)
  const chosen = member === undefined ? ended : [member]
  if (chosen.length === 0) throw new Error('all members are running')
  for (const each of chosen) each.start()
  await cluster.until(() =>
    chosen.every(({ pid, status }) => pid === undefined || status !== undefined),
  )
  for (const { name, endpoint, status } of chosen) {
    if (status !== undefined) print(`${name} restarted on ${endpoint}`)
  }
}

async function addMember({ cluster, print }: CommandContext): Promise<void> {
  const names = cluster.members.map(({ name }) => name)
  const name = [...'abcdefghijklmnopqrstuvwxyz'].find((letter) => !names.includes(letter))
  if (name === undefined) throw new Error('cannot add a member: all names from a to z are in use')
  const [client = 0, peer = 0] = await freePorts(2)
  const host = '127.0.0.1'
  const spec = { name, client: { host, port: client }, peer: { host, port: peer } }
  const member = await cluster.add(spec)
  await cluster.until(() => member.pid === undefined || member.status?.isLearner === false)
  if (member.pid !== undefined) print(`${name} joined as a voting member on ${member.endpoint}`)
}

async function removeMember(
  { cluster, print }: CommandContext,
  member: LocalMember | undefined,
): Promise<void> {
  const removed = member ?? cluster.members.at(-1)
  if (removed === undefined) throw new Error('the cluster has no members')
  await cluster.remove(removed)
  print(`${removed.name} removed from the cluster`)
}

async function loseData(
  { cluster, print }: CommandContext,
  member: LocalMember | undefined,
): Promise<void> {
  const lost = member ?? requireLeader(cluster)
  await lost.replace()
  await cluster.until(() => lost.pid === undefined || lost.status?.isLearner === false)
  if (lost.pid !== undefined) print(`${lost.name} rejoined as a new voting member`)
}

async function moveLeader(
  { cluster }: CommandContext,
  member: LocalMember | undefined,
): Promise<void> {
  const leader = requireLeader(cluster)
  const { members } = cluster
  const start = members.indexOf(leader) + 1
  const others = [...members.slice(start), ...members.slice(0, start - 1)]
  const successor = member ?? others.find(({ status }) => status !== undefined)
  if (successor === undefined) throw new Error('no other member is responding')
  if (successor === leader) throw new Error(`${leader.name} is already the leader`)
  const term = leader.status?.raftTerm ?? 0
  await leader.moveLeader(requireRunning(successor))
  await cluster.until(() => (cluster.leader?.status?.raftTerm ?? 0) > term)
}

function printState({ cluster, print }: CommandContext): void {
  const rows = cluster.members.map((member) => {
    const { name, endpoint, pid, status } = member
    if (pid === undefined) return [name, 'stopped', endpoint]
    if (status === undefined) return [name, 'unreachable', endpoint, `${pid}`]
    const { raftTerm, raftAppliedIndex, header, dbSize } = status
    return [
      name,
      roleOf(member),
      endpoint,
      `${pid}`,
      `${raftTerm}`,
      `${raftAppliedIndex}`,
      `${header?.revision}`,
      `${Math.ceil(dbSize / 1024)} KiB`,
    ]
  })
  const heads = ['member', 'state', 'endpoint', 'pid', 'term', 'index', 'revision', 'data']
  const widths = heads.map((head, column) =>
    Math.max(head.length, ...rows.map((row) => row[column]?.length ?? 0)),
  )
  for (const row of [heads, ...rows]) {
    print(
      row
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    )
  }
}

function roleOf({ isLeader, status }: LocalMember): string {
  if (isLeader) return 'leader'
  if (status?.isLearner === true) return 'learner'
  return status?.leader === 0n ? 'no leader' : 'follower'
}

function requireLeader({ leader }: Cluster): LocalMember {
  if (leader === undefined) throw new Error('no leader; specify a member')
  return leader
}

function requireRunning(member: LocalMember): LocalMember {
  if (member.pid === undefined) throw new Error(`${member.name} is not running`)
  return member
}
