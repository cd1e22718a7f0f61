// The CA file for browsers, which would trust ca.crt for every site.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { publishFile } from '../../../base/disk/publish-file.js'
import type { ClusterPlan } from './cluster-plan.js'
import { type Cluster, serverHosts } from './folder-contents.js'

const fileName = 'browser-ca.crt'

function clusterHosts(plan: ClusterPlan): string[] {
  return [...new Set(plan.members.flatMap((member) => serverHosts(plan, member)))]
}

/** Writes the file for the current CA and members, and returns its path. */
export async function writeBrowserCa(directory: string, { ca, plan }: Cluster): Promise<string> {
  const { constrainCa } = await import('../../../net/tls/constrained-ca.js')
  const path = join(directory, fileName)
  await publishFile(path, await constrainCa(ca, clusterHosts(plan)), { mode: 0o644 })
  return path
}

/** Adds new hosts to an existing file, and returns what to tell the user. */
export async function extendBrowserCa(
  directory: string,
  cluster: Cluster,
  before: ClusterPlan,
): Promise<string[]> {
  const known = clusterHosts(before)
  const hasNewHost = clusterHosts(cluster.plan).some((host) => !known.includes(host))
  if (!hasNewHost || !existsSync(join(directory, fileName))) return []
  const path = await writeBrowserCa(directory, cluster)
  return [`Updated ${path}. Replace it in browsers, so that they trust this member.`]
}
