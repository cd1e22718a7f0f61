// Whether a machine may join on its own request. A peer certificate is not enough, because it outlives its member.

import { decodeAncestry } from '../../../archive/format/index.js'
import { asProgram } from '../../../base/caller.js'
import { excerpt } from '../../../base/encoding/quoting.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { CallerCertificate } from '../../../member/peers/caller-certificate.js'
import { acceptsAnonymousPeers } from '../../../member/peers/peer-connections.js'
import type { AwaitedMachines, JoinRequest } from '../../../member/peers/peer-extras.js'
import type { ConnectedStartup } from '../../../member/startup.js'
import type { MemberInfo, ReplicatedStore } from '../../../store/index.js'
import {
  couldHave,
  departedMachines,
  expectedMachines,
  findDeparted,
  findDepartedOwner,
  isAmong,
} from '../ancestry/admission.js'
import { absentMembers, withReturned } from '../ancestry/awaited.js'
import type { Machine } from '../ancestry/offers.js'

interface Roster {
  readonly expected: readonly Machine[]
  readonly departed: readonly Machine[]
  /** Each recovery leaves a nameless removal, as does 0.10.0, whose backups also lack the removed machines. */
  readonly namesEveryRemoval: boolean
}

/**
 * Adds a member that has no predecessor left to replace, and returns its ID.
 * @throws MetastoreError `permission-denied`, or the error of the addition
 */
export async function readmit(
  { configuration, audit }: ConnectedStartup,
  store: ReplicatedStore,
  request: JoinRequest,
): Promise<bigint | undefined> {
  const { peerUrls, membershipId } = request
  const roster = await readRoster(store, request)
  const add = async () => {
    rejectDeparted(roster, request)
    // As for a replacement, the only credential of a peer without a certificate is a URL that the operator has chosen.
    const isAdmitted =
      acceptsAnonymousPeers(configuration) && store.auth.status(asProgram).enabled
        ? roster.expected.some((each) => peerUrls.every((url) => each.peerUrls.includes(url)))
        : isAmong(roster.expected, request) || hasLostNobody(roster)
    if (isAdmitted) return store.cluster.readmitMember(peerUrls, membershipId)
    throw notAMember('the cluster does not expect a member at this peer URL')
  }
  const call = { action: 'Cluster.MemberReadmit', request: { peerUrls } }
  return (await (audit ? audit.recordOutcome(call, add) : add())).member?.id
}

export async function requireNotRemoved(
  store: ReplicatedStore,
  request: JoinRequest,
): Promise<void> {
  const roster = await readRoster(store, request)
  rejectDeparted(roster, request)
  const isKnown =
    isAmong(roster.expected, request) || request.certificate?.name === request.replaces
  if (isKnown || roster.namesEveryRemoval) return
  throw notAMember(
    "the cluster cannot tell this machine from a removed one, because it has no member's name or peer URL",
  )
}

export function isRemovedCertificate(
  store: ReplicatedStore,
  members: readonly Machine[],
  certificate: CallerCertificate,
): boolean {
  if (members.some((each) => couldHave(each, certificate))) return false
  const removed = store.cluster.members.listRemoved()
  if (removed.length === 0) return false
  const expected = [...members, ...expectedIn(store, store.cluster.members.list())]
  return findDepartedOwner(departedMachines(removed, expected), expected, certificate) !== undefined
}

export function awaitedMachines({ status, cluster }: ReplicatedStore): AwaitedMachines {
  const fork = decodeAncestry(status.recorded.ancestry)?.at(-1)
  return {
    absent: fork ? absentMembers(withReturned(fork, cluster.members.list())) : [],
    mayReport: fork?.awaited?.members.filter(({ isClosed }) => !isClosed) ?? [],
  }
}

function expectedIn({ status }: ReplicatedStore, members: readonly MemberInfo[]): Machine[] {
  return expectedMachines(members, decodeAncestry(status.recorded.ancestry)?.at(-1))
}

async function readRoster(store: ReplicatedStore, request: JoinRequest): Promise<Roster> {
  const expected = expectedIn(store, await store.members({ linearizable: true }))
  return {
    expected,
    departed: departedMachines(store.cluster.members.listRemoved(), expected),
    namesEveryRemoval:
      !request.isClusterRestored && !(await store.cluster.members.hasNamelessRemoval()),
  }
}

function rejectDeparted({ departed, expected }: Roster, request: JoinRequest): void {
  const removed = findDeparted(departed, expected, request)
  if (removed === undefined) return
  const message = `member ${excerpt(removed.name)} was removed from the cluster, and this machine has its name, certificate or address`
  throw notAMember(message)
}

function notAMember(message: string): MetastoreError {
  return new MetastoreError('permission-denied', message, { fields: { hasMoved: false } })
}

/** Then an unknown machine can only be a new one, as from `cert member`. */
function hasLostNobody({ departed, namesEveryRemoval }: Roster): boolean {
  return departed.length === 0 && namesEveryRemoval
}
