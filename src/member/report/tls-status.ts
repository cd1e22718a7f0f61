// What a member reports about its TLS files.

import { type Problem, problem } from '../../domain/problems/kinds.js'
import type { LoadedCredentials } from '../../net/tls/index.js'
import { CertificateStatus } from '../../wire/index.js'
import type { MemberTls } from '../environment.js'
import type { ConnectedStartup } from '../startup.js'

type Credentials = LoadedCredentials & { readonly shownTo: string }
type Peer = { readonly id: bigint; readonly name: string }

export function certificateStatuses(tls: MemberTls): CertificateStatus[] {
  return credentialsOf(tls).flatMap(certificateStatus)
}

export function tlsProblems(startup: ConnectedStartup, members: readonly Peer[]): Problem[] {
  const {
    configuration: { name },
    environment,
    tls,
  } = startup
  return [
    ...credentialsOf(tls).flatMap((loaded) => reloadProblems(name, loaded)),
    ...renewalProblems(name, members, tls.peerFailures),
    ...(tls.expiringClients?.problems(environment.clock.dateMs()) ?? []),
  ]
}

function credentialsOf({ clients, peers }: MemberTls): Credentials[] {
  return Object.entries({ clients, peers }).flatMap(([shownTo, options]) =>
    options === undefined ? [] : { shownTo, ...options.credentials.current },
  )
}

function certificateStatus(loaded: Credentials): CertificateStatus[] {
  const { shownTo, validity, authorityValidity: ca, cas } = loaded
  if (validity === undefined) return []
  const status = CertificateStatus.create({
    shownTo,
    validFrom: seconds(validity.fromMs),
    validUntil: seconds(validity.untilMs),
    caValidFrom: ca && seconds(ca.fromMs),
    caValidUntil: ca && seconds(ca.untilMs),
    trusted: { cas: [...cas] },
  })
  return [status]
}

function reloadProblems(name: string, loaded: Credentials): Problem[] {
  const { shownTo } = loaded
  if (loaded.isStale) {
    return [
      problem('certificate-unusable', `member ${name} keeps its previous files for ${shownTo}`),
    ]
  }
  // Client certificates need not come from the CA of the server's.
  if (shownTo !== 'peers' || loaded.ownTrust !== 'lost') return []
  return [
    problem('certificate-untrusted', `member ${name} no longer trusts its own peer certificate`),
  ]
}

function renewalProblems(
  name: string,
  members: readonly Peer[],
  failures: ReadonlyMap<bigint, string> | undefined,
): Problem[] {
  return members.flatMap((peer) => {
    const reason = failures?.get(peer.id)
    if (reason === undefined) return []
    return problem(
      'certificate-untrusted',
      `member ${name} cannot reconnect to ${peer.name}: ${reason}`,
    )
  })
}

function seconds(ms: number): number {
  return Math.floor(ms / 1000)
}
