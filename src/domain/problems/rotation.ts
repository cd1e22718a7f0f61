// Finds members that lack the files of a `cert rotate` step. Only the CAs of `init` and `cert rotate`
// are compared, because members may differ in any other CA on purpose.

import { type Problem, problem } from './kinds.js'
import { nameOf, type Observation, type ObservedCa } from './observation.js'

/** What the administrator's folder has for clients or for peers. */
export interface ExpectedCas {
  readonly shownTo: string
  /** The CA file, for messages. */
  readonly path: string
  /** The cluster token in the names of its CAs. */
  readonly token: string
  readonly fingerprints: readonly string[]
  /** The fingerprint of the new CA, once it has issued the members' certificates. */
  readonly issuer?: string | undefined
}

/** Parses the common name of a CA from `init`. `cert rotate` adds a suffix. */
export function parseCaName(name: string): { token: string; isRotated: boolean } | undefined {
  const [, token, suffix] = /^metastore (?:peer )?CA ([\w-]+)( [0-9a-f]+)?$/.exec(name) ?? []
  return token === undefined ? undefined : { token, isRotated: suffix !== undefined }
}

/** Compares the members with each other, which cannot show who is behind. */
export function disagreements(observations: readonly Observation[]): Problem[] {
  return ['clients', 'peers'].flatMap((shownTo) => {
    const all = observations.flatMap((each) => casOf(each, shownTo))
    const tokens = new Set(all.flatMap((ca) => tokenOf(ca) ?? []))
    return [...tokens].flatMap((token) => {
      const compare = (difference: string, counts: (ca: ObservedCa) => boolean) => {
        const groups = groupByCas(
          observations,
          shownTo,
          (ca) => tokenOf(ca) === token && counts(ca),
        )
        if (groups.length < 2) return []
        const detail = `members ${difference} for ${shownTo}: ${groups.join('; ')}`
        return [problem('rotation-incomplete', detail)]
      }
      return [
        ...compare('trust different CAs', () => true),
        ...compare('have certificates from different CAs', ({ isIssuer }) => isIssuer),
      ]
    })
  })
}

/** Compares one member with the administrator's folder. */
export function departures(member: Observation, expected: ExpectedCas): Problem[] {
  const { shownTo, path, token, fingerprints, issuer } = expected
  const isListed = ({ fingerprint }: ObservedCa) => fingerprints.includes(fingerprint)
  const cas = casOf(member, shownTo).filter((ca) => isListed(ca) || tokenOf(ca) === token)
  if (cas.length === 0) return []
  const missing = fingerprints.filter((each) => !cas.some((ca) => ca.fingerprint === each))
  const extra = cas.filter((ca) => !isListed(ca))
  const outdated = cas.filter((ca) => ca.isIssuer && ca.fingerprint !== (issuer ?? ca.fingerprint))
  return [
    ...missing.map(
      (each) => `does not trust CA ${short(each)} for ${shownTo}, which is in ${path}`,
    ),
    ...extra.map(
      (ca) => `trusts CA ${short(ca.fingerprint)} for ${shownTo}, which is not in ${path}`,
    ),
    ...outdated.map(
      (ca) => `still has a certificate for ${shownTo} from the old CA ${short(ca.fingerprint)}`,
    ),
  ].map((text) => problem('rotation-incomplete', `member ${nameOf(member)} ${text}`))
}

/** Describes each set of CAs and its members. A member with none is left out. */
function groupByCas(
  observations: readonly Observation[],
  shownTo: string,
  counts: (ca: ObservedCa) => boolean,
): string[] {
  const groups = new Map<string, string[]>()
  for (const each of observations) {
    const cas = casOf(each, shownTo).filter(counts)
    const key = [...new Set(cas.map(({ fingerprint }) => short(fingerprint)))].sort().join(' and ')
    if (key !== '') groups.getOrInsert(key, []).push(nameOf(each))
  }
  return [...groups].map(([key, names]) => `${key} on ${names.join(', ')}`)
}

function casOf({ details }: Observation, shownTo: string): readonly ObservedCa[] {
  return details?.certificates.find((each) => each.shownTo === shownTo)?.trusted?.cas ?? []
}

function tokenOf({ name }: ObservedCa): string | undefined {
  return parseCaName(name)?.token
}

function short(fingerprint: string): string {
  return fingerprint.slice(0, 12)
}
