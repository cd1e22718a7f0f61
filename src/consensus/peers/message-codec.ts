import { asBuffer } from '../../base/encoding/bytes.js'
import { invariant } from '../../base/errors/errors.js'
import {
  type PeerAppendRequest,
  type PeerEntry,
  PeerEntryKind,
  type PeerProposalsRefused,
  PeerRefusal,
  PeerSnapshotHeader,
  PeerSnapshotMember,
  PeerMessage as WireMessage,
} from '../../wire/index.js'
import type { PeerMessage, SnapshotRequest } from '../driver/index.js'
import { type Configuration, type Entry, type MemberId, membersOf } from '../raft/index.js'

type OfType<Type extends PeerMessage['type']> = Extract<PeerMessage, { type: Type }>

/**
 * Converts a message to its protobuf form without copying data. The stream identifies the sender
 * and receiver, so they are omitted.
 */
export function toWire(message: PeerMessage): WireMessage {
  const wire = WireMessage.create('term' in message ? { term: message.term } : undefined)
  switch (message.type) {
    case 'append-request':
      wire.appendRequest = appendRequestToWire(message)
      return wire
    case 'append-response': {
      const { index, reject, hintIndex, hintTerm } = message
      wire.appendResponse = { matchIndex: index, reject, hintIndex, hintTerm }
      return wire
    }
    case 'heartbeat-request': {
      const { commit, readRound, revokedToken } = message
      wire.heartbeatRequest = { commit, readRound, revokedToken }
      return wire
    }
    case 'heartbeat-response':
      wire.heartbeatResponse = { readRound: message.readRound, report: message.report }
      return wire
    case 'vote-request': {
      const { lastIndex, lastTerm, transfer } = message
      wire.voteRequest = { lastIndex, lastTerm, transfer }
      return wire
    }
    case 'vote-response':
      wire.voteResponse = { reject: message.reject }
      return wire
    case 'pre-vote-request': {
      const { lastIndex, lastTerm } = message
      wire.preVoteRequest = { lastIndex, lastTerm, transfer: false }
      return wire
    }
    case 'pre-vote-response':
      wire.preVoteResponse = { reject: message.reject }
      return wire
    case 'timeout-now':
      wire.timeoutNow = {}
      return wire
    default:
      return nodeMessageToWire(message, wire)
  }
}

function nodeMessageToWire(
  message: OfType<
    | 'proposals'
    | 'proposals-refused'
    | 'read-index-request'
    | 'read-index-response'
    | 'process-heartbeat'
    | 'snapshot-request'
  >,
  wire: WireMessage,
): WireMessage {
  switch (message.type) {
    case 'proposals':
      wire.proposals = { payloads: message.payloads.map(asBuffer) }
      return wire
    case 'proposals-refused':
      wire.proposalsRefused = proposalsRefusedToWire(message)
      return wire
    case 'read-index-request':
      wire.readIndexRequest = { run: message.run, requestId: message.requestId }
      return wire
    case 'read-index-response': {
      const { run, requestId, index } = message
      wire.readIndexResponse = { run, requestId, readIndex: index }
      return wire
    }
    case 'process-heartbeat':
      wire.processHeartbeat = { run: message.run }
      return wire
    case 'snapshot-request':
      invariant(false, 'snapshots are not sent on the message stream')
  }
}

function appendRequestToWire(message: OfType<'append-request'>): PeerAppendRequest {
  const { previousIndex, previousTerm, commit, permit } = message
  const entries: PeerEntry[] = []
  let index = previousIndex
  let term = previousTerm
  for (const entry of message.entries) {
    invariant(entry.index === ++index && entry.term >= term, 'appended entries are contiguous')
    const kind = entry.kind === 'normal' ? PeerEntryKind.NORMAL : PeerEntryKind.CONFIGURATION
    entries.push({ data: asBuffer(entry.data), termStep: entry.term - term, kind })
    term = entry.term
  }
  return { previousIndex, previousTerm, commit, entries, permit }
}

