// Which machines may join without `member add`. It is pure.

import type { ArchivedMember, Fork } from '../../../archive/format/index.js'
import { isAt } from '../../../base/network/peer-address.js'
import type { CallerCertificate } from '../../../member/peers/caller-certificate.js'
import { absentMembers, withReturned } from './awaited.js'
import type { Machine } from './offers.js'

interface Applicant extends Machine {
  /** The name of the member whose place it asks for. */
  readonly replaces: string
  readonly certificate?: CallerCertificate | undefined
}

/** The members, and those that the latest recovery waits for. */
export function expectedMachines(
  members: readonly ArchivedMember[],
  fork: Fork | undefined,
): Machine[] {
  return [...members, ...(fork ? absentMembers(withReturned(fork, members)) : [])]
}

export function isAmong(machines: readonly Machine[], { name, peerUrls }: Machine): boolean {
  return machines.some((each) => each.name === name || isAt(each, peerUrls))
}

/** Leaves out the removed members whose name has returned, as after a replacement. */
export function departedMachines(
  removed: readonly Machine[],
  expected: readonly Machine[],
): Machine[] {
  return removed.filter(({ name }) => expected.every((each) => each.name !== name))
}

export function couldHave({ name, peerUrls }: Machine, certificate: CallerCertificate): boolean {
  return name === certificate.name || peerUrls.some(certificate.isValidAt)
}

/**
 * Returns the departed member whose address the certificate is valid for, unless it is still in use. Its
 * common name would not do: a member from `member add` has only an address until it has joined.
 */
export function findDepartedOwner(
  departed: readonly Machine[],
  expected: readonly Machine[],
  certificate: CallerCertificate,
): Machine | undefined {
  if (expected.some((each) => couldHave(each, certificate))) return undefined
  const owner = departed.find(({ peerUrls }) => peerUrls.some(certificate.isValidAt))
  return owner === undefined || certificate.isShared() ? undefined : owner
}

/** Returns the departed member whose name, certificate or address the applicant has. */
export function findDeparted(
  departed: readonly Machine[],
  expected: readonly Machine[],
  { name, peerUrls, replaces, certificate }: Applicant,
): Machine | undefined {
  const owner = certificate && findDepartedOwner(departed, expected, certificate)
  if (owner !== undefined) return owner
  const certificateName = certificate?.name
  // The operator gives an address to another member with a certificate, or with `member update`.
  const isReassigned = certificateName === replaces || expected.some((each) => isAt(each, peerUrls))
  return departed.find(
    (each) =>
      [name, certificateName].includes(each.name) || (!isReassigned && isAt(each, peerUrls)),
  )
}
