// `metastore recover`: look, decide, ask, and prepare the member's next start.

import type { Point } from '../../archive/format/index.js'
import { openTarget, type Target } from '../../archive/target/index.js'
import type { FileSystem } from '../../base/disk/file-system.js'
import { configurationError, invariant } from '../../base/errors/errors.js'
import type { MemberConfiguration } from '../configuration/index.js'
import { advertisedPeerUrls } from '../configuration/index.js'
import type { MemberEnvironment } from '../environment.js'
import { peerConnectionOptions } from '../peers/peer-connections.js'
import { CleanupStack } from '../startup.js'
import {
  type Prepared,
  prepareJoin,
  prepareSeed,
  type SeedRequest,
  type SeedSource,
} from './actions.js'
import { type RecoveryFacts, runningPeers, storedClusterIds } from './facts.js'
import { lookAtBackup, lookAtPoint, lookAtSnapshot, provokeWriter } from './look-backup.js'
import { lookAtLocal } from './look-local.js'
import { lookAtPeers } from './look-peers.js'
import { planRecovery, type RecoveryPlan } from './plan-recovery.js'

export interface RecoveryRequest {
  readonly from?:
    | 'local'
    | 'backup'
    | 'cluster'
    | { readonly url: string; readonly keyFile?: string | undefined }
    | {
        readonly file: string
        readonly files?: Pick<FileSystem, 'open'>
        readonly keyFile?: string | undefined
      }
    | undefined
  readonly to?: Point | undefined
  readonly timeline?: string | undefined
  readonly isDryRun?: boolean
  /** How the next steps spell this member's command. */
  readonly command?: string
  /** Called before anything changes, and again if the plan has changed meanwhile. Default: yes. */
  readonly confirm?: (facts: RecoveryFacts, plan: RecoveryPlan) => Promise<boolean>
  readonly onProgress?: SeedRequest['onProgress']
}

export interface Recovery {
  readonly facts: RecoveryFacts
  readonly plan: RecoveryPlan
  /** Whether the member was prepared to seed or join. */
  readonly isDone: boolean
  readonly result?: Prepared
}

type Environment = Omit<MemberEnvironment, 'onFatal'>

interface Run {
  readonly configuration: MemberConfiguration
  readonly environment: Environment
  readonly request: RecoveryRequest
  readonly configured: Target | undefined
  /** What the operator has named, unless that is the local data or the configured backup's latest state. */
  readonly source: Exclude<SeedSource, { kind: 'local' }> | undefined
}

/** @throws MetastoreError if the member could not start with this configuration, or a named source is unusable */
export async function recover(
  configuration: MemberConfiguration,
  environment: Environment,
  request: RecoveryRequest = {},
): Promise<Recovery> {
  const { clock, disk, random, openBackupTarget = openTarget } = environment
  const { from, to: point = { kind: 'latest' }, timeline } = request
  const cleanup = new CleanupStack()
  const open = async (url: string, keyFile: string | undefined) => {
    const target = await openBackupTarget(url, { files: disk.fileSystem, random, clock, keyFile })
    cleanup.defer(() => target.close())
    return target
  }
  try {
    const { backups } = configuration
    const configured = backups && (await open(backups.directory, backups.keyFile))
    const isUrl = typeof from === 'object' && 'url' in from
    let source: Run['source']
    if (isUrl || point.kind !== 'latest' || timeline !== undefined) {
      const target = isUrl
        ? await open(from.url, from.keyFile)
        : (from ?? 'backup') === 'backup' && configured
      if (!target)
        throw configurationError(
          'recover: --to and --timeline need a continuous backup; name one with --from',
        )
      source = { kind: 'backup', target, point, timeline }
    } else if (typeof from === 'object') {
      source = {
        kind: 'snapshot',
        path: from.file,
        files: from.files ?? disk.fileSystem,
        keyFile: from.keyFile,
      }
    }
    return await lookAndAct({ configuration, environment, request, configured, source })
  } finally {
    await cleanup.close()
  }
}