function proposalsRefusedToWire(message: OfType<'proposals-refused'>): PeerProposalsRefused {
  const tooMany = message.reason === 'too-many-requests'
  const reason = tooMany ? PeerRefusal.TOO_MANY_REQUESTS : PeerRefusal.NO_LEADER
  return { run: message.run, counters: message.counters, reason }
}

interface Route {
  readonly from: MemberId
  readonly to: MemberId
}

/** Decodes a peer's message. Returns undefined if it is invalid or of an unknown type. */
export function fromWire(wire: WireMessage, from: MemberId, to: MemberId): PeerMessage | undefined {
  const { term } = wire
  if (!isSafe(term)) return undefined
  const route = { from, to }
  if (wire.appendRequest !== undefined)
    return appendRequestFromWire(wire.appendRequest, term, route)
  if (wire.appendResponse !== undefined) {
    const { matchIndex: index, reject, hintIndex, hintTerm } = wire.appendResponse
    if (!isSafe(index) || !isSafe(hintIndex) || !isSafe(hintTerm)) return undefined
    return { type: 'append-response', ...route, term, index, reject, hintIndex, hintTerm }
  }
  if (wire.heartbeatRequest !== undefined) {
    const { commit, readRound, revokedToken } = wire.heartbeatRequest
    if (!isSafe(commit) || !isSafe(readRound) || !isSafe(revokedToken)) return undefined
    return { type: 'heartbeat-request', ...route, term, commit, readRound, revokedToken }
  }
  if (wire.heartbeatResponse !== undefined) {
    const { readRound, report } = wire.heartbeatResponse
    if (!isSafe(readRound) || !isSafe(report?.stable) || !isSafe(report?.token)) return undefined
    return { type: 'heartbeat-response', ...route, term, readRound, report }
  }
  return electionMessageFromWire(wire, term, route) ?? nodeMessageFromWire(wire, term, route)
}

function electionMessageFromWire(
  wire: WireMessage,
  term: number,
  route: Route,
): PeerMessage | undefined {
  const request = wire.voteRequest ?? wire.preVoteRequest
  if (request !== undefined) {
    const { lastIndex, lastTerm, transfer } = request
    if (!isSafe(lastIndex) || !isSafe(lastTerm)) return undefined
    return wire.voteRequest === undefined
      ? { type: 'pre-vote-request', ...route, term, lastIndex, lastTerm }
      : { type: 'vote-request', ...route, term, lastIndex, lastTerm, transfer }
  }
  if (wire.voteResponse !== undefined) {
    return { type: 'vote-response', ...route, term, reject: wire.voteResponse.reject }
  }
  if (wire.preVoteResponse !== undefined) {
    return { type: 'pre-vote-response', ...route, term, reject: wire.preVoteResponse.reject }
  }
  return wire.timeoutNow === undefined ? undefined : { type: 'timeout-now', ...route, term }
}

function nodeMessageFromWire(
  wire: WireMessage,
  term: number,
  route: Route,
): PeerMessage | undefined {
  if (wire.proposals !== undefined) {
    return { type: 'proposals', ...route, term, payloads: wire.proposals.payloads }
  }
  if (wire.proposalsRefused !== undefined)
    return proposalsRefusedFromWire(wire.proposalsRefused, route)
  if (wire.readIndexRequest !== undefined) {
    const { run, requestId } = wire.readIndexRequest
    if (!isSafe(requestId)) return undefined
    return { type: 'read-index-request', ...route, term, run, requestId }
  }
  if (wire.readIndexResponse !== undefined) {
    const { run, requestId, readIndex: index } = wire.readIndexResponse
    if (!isSafe(requestId) || !isSafe(index)) return undefined
    return { type: 'read-index-response', ...route, run, requestId, index }
  }
  if (wire.processHeartbeat !== undefined) {
    return { type: 'process-heartbeat', ...route, run: wire.processHeartbeat.run }
  }
  return undefined
}

