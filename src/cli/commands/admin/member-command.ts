import { quote, shellWord } from '../../../base/encoding/quoting.js'
import { isUnavailable } from '../../../base/errors/error-kinds.js'
import { configurationError, hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { isMajority } from '../../../base/majority.js'
import { redactUrl } from '../../../base/network/redact-url.js'
import { pause, systemClock } from '../../../base/time/clock.js'
import { type RemoteStore, readStatus } from '../../../client/index.js'
import { advise } from '../../../domain/remedies/advise.js'
import { AdminService, ClusterService } from '../../../wire/generated/services.js'
import { Member } from '../../../wire/index.js'
import { printPreview } from '../../output/dry-run.js'
import { formatTable, printProblem } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../shared/client-flags.js'
import { withAuditedStore } from './audited-store.js'

const promoteTimeoutMs = 60_000
/** etcd rejects changes until all members have been connected for 5 s. */
const settleTimeoutMs = 6000
const retryMs = 250

/** Runs `metastore member list`. It needs no leader. */
export async function listMembers(
  command: Subcommand<'member list'>,
  process: CommandProcess,
): Promise<void> {
  const { members } = await withStore(command, process, (store) =>
    store.call(ClusterService.memberList, {}, { repeatable: true, needsLeader: false }),
  )
  const sorted = members
    .map(jsonOf)
    .sort((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }))
  const rows = sorted.map(({ name, id, role, peerUrls, clientUrls }) => [
    name || '(not started)',
    id,
    role,
    peerUrls.join(),
    clientUrls.join(),
  ])
  const header = ['NAME', 'ID', 'ROLE', 'PEER URLS', 'CLIENT URLS']
  await printResult(formatTable([header, ...rows]), sorted, command, process)
}

/** Runs `metastore member add`. A member that is already there is only printed again. */
export function addMember(
  command: Subcommand<'member add'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  if (/[=,]/.test(name)) {
    throw configurationError(
      `member add: invalid name ${quote(redactUrl(name))}: it cannot contain "=" or ","; pass the address in --peer-urls`,
    )
  }
  const peerUrls = (command.flags['peer-urls'] ?? '').split(',').map((url) => url.trim())
  if (!peerUrls.every((url) => /^(https?:\/\/[^/@]+:\d+$|unixs?:)/.test(url))) {
    throw configurationError(
      'member add: --peer-urls needs URLs with a port and no credentials, such as https://10.0.0.4:2380',
    )
  }
  peerUrls.sort()
  return withAuditedStore(command, process, async (store) => {
    const members = await readMembers(store)
    const earlier = members.find(
      (each) => [name, ''].includes(each.name) && `${each.peerUrls.toSorted()}` === `${peerUrls}`,
    )
    const others = members.filter((each) => each !== earlier)
    const rival = others.find(
      (each) => each.name === name || each.peerUrls.some((url) => peerUrls.includes(url)),
    )
    if (rival !== undefined) {
      throw new Error(
        `${describe(rival)} already has that name or peer URL; ${advise('replace-instead-of-adding')}`,
      )
    }
    if (command.flags['dry-run']) {
      const action = earlier ? `keep ${describe(earlier)}` : `add ${quote(name)} as a learner`
      return printPreview({ action, fields: { name, peerUrls } }, command, process)
    }
    const add = () => store.call(ClusterService.memberAdd, { peerUrls, isLearner: true })
    const member = earlier ?? (await whenSettled(add)).member
    if (member === undefined) throw new Error('the response has no member; run the command again')
    const initialCluster = [...others, { ...member, name }]
      .flatMap((each) => each.peerUrls.map((url) => `${each.name || toHexId(each.id)}=${url}`))
      .join()
    const flags = ['--name', name, '--initial-advertise-peer-urls', peerUrls.join()]
    flags.push('--initial-cluster', initialCluster, '--initial-cluster-state', 'existing')
    const added = describe({ ...member, name })
    const lines = member.name
      ? [`${added} is already in the cluster`]
      : [
          `Added ${added} as a learner. Start it from its \`cert member\` folder, or with:`,
          `  ${flags.map(shellWord).join(' ')}`,
          `Unless the cluster has --auto-promote, then run: metastore member promote ${shellWord(name)}`,
        ]
    await printResult(lines, { ...jsonOf(member), name, initialCluster }, command, process)
  })
}

/** Runs `metastore member promote`. */
export function promoteMember(
  command: Subcommand<'member promote'>,
  process: CommandProcess,
): Promise<void> {
  const [wanted = ''] = command.operands
  return withAuditedStore(command, process, async (store, flags) => {
    if (command.flags['dry-run']) {
      const member = selectMember(await readMembers(store), wanted)
      const action = `${member.isLearner ? 'promote' : 'keep'} ${describe(member)}`
      return printPreview({ action, fields: jsonOf(member) }, command, process)
    }
    const promote = async (): Promise<Member> => {
      const members = await readMembers(store)
      // A learner has no name until it has started.
      const mayBeStarting = members.some(({ isLearner, name }) => isLearner && name === '')
      if (mayBeStarting && !members.some((each) => matches(each, wanted))) {
        const message = `no member is named ${quote(wanted)}, and a learner has not started yet`
        throw new MetastoreError('learner-not-ready', message)
      }
      const member = selectMember(members, wanted)
      if (member.isLearner) await store.call(ClusterService.memberPromote, { id: member.id })
      return { ...member, isLearner: false }
    }
    let hasWaited = false
    const member = await retry(
      promote,
      flags.duration('command-timeout') ?? promoteTimeoutMs,
      (error) => {
        // With --auto-promote, the leader can get there first.
        if (hasCode(error, 'not-a-learner', 'unhealthy-cluster')) return true
        if (!hasCode(error, 'learner-not-ready')) return false
        if (!hasWaited) printProblem(process.stderr, 'waiting for the learner to catch up')
        hasWaited = true
        return true
      },
    )
    await printResult([`${describe(member)} is a voter`], jsonOf(member), command, process)
  })
}

