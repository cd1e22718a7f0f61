// Compares the members' CAs with admin/. Only this can notice a step whose files reached no member.

import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { messageOf } from '../../../base/errors/errors.js'
import type { MemberReport } from '../../../client/index.js'
import { type Problem, problem } from '../../../domain/problems/kinds.js'
import { sortedByName } from '../../../domain/problems/observation.js'
import { departures, type ExpectedCas, parseCaName } from '../../../domain/problems/rotation.js'
import { commonNameOf } from '../../../net/tls/certificate-fields.js'
import { fingerprintOf } from '../../../net/tls/trusted-cas.js'
import { adminFolder, type ClusterPlan, planFile } from './cluster-plan.js'
import { caNames, findIssuedFiles, ownCas, readCertificates } from './issued-files.js'

export interface RotationCheck {
  readonly problems: readonly Problem[]
  /** What could not be checked, although nothing is wrong. */
  readonly notes: readonly string[]
}

/** @param caFile the caller's CA file, which is in admin/ or in a folder beside it */
export async function checkRotation(
  caFile: string | undefined,
  reports: readonly MemberReport[],
): Promise<RotationCheck> {
  if (caFile === undefined) return { problems: [], notes: [] }
  const directory = dirname(dirname(resolve(caFile)))
  const admin = join(directory, adminFolder)
  const problems: Problem[] = []
  const notes: string[] = []
  if (!hasRotated(admin, caFile)) return { problems, notes }
  // It loads the X.509 library, which would double the cost of `status`.
  const { readPlan } = await import('./admin-folder.js')
  try {
    const expected = expectedCas(directory, readPlan(directory))
    for (const report of sortedByName(reports)) {
      const { member, status, details, detailsError } = report
      if (details?.certificates.some(({ trusted }) => trusted?.cas.length)) {
        problems.push(...expected.flatMap((each) => departures(report, each)))
      } else if (details?.status !== undefined || (status && !details?.version && !detailsError)) {
        const note = `member ${member.name} does not report its CAs; compare its files with ${admin}`
        notes.push(`note: ${note}`)
      } else if (status !== undefined) {
        problems.push(problem('member-unreachable', `member ${member.name} did not report its CAs`))
      }
    }
  } catch (error) {
    const detail = `cannot compare the members with ${admin}: ${messageOf(error)}`
    problems.push(problem('rotation-incomplete', detail))
  }
  return { problems, notes }
}

/** Whether `cert rotate` has run in `admin`, for the cluster that the caller trusts. */
function hasRotated(admin: string, caFile: string): boolean {
  const namesIn = (path: string) =>
    readCertificates(path).flatMap((ca) => parseCaName(commonNameOf(ca) ?? '') ?? [])
  try {
    const tokens = namesIn(caFile).map(({ token }) => token)
    return (
      existsSync(join(admin, planFile)) &&
      namesIn(join(admin, 'ca.crt')).some((each) => each.isRotated && tokens.includes(each.token))
    )
  } catch {
    // Most callers have no admin/, or may not read it.
    return false
  }
}

function expectedCas(directory: string, plan: ClusterPlan): ExpectedCas[] {
  const admin = join(directory, adminFolder)
  return caNames.map((ca) => {
    const cas = ownCas(admin, ca, plan)
    // `start` appends the new CA, and `finish` leaves only that one.
    const added = cas.slice(1).slice(-1)
    const hasNewKeys = added.length > 0 && hasReplacedKeys(directory, plan)
    return {
      shownTo: ca === 'ca' ? 'clients' : 'peers',
      path: join(admin, `${ca}.crt`),
      token: plan.token,
      fingerprints: cas.map(fingerprintOf),
      issuer: hasNewKeys ? added.map(fingerprintOf)[0] : undefined,
    }
  })
}

function hasReplacedKeys(directory: string, plan: ClusterPlan): boolean {
  const admin = join(directory, adminFolder)
  const { leaves } = findIssuedFiles(directory, plan, (ca) => ownCas(admin, ca, plan).slice(-1))
  // The new CA issues two kinds of certificate before the `keys` step: those of `cert client`, and
  // the root certificate of a rebuilt admin/, which has no CA key.
  const isRebuilt = !existsSync(join(admin, 'ca.key'))
  return leaves.some(
    ({ purpose, path }) => purpose !== 'client' || (dirname(path) === admin && !isRebuilt),
  )
}
