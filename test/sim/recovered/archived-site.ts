import { describeArchive, summarizeArchive } from '../../../src/domain/problems/archive-summary.js'
import { chooseRunningTimeline } from '../../../src/extras/backup/choose-timeline.js'
import { put } from '../scenarios/requests.js'
import { bucketUrl } from '../world/bucket.js'
import { backupFlags } from './site.js'
import { TopicSite } from './topic-site.js'

/** Archives each record in a segment of its own. */
export async function archived(records: string[], { names = 'a', flags = [] } = {}) {
  const site = await TopicSite.open({ flags: [...backupFlags, ...flags], names })
  await put(site.cluster, 'a', 'key', 'value')
  await site.cluster.advance(3000)
  await archive(site, ...records)
  return site
}

export async function archive(site: TopicSite, ...records: string[]) {
  for (const record of records) {
    await site.append(record)
    await site.cluster.advance(2000)
  }
}

/** Runs `accept backup-not-current` on a machine of its own. */
export async function acceptNotCurrent({ cluster }: TopicSite): Promise<void> {
  const running = cluster
    .machine('z')
    .runCommand(async ({ openBackupTarget, clock }) =>
      chooseRunningTimeline(await openBackupTarget(bucketUrl, {}), clock),
    )
  await cluster.complete(running, 90_000)
}

export function statusOf({ cluster }: TopicSite, reachable = cluster.running): string {
  const reports = reachable.map((name) => {
    const { archive, status } = cluster.machine(name).port.services.statuses.own()
    return {
      ...archive,
      name,
      appliedIndex: status.raftAppliedIndex,
      hasLeader: status.leader !== 0n,
    }
  })
  return describeArchive(summarizeArchive(reports)).join(', ')
}

export function writerFirst(site: TopicSite): string[] {
  const [, writer] = /writer: (\w+)/.exec(statusOf(site))
  return [writer, ...site.names.filter((name) => name !== writer)]
}