function appendRequestFromWire(
  wire: PeerAppendRequest,
  term: number,
  route: Route,
): PeerMessage | undefined {
  const { previousIndex, previousTerm, commit, permit } = wire
  if (!isSafe(previousIndex) || !isSafe(previousTerm) || !isSafe(commit)) return undefined
  if (!isSafe(permit?.lastIndex)) return undefined
  const entries: Entry[] = []
  let index = previousIndex
  let entryTerm = previousTerm
  for (const { data, termStep, kind } of wire.entries) {
    index++
    entryTerm += termStep
    const name = entryKindOf(kind)
    if (name === undefined) return undefined
    entries.push({ index, term: entryTerm, kind: name, data })
  }
  // Both are monotonic, so checking the last values is enough.
  if (!isSafe(index) || !isSafe(entryTerm)) return undefined
  return {
    type: 'append-request',
    ...route,
    term,
    previousIndex,
    previousTerm,
    entries,
    commit,
    permit,
  }
}

function proposalsRefusedFromWire(
  wire: PeerProposalsRefused,
  route: Route,
): PeerMessage | undefined {
  const reason = refusalOf(wire.reason)
  if (reason === undefined) return undefined
  const counters = wire.counters.map((counter) => counter >>> 0)
  return { type: 'proposals-refused', ...route, run: wire.run, counters, reason }
}

function refusalOf(reason: number): 'no-leader' | 'too-many-requests' | undefined {
  switch (reason) {
    case PeerRefusal.NO_LEADER:
      return 'no-leader'
    case PeerRefusal.TOO_MANY_REQUESTS:
      return 'too-many-requests'
    default:
      return undefined
  }
}

function entryKindOf(kind: number): Entry['kind'] | undefined {
  switch (kind) {
    case PeerEntryKind.NORMAL:
      return 'normal'
    case PeerEntryKind.CONFIGURATION:
      return 'configuration'
    default:
      return undefined
  }
}

/** Whether a JavaScript number holds this index, term or id exactly. The protocol has no negative numbers. */
function isSafe(value: number = 0): boolean {
  return value <= Number.MAX_SAFE_INTEGER
}

/** Returns the header that precedes a snapshot's data. */
export function snapshotHeaderOf(request: SnapshotRequest, groupId: bigint): PeerSnapshotHeader {
  const { index, term, configuration } = request.snapshot
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = configuration
  return PeerSnapshotHeader.create({
    groupId,
    term: request.term,
    snapshotIndex: index,
    snapshotTerm: term,
    autoLeave,
    members: membersOf(configuration).map((memberId) =>
      PeerSnapshotMember.create({
        memberId,
        voter: voters.includes(memberId),
        voterOutgoing: votersOutgoing.includes(memberId),
        learner: learners.includes(memberId),
        learnerNext: learnersNext.includes(memberId),
      }),
    ),
  })
}

/** Decodes a snapshot header. Returns undefined if it is invalid. */
export function snapshotRequestOf(
  header: PeerSnapshotHeader,
  from: MemberId,
  to: MemberId,
): SnapshotRequest | undefined {
  const { term, snapshotIndex, snapshotTerm } = header
  if (![term, snapshotIndex, snapshotTerm].every(isSafe)) return undefined
  const configuration = configurationOf(header)
  if (snapshotTerm > term || configuration.voters.length === 0) return undefined
  const snapshot = { index: snapshotIndex, term: snapshotTerm, configuration }
  return { type: 'snapshot-request', from, to, term, snapshot }
}

function configurationOf({ members, autoLeave }: PeerSnapshotHeader): Configuration {
  const idsOf = (has: (member: PeerSnapshotMember) => boolean): MemberId[] =>
    members.filter(has).map(({ memberId }) => memberId)
  return {
    voters: idsOf(({ voter }) => voter),
    votersOutgoing: idsOf(({ voterOutgoing }) => voterOutgoing),
    learners: idsOf(({ learner }) => learner),
    learnersNext: idsOf(({ learnerNext }) => learnerNext),
    autoLeave,
  }
}