async function lookAndAct(run: Run): Promise<Recovery> {
  const { configuration, environment, request, configured } = run
  let facts = await look(run)
  let plan = planRecovery(facts)
  while (plan.action === 'seed' || plan.action === 'join') {
    // A member that waits without data holds its ports, but no lock. Default ports may be another's.
    if (configuration.advertiseClientUrls !== undefined)
      await environment.network.checkAddresses(configuration)
    if (request.isDryRun || (await request.confirm?.(facts, plan)) === false) break
    const isClosed = facts.backup?.kind === 'unreachable' || facts.backup?.kind === 'locked'
    const isWritable = configuration.backups?.continuous && !isClosed
    const backup = isWritable ? configured : undefined
    const hasLiveWriter =
      plan.action === 'seed' && backup !== undefined && (await provokeWriter(backup, environment))
    // The question may have been open for a long time.
    const [earlier, confirmed] = [facts, plan]
    facts = await look(run, earlier)
    facts = { ...facts, hasLiveWriter: hasLiveWriter || hasGrown(earlier, facts) }
    plan = planRecovery(facts)
    if (summaryOf(plan) !== summaryOf(confirmed) || facts.backup?.kind !== earlier.backup?.kind)
      continue
    const context = { configuration, environment, backup }
    if (plan.action === 'join') {
      const { peerUrls, clusterId } = plan
      return {
        facts,
        plan,
        isDone: true,
        result: await prepareJoin(context, { peerUrls, clusterId }),
      }
    }
    invariant(plan.action === 'seed', 'the plan is the confirmed one')
    return {
      facts,
      plan,
      isDone: true,
      result: await prepareSeed(context, seedRequest(run, facts, plan)),
    }
  }
  return { facts, plan, isDone: false }
}

async function look(run: Run, earlier?: RecoveryFacts): Promise<RecoveryFacts> {
  const { configuration, environment, request, configured, source } = run
  const { network, logger, signal } = environment
  const own = {
    name: configuration.name,
    peerUrls: advertisedPeerUrls(configuration),
    command: request.command ?? 'metastore recover',
    keyFile: configuration.backups?.keyFile,
    from: source?.kind ?? (typeof request.from === 'string' ? request.from : undefined),
    ...(await lookAtLocal(configuration, environment)),
  }
  if (own.local.kind === 'running') return { ...own, peers: [] }
  const backup = configured && (await lookAtBackup(configured, environment))
  const named =
    earlier?.named ??
    (source &&
      (await (source.kind === 'backup'
        ? lookAtPoint(source, environment)
        : lookAtSnapshot(source.path, source.files))))
  const tls = configuration.peerTls
    ? await network.openTls(configuration, logger)
    : { clients: undefined, peers: undefined }
  const open = (url: string) =>
    network.openDescriber(url, () => peerConnectionOptions({ configuration, tls }))
  const stored = { ...own, backup, named }
  return { ...stored, peers: await lookAtPeers(configuration, stored, open, signal) }
}

function hasGrown({ backup: before }: RecoveryFacts, { backup: after }: RecoveryFacts): boolean {
  return (
    before?.kind === 'data' &&
    after?.kind === 'data' &&
    before.history.end.index !== after.history.end.index
  )
}

/** What the operator agrees to. */
function summaryOf(plan: RecoveryPlan): string {
  return JSON.stringify([plan.action, plan.action === 'seed' && plan.source, plan.givesUp])
}

function seedRequest(
  run: Run,
  facts: RecoveryFacts,
  plan: RecoveryPlan & { action: 'seed' },
): SeedRequest {
  const { request, configured: target } = run
  const { local, backup, named } = facts
  const peers = runningPeers(facts)
  const copies = [local, backup, ...peers].filter((each) => each?.kind === 'data')
  const ends = [plan.position, ...copies.flatMap(({ history }) => history?.end ?? [])]
  const recorded = [...copies, backup, named].flatMap((each) => each?.members ?? [])
  const isLocal = plan.source === 'local' && local.kind === 'data'
  const latest =
    target &&
    backup?.kind === 'data' &&
    ({ kind: 'backup', target, point: { kind: 'latest' }, timeline: backup.timeline } as const)
  const source = isLocal ? ({ kind: 'local' } as const) : (run.source ?? latest)
  invariant(typeof source === 'object', 'the chosen source was found')
  return {
    source,
    clusterId: isLocal
      ? local.history.clusterId
      : (storedClusterIds(facts)[0] ?? peers[0]?.clusterId),
    formerMembers: recorded,
    position: plan.position,
    highest: {
      revision: Math.max(backup?.snapshot?.revision ?? 0, ...ends.map(({ revision }) => revision)),
      term: Math.max(...ends.map(({ term }) => term)),
    },
    isDeliberate: facts.from !== undefined,
    onProgress: request.onProgress,
  }
}