/** Runs `metastore member remove`. */
export function removeMember(
  command: Subcommand<'member remove'>,
  process: CommandProcess,
): Promise<void> {
  return withAuditedStore(command, process, async (store) => {
    const members = await readMembers(store)
    const [wanted = ''] = command.operands
    const awaited = members.some((each) => matches(each, wanted)) ? [] : await readAwaited(store)
    const member = selectMember([...members, ...awaited], wanted)
    const isAwaited = awaited.includes(member)
    const voters = members.filter((each) => !each.isLearner && each !== member)
    if (voters.length === 0) throw new Error(`${describe(member)} is the only voter`)
    if (!member.isLearner && !isAwaited && !command.flags.force)
      await requireQuorum(store, member, voters)
    const fields = jsonOf(member)
    if (command.flags['dry-run']) {
      return printPreview({ action: `remove ${describe(member)}`, fields }, command, process)
    }
    const remove = () => store.call(ClusterService.memberRemove, { id: member.id })
    await whenSettled(remove).catch(async (error: unknown) => {
      // A member that removes itself can stop before it responds.
      if (isAwaited || !isUnavailable(error) || !(await wasRemoved(store, member))) throw error
    })
    if (!member.isLearner && voters.length < 3) {
      printProblem(process.stderr, 'warning: with fewer than 3 voters, no member may fail')
    }
    if (member.peerUrls.some((url) => url.startsWith('https:'))) {
      const note =
        "the member's key stays valid; if others may have it, run `metastore cert rotate start`, or revoke it with your own CA"
      printProblem(process.stderr, note)
    }
    await printResult([`Removed ${describe(member)}`], fields, command, process)
  })
}

/**
 * The server's own check can be turned off, and does not name the members that are down.
 * Removing a member that is down never costs the quorum.
 */
async function requireQuorum(
  store: RemoteStore,
  removed: Member,
  voters: readonly Member[],
): Promise<void> {
  const status = await readStatus({ rpc: store, clock: systemClock })
  const isDown = ({ id }: Member) =>
    status.members.some((each) => each.id === toHexId(id) && each.role === 'unreachable')
  const down = voters.filter(isDown)
  if (isDown(removed) || isMajority(voters.length - down.length, voters.length)) return
  throw new Error(
    `removing ${describe(removed)} would cost the quorum, because these do not respond: ${down.map(describe).join(', ')}\n` +
      advise('force-removal'),
  )
}

/** Polls, because etcd 3.4 has no linearizable member list: a stopping member can still list itself. */
function wasRemoved(store: RemoteStore, member: Member): Promise<boolean> {
  const stillListed = new Error(`${describe(member)} is still listed`)
  const check = async (): Promise<boolean> => {
    if ((await readMembers(store)).some(({ id }) => id === member.id)) throw stillListed
    return true
  }
  return retry(check, settleTimeoutMs, (error) => error === stillListed).catch(() => false)
}

async function readMembers(store: RemoteStore): Promise<readonly Member[]> {
  const request = { linearizable: true }
  return (await store.call(ClusterService.memberList, request, { repeatable: true })).members
}

/** The former members that a recovery still waits for. */
async function readAwaited(store: RemoteStore): Promise<Member[]> {
  try {
    const { members } = await store.call(AdminService.getClusterStatus, {}, { repeatable: true })
    const leader = members.find(({ memberId, status }) => status?.leader === memberId)
    return (
      leader?.recovery?.awaited.map((each) => Member.create({ ...each, id: each.memberId })) ?? []
    )
  } catch (error) {
    // etcd lacks the method.
    if (hasCode(error, 'unimplemented')) return []
    throw error
  }
}

/** etcdctl prints IDs without leading zeros. */
function matches({ id, name, peerUrls }: Member, wanted: string): boolean {
  const ids = [toHexId(id), id.toString(16)]
  return name === wanted || ids.includes(wanted.toLowerCase()) || peerUrls.includes(wanted)
}

function selectMember(members: readonly Member[], wanted: string): Member {
  const found = members.filter((each) => matches(each, wanted))
  const [member, other] = found
  if (member !== undefined && other === undefined) return member
  const problem = other
    ? `${quote(wanted)} is ambiguous; pass one of these IDs`
    : `no member has the name, ID or peer URL ${quote(wanted)}; the members are`
  const lines = (other ? found : members).map(
    (each) => `  ${toHexId(each.id)} ${each.name || '(not started)'} ${each.peerUrls.join()}`,
  )
  throw new Error([`${problem}:`, ...lines].join('\n'))
}

function whenSettled<T>(change: () => Promise<T>): Promise<T> {
  return retry(change, settleTimeoutMs, (error) => hasCode(error, 'unhealthy-cluster'))
}

async function retry<T>(
  attempt: () => Promise<T>,
  timeoutMs: number,
  mayPass: (error: unknown) => boolean,
): Promise<T> {
  const endMs = systemClock.nowMs() + timeoutMs
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (systemClock.nowMs() >= endMs || !mayPass(error)) throw error
    }
    await pause(systemClock, retryMs, undefined)
  }
}

function describe({ id, name }: Member): string {
  return name === '' ? `member ${toHexId(id)}` : `member ${quote(name)} (${toHexId(id)})`
}

function jsonOf({ id, name, isLearner, peerUrls, clientUrls }: Member) {
  return { id: toHexId(id), name, role: isLearner ? 'learner' : 'voter', peerUrls, clientUrls }
}
