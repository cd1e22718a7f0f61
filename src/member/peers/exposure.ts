// Keeps authentication and an exposed peer address apart. See the README of `member/`.

import { statusTimeoutMs } from '../../api/grpc/index.js'
import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { asProgram } from '../../base/caller.js'
import { pause, withDeadline } from '../../base/time/clock.js'
import {
  describeExposure,
  ExposedPeerError,
  requireReadyForAuth,
  UnfitCertificateError,
  unfitCertificate,
} from '../../domain/problems/exposed-peers.js'
import { type Problem, problem } from '../../domain/problems/kinds.js'
import type { ReplicatedStore } from '../../store/index.js'
import type { MemberChangeRequest } from '../../wire/index.js'
import { exposedAmong, exposedPeerUrl } from '../configuration/index.js'
import type { IdentifiedStartup } from '../startup.js'
import type { PeerHost } from './peer-host.js'

const replayPollMs = 10

interface Connected extends Pick<IdentifiedStartup, 'configuration' | 'environment' | 'identity'> {
  readonly peers: PeerHost
}

interface Opened extends Connected {
  readonly store: ReplicatedStore
}

function rejectIfFound(url: string | undefined): void {
  if (url) throw new ExposedPeerError(url)
}

function exposedWithAuth({ peers, store }: Opened): string | undefined {
  const url = peers.exposedUrl
  return url !== undefined && store.auth.status(asProgram).enabled ? url : undefined
}

/** A single member has nobody to present its certificate to. */
export function isUnfitForPeers(peers: PeerHost): boolean {
  return peers.members.length > 1 && peers.hasUnfitCertificate
}

function isUnfitWithAuth({ peers, store }: Opened): boolean {
  return store.auth.status(asProgram).enabled && isUnfitForPeers(peers)
}

/** A member that does not respond is judged by its recorded URLs and this member's flags. */
export async function checkAuthEnable(
  { peers, identity, environment: { clock } }: Connected,
  signal: CancelSignal | undefined,
): Promise<void> {
  rejectIfFound(peers.exposedUrl)
  if (isUnfitForPeers(peers)) throw new UnfitCertificateError(identity.memberId)
  const connected = peers.members.filter(({ id }) => peers.isConnected(id))
  const statuses = await withDeadline({ clock, timeoutMs: statusTimeoutMs, signal }, (source) =>
    Promise.all(connected.map(({ id }) => peers.requests.statusOf(id, source).catch(() => {}))),
  )
  for (const status of statuses) if (status) requireReadyForAuth(status)
}

/** For a cluster with authentication. An update may repair one URL while others are still exposed. */
export function checkMemberChange(
  { configuration, identity, peers }: Connected,
  { add, update }: MemberChangeRequest,
): void {
  const { members } = peers
  if (add) rejectIfFound(exposedPeerUrl(configuration, [...members, add]))
  if (add && peers.hasUnfitCertificate) throw new UnfitCertificateError(identity.memberId)
  if (update && members.length > 1) rejectIfFound(exposedAmong(configuration, update.peerUrls))
}

/** Stops a start. Call when the store is as current as it can be. */
export function checkAppliedAuth(opened: Opened): void {
  rejectIfFound(exposedWithAuth(opened))
  if (isUnfitWithAuth(opened)) throw new UnfitCertificateError(opened.identity.memberId)
}

/** Like {@link checkAppliedAuth}, after the local log, which may turn authentication on or off. */
export async function checkStoredAuth(opened: Opened): Promise<void> {
  const { configuration, environment, store, peers } = opened
  const { clock, signal } = environment
  const { commit } = store.getRaftStatus()
  // A full disk can stall the replay.
  const deadlineMs = clock.nowMs() + configuration.waitClusterReadyTimeoutMs
  const mayBeExposed = () => peers.exposedUrl ?? exposedPeerUrl(configuration, [], true)
  const mayFail = () => mayBeExposed() !== undefined || isUnfitForPeers(peers)
  while (mayFail() && store.getRaftStatus().applied < commit && clock.nowMs() < deadlineMs) {
    await pause(clock, replayPollMs, signal)
    signal?.throwIfAborted()
  }
  checkAppliedAuth(opened)
}

/** A member that already serves is never stopped, because all of them could stop at once. */
export function exposureProblems(opened: Opened): Problem[] {
  const member = `member ${opened.configuration.name}`
  const url = exposedWithAuth(opened)
  const found = url ? [problem('peer-port-exposed', `${member}: ${describeExposure(url)}`)] : []
  if (!isUnfitWithAuth(opened)) return found
  return [...found, problem('certificate-untrusted', `${member}: ${unfitCertificate}`)]
}
