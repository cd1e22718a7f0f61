// Compares the members' CAs with admin/. Only this can notice a step whose files reached no member.

import { existsSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { messageOf } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { type Problem, problem } from '../../../base/problems/kinds.js'
import { departures, type ExpectedCas, parseCaName } from '../../../base/problems/rotation.js'
import { systemClock, withDeadline } from '../../../base/time/clock.js'
import type { ClusterStatus, RemoteStore } from '../../../client/index.js'
import { commonNameOf } from '../../../net/tls/certificate-fields.js'
import { fingerprintOf } from '../../../net/tls/trusted-cas.js'
import { getClusterStatusMethod } from '../../../wire/generated/admin-service.js'
import type { MemberStatus } from '../../../wire/index.js'
import { planFile, readPlan } from './admin-folder.js'
import { adminFolder, type ClusterPlan } from './cluster-plan.js'
import { caNames, findIssuedFiles, ownCas, readCertificates } from './issued-files.js'

export interface RotationCheck {
  readonly problems: readonly Problem[]
  /** What could not be checked, although nothing is wrong. */
  readonly notes: readonly string[]
}

const defaultTimeoutMs = 3000

/** @param caFile the caller's CA file, which is in admin/ or in a folder beside it */
export async function checkRotation(
  caFile: string | undefined,
  rpc: RemoteStore,
  { members }: ClusterStatus,
  timeoutMs = defaultTimeoutMs,
): Promise<RotationCheck> {
  if (caFile === undefined) return { problems: [], notes: [] }
  const directory = dirname(dirname(resolve(caFile)))
  const admin = join(directory, adminFolder)
  const problems: Problem[] = []
  const notes: string[] = []
  if (!hasRotated(admin, caFile)) return { problems, notes }
  try {
    const expected = expectedCas(directory)
    const reports = await fetchReports(rpc, timeoutMs)
    for (const { id, name, role, metastoreVersion } of members) {
      const details = reports.find(({ memberId }) => toHexId(memberId) === id)
      if (details?.certificates.some(({ cas }) => cas.length > 0)) {
        const member = { id: details.memberId, name, isLearner: role === 'learner' }
        problems.push(...expected.flatMap((each) => departures({ member, details }, each)))
      } else if (details?.status !== undefined || (!metastoreVersion && role !== 'unreachable')) {
        notes.push(`note: member ${name} does not report its CAs; compare its files with ${admin}`)
      } else if (role !== 'unreachable') {
        problems.push(problem('member-unreachable', `member ${name} did not report its CAs`))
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

function expectedCas(directory: string): ExpectedCas[] {
  const [admin, plan] = [join(directory, adminFolder), readPlan(directory)]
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
  const { leaves } = findIssuedFiles(directory, (ca) => ownCas(admin, ca, plan).slice(-1))
  // A rebuilt admin/ has no CA key, and gets its new root certificate before the `keys` step.
  const isRebuilt = !existsSync(join(admin, 'ca.key'))
  return leaves.some(({ purpose }) => purpose !== 'client' || !isRebuilt)
}

/** Returns what the first member to respond has just heard from all. etcd has no such method. */
async function fetchReports(rpc: RemoteStore, timeoutMs: number): Promise<readonly MemberStatus[]> {
  const connections = rpc.endpoints.map((endpoint) => rpc.at(endpoint))
  try {
    const { members } = await withDeadline({ clock: systemClock, timeoutMs }, (signal) => {
      const options = { signal, repeatable: true, needsLeader: false }
      return Promise.any(connections.map((each) => each.call(getClusterStatusMethod, {}, options)))
    })
    return members
  } catch {
    // The caller reports each member that is missing.
    return []
  } finally {
    for (const connection of connections) connection.close()
  }
}
