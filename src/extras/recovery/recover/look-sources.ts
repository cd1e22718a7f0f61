// Reads a seed's source, and every copy that may be newer, for what the plan says of access and losses.

import {
  type Catalogue,
  latestTimelines,
  type Plan,
  planRestore,
  readCatalogue,
  readLatestMembers,
  snapshotDateMs,
  unforkedId,
} from '../../../archive/format/index.js'
import { replayPlan } from '../../../archive/replay/index.js'
import { listLatestSnapshots } from '../../../archive/snapshots/index.js'
import {
  isAccessFailure,
  openObject,
  openTarget,
  splitLocation,
  type Target,
} from '../../../archive/target/index.js'
import { messageOf } from '../../../base/errors/errors.js'
import { type Addressed, isAt, listsLookalikes } from '../../../base/network/peer-address.js'
import { configuredMembers } from '../../../member/decide/find-members.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import { decodeAccess, type KeyValueState, withRemovedNames } from '../../../store/mvcc/index.js'
import { SavedTopics } from '../../../topics/backup/index.js'
import { readArchiveState } from '../../backup/archive-state.js'
import { nameFile, withSnapshot } from '../../backup/restore/restore.js'
import { planWithin } from '../../backup/restore/restore-point.js'
import { ownOffer } from './copies.js'
import type { Contents, LocalData, RecoveryFacts, Spans } from './facts.js'
import type { RestoreSource, Run } from './look.js'
import { historyOf, snapshotContents } from './look-backup.js'
import { archivedSpans, restoredSpans, withLocalRecords } from './look-records.js'
import { contentsOf, localContents } from './lost-revisions.js'
import type { RecoveryPlan, SeedPlan } from './plan.js'
import {
  type AccessFacts,
  type AccessState,
  descendsFrom,
  planAccess,
  rejectIfPreparedOtherwise,
} from './plan-access.js'
import { countSeedLosses } from './plan-losses.js'
import { isReturn, returnLosses, showsTopics } from './record-losses.js'
import { fitsInMemory, withScratch } from './scratch.js'

type Kin = Addressed & { readonly id?: bigint }

type Findings = {
  /** The members of the source and of this cluster. A snapshot with none of them is another cluster's. */
  readonly kin: readonly Kin[]
  readonly others: AccessState[]
  readonly unread: string[]
  readonly blocked: string[]
}

export type ReviewedRun = Pick<
  Run,
  'configuration' | 'environment' | 'configured' | 'source' | 'onProgress'
>

/** Completes the plans of one run. A replay can take long, so none is repeated. */
export class SourceReview {
  readonly #run: ReviewedRun
  readonly #keepsAccess: boolean | undefined
  readonly #read = new Map<string, AccessState>()
  readonly #measured = new Map<string, Spans>()

  constructor(run: ReviewedRun, keepsAccess: boolean | undefined) {
    this.#run = run
    this.#keepsAccess = keepsAccess
  }

  async complete(facts: RecoveryFacts, plan: RecoveryPlan): Promise<RecoveryPlan> {
    if (plan.action !== 'seed') return rejectIfPreparedOtherwise(facts, plan, this.#keepsAccess)
    const found = await this.#look(facts, plan)
    const checked = planAccess(facts, plan, found, this.#keepsAccess ?? true)
    return checked.action === 'seed' ? this.#withLosses(facts, checked, found) : checked
  }

  /** For `snapshot restore`, which has no local data. */
  async lookAtFile(
    file: Extract<RestoreSource, { kind: 'snapshot' }>,
  ): Promise<AccessFacts & { readonly source: AccessState }> {
    const read = async (snapshot: EtcdSnapshot) => {
      const { auth, revision } = snapshot
      const { members } = await snapshot.cluster().catch(nameFile(file.path))
      const contents = snapshotContents(snapshot, members)
      return { source: { label: 'the source', auth, revision, contents }, members }
    }
    const { source, members } = await withSnapshot(file.path, read, file.files)
    const found: Findings = { kin: this.#kin(members), others: [], unread: [], blocked: [] }
    const { configured, environment } = this.#run
    if (configured)
      await this.#attempt(found, 'the backup', async () => {
        const state = await readArchiveState(configured, environment.disk, environment.signal)
        if (state.unmounted) throw state.unmounted
        await this.#addArchive(found, configured, 'the backup')
      })
    await this.#addBeside(found, file)
    return { ...found, source, isAtEnd: false }
  }

  async #withLosses(facts: RecoveryFacts, plan: SeedPlan, found: AccessFacts): Promise<SeedPlan> {
    const { named, local } = facts
    const read = found.others.flatMap(({ label, contents }) =>
      contents ? { ...contents, label: label.replace(/^the end of /, '') } : [],
    )
    let source = found.source?.contents ?? (await this.#endOfBackup(facts, found))
    const isBack = named !== undefined && isReturn(named)
    if (source && !isBack) source = { ...source, spans: undefined }
    else if (source?.spans && named?.kind === 'backup' && local.kind === 'data')
      source = { ...source, spans: await this.#measure(local, source) }
    const losses = countSeedLosses(facts, source, read)
    const hasTopics = [source, ...read].some((each) => each?.standings?.size)
    const records = isBack && hasTopics && !showsTopics(facts) ? returnLosses(named) : []
    return { ...plan, givesUp: [...plan.givesUp, ...records], losses }
  }

  async #measure(local: LocalData, source: Contents): Promise<Spans> {
    const key = JSON.stringify([local.history.end, source.end, source.untilMs])
    const spans = this.#measured.get(key) ?? (await withLocalRecords(this.#run, local, source))
    this.#measured.set(key, spans)
    return spans
  }

  /** Only a replay shows its leases and topics, which is not worth doubling the time of a large restore. */
  async #endOfBackup({ backup }: RecoveryFacts, found: AccessFacts): Promise<Contents | undefined> {
    const { configured: target, environment } = this.#run
    if (!found.isAtEnd || target === undefined || backup?.kind !== 'data') return undefined
    const replayed = await this.#optional(async () => {
      const catalogue = await readCatalogue(target, environment.signal)
      const plan = planRestore(catalogue, { kind: 'latest' }, backup.timeline)
      const isSmall = await fitsInMemory(target, plan, environment.signal)
      return isSmall ? this.#replay(target, catalogue, plan) : undefined
    })
    return replayed?.contents ?? contentsOf(backup.history)
  }

  #kin(members: readonly Kin[]): Kin[] {
    return [...members, ...configuredMembers(this.#run.configuration)]
  }

  async #look(facts: RecoveryFacts, plan: SeedPlan): Promise<AccessFacts> {
    const { configured, source: named } = this.#run
    const { backup } = facts
    const local = localState(facts)
    const kin = this.#kin([
      ...(facts.named?.members ?? []),
      ...(facts.local.kind === 'data' ? facts.local.members : []),
      ...(backup?.kind === 'data' ? backup.members : []),
    ])
    const found: Findings = { kin, others: earlierRunStates(facts), unread: [], blocked: [] }
    const isLocal = plan.source === 'local'
    if (local && !isLocal) found.others.push(local)
    const end = backup?.kind === 'data' ? backup.history : undefined
    const own = isLocal ? local?.history : named || plan.isRestored ? undefined : end
    // The usual recovery continues from the newest state, and needs no replay to show that.
    const hasEnd = own !== undefined && end !== undefined && descendsFrom(own, end)
    const isReadable = backup?.kind !== 'unreachable' && backup?.kind !== 'locked'
    const hasSnapshot = (backup?.snapshot?.revision ?? -1) >= (own?.end.revision ?? 0)
    if (configured && isReadable && (!hasEnd || hasSnapshot))
      await this.#addArchive(found, configured, 'the backup', { skipsEnds: hasEnd })
    if (named) await this.#addBeside(found, named)
    const isOlder = ({ history }: AccessState) => own && history && descendsFrom(own, history)
    if (hasEnd && !isLocal && !backup?.abandoned && found.others.every(isOlder))
      return { ...found, others: [], source: undefined, isAtEnd: true }
    const source = isLocal
      ? local
      : await this.#attempt(found, 'the source', () => this.#readSource(facts, plan))
    return { ...found, source, isAtEnd: hasEnd }
  }

  async #readSource(facts: RecoveryFacts, plan: SeedPlan): Promise<AccessState | undefined> {
    const { configured, source, environment } = this.#run
    const { backup, restored, named } = facts
    const label = 'the source'
    if (plan.isRestored) {
      const { history } = ownOffer(facts)
      if (restored?.auth === undefined || history === undefined) return undefined
      const contents = { ...localContents(restored), ...contentsOf(history), lastGap: undefined }
      return { label, auth: restored.auth, history, revision: history.end.revision, contents }
    }
    if (source?.kind === 'snapshot') {
      const read = async ({ auth, revision }: EtcdSnapshot) => ({ label, auth, revision })
      return { ...(await withSnapshot(source.path, read, source.files)), contents: named?.contents }
    }
    const timeline = backup?.kind === 'data' ? backup.timeline : undefined
    const request =
      source ?? (configured && { target: configured, point: { kind: 'latest' } as const, timeline })
    if (request === undefined) return undefined
    const catalogue = await readCatalogue(request.target, environment.signal)
    const restore = planWithin(catalogue, request, environment.clock.dateMs())
    return { ...(await this.#replay(request.target, catalogue, restore)), label }
  }

  /** A named backup goes on after the point, and a snapshot may have newer backups in its directory. */
  async #addBeside(found: Findings, source: RestoreSource): Promise<void> {
    const { configured, environment } = this.#run
    const labelOf = (target: Target) =>
      target.locate() === configured?.locate() ? 'the backup' : `the backup ${target.locate()}`
    if (source.kind === 'backup')
      return this.#addArchive(found, source.target, labelOf(source.target), { source })
    const { folder, name } = splitLocation(source.path)
    if (snapshotDateMs(name) === undefined) return
    const { clock, disk, random } = environment
    const options = { files: disk.fileSystem, random, clock, keyFile: source.keyFile }
    await this.#attempt(found, 'the backups beside the snapshot', async () => {
      const target = await openTarget(folder, options)
      await this.#addArchive(found, target, labelOf(target)).finally(() => target.close())
    })
  }

  async #addArchive(
    found: Findings,
    target: Target,
    label: string,
    options: { skipsEnds?: boolean; source?: Extract<RestoreSource, { kind: 'backup' }> } = {},
  ): Promise<void> {
    const { signal } = this.#run.environment
    const { skipsEnds, source } = options
    await this.#attempt(found, label, async () => {
      const catalogue = await readCatalogue(target, signal)
      const timelines = new Set(skipsEnds ? [] : latestTimelines(catalogue))
      const named = source && planRestore(catalogue, source.point, source.timeline).timeline
      if (named) timelines.add(named)
      for (const timeline of timelines) {
        const { id, periods, unreadable } = timeline
        if (periods.length === 0 && unreadable === undefined) continue
        const name = `the end of ${timelines.size > 1 ? `timeline ${id} of ` : ''}${label}`
        await this.#attempt(found, name, async () => {
          const members = (await readLatestMembers(target, timeline, signal)) ?? []
          if (timeline !== named && listsLookalikes(members, found.kin)) return
          const plan = planRestore(catalogue, { kind: 'latest' }, id)
          const state = await this.#replay(target, catalogue, plan)
          const { contents } = state
          const spans =
            contents && (await this.#optional(() => archivedSpans(target, contents, signal)))
          found.others.push({ ...state, label: name, contents: contents && { ...contents, spans } })
        })
      }
      await this.#addSnapshot(found, target, catalogue)
    })
  }

  /** Adds the newest snapshot of this cluster. Several clusters can share a target. */
  async #addSnapshot(found: Findings, target: Target, { snapshots }: Catalogue): Promise<void> {
    const { signal = new AbortController().signal } = this.#run.environment
    /** Resolves with true if the search goes on. */
    const skipsOrAdds = (name: string) => {
      const label = `the snapshot ${target.locate(name)}`
      return this.#attempt(found, label, async () => {
        const snapshot = await EtcdSnapshot.open(await openObject(target, name, { signal }))
        const { auth, revision } = snapshot
        const { members } = await snapshot.cluster()
        const isKin = ({ id, peerUrls }: Kin) =>
          members.some((each) => each.id === id || isAt(each, peerUrls))
        if (members.length > 0 && !found.kin.some(isKin)) return true
        if (listsLookalikes(members, found.kin)) return true
        // It has no history, so only its revision shows that a later restore has replaced it.
        if (found.others.some((each) => each.revision > revision)) return false
        if (!this.#read.has(label)) await snapshot.checkChecksum()
        this.#read.set(label, { label, auth, revision })
        found.others.push({ label, auth, revision, contents: snapshotContents(snapshot, members) })
        return false
      })
    }
    const [newest, ...older] = snapshots.map(({ name }) => name).reverse()
    if (newest === undefined || !(await skipsOrAdds(newest))) return
    const latest = await listLatestSnapshots(target, signal)
    for (const name of older) if (latest.includes(name) && !(await skipsOrAdds(name))) return
  }

  async #replay(target: Target, catalogue: Catalogue, plan: Plan): Promise<AccessState> {
    const { environment, onProgress } = this.#run
    const { signal } = environment
    const key = JSON.stringify([target.locate(), plan.timeline.id, plan.point, plan.through])
    const state =
      this.#read.get(key) ??
      (await withScratch(this.#run, target, plan, async (workspace) => {
        let baseTopics = new SavedTopics(new Map(), new Map())
        const replayed = await replayPlan({
          target,
          workspace,
          plan,
          signal,
          onRead: onProgress,
          onLoaded: async (state) => {
            baseTopics = await topicsOf(state)
          },
          onProgress: (done, total) => onProgress?.('replaying', done, total),
        })
        const { state, index, term, revision, timeMs } = replayed
        const end = index === plan.through.index ? plan.through : { index, term, revision, timeMs }
        const history = await historyOf(target, plan.timeline, end, signal)
        const auth = withRemovedNames(state.auth.contents, workspace.engine)
        const topics = await topicsOf(state)
        const records = await this.#optional(async () =>
          plan.point.kind === 'latest'
            ? {}
            : restoredSpans(target, catalogue, { replayed, baseTopics, topics }, signal),
        )
        const contents = {
          ...contentsOf(history),
          ...records,
          lastGap: state.gaps.latest,
          hasLeases: state.leases.size > 0,
          standings: records && topics.standings(),
          timeline: unforkedId(plan.timeline),
        }
        return { label: '', auth, revision, history, contents }
      }))
    this.#read.set(key, state)
    return state
  }

  /** A failure is a finding. */
  #attempt<T>(
    { unread, blocked }: Findings,
    label: string,
    read: () => Promise<T>,
  ): Promise<T | undefined> {
    return read().catch((error: unknown) => {
      this.#run.environment.signal?.throwIfAborted()
      const finding = `${label}, which is unreadable (${messageOf(error)})`
      if (unread.includes(finding)) return undefined
      unread.push(finding)
      if (isAccessFailure(error)) blocked.push(finding)
      return undefined
    })
  }

  /** What only the counts need may be unreadable without hiding the users. */
  #optional<T>(read: () => Promise<T>): Promise<T | undefined> {
    return this.#attempt({ kin: [], others: [], unread: [], blocked: [] }, '', read)
  }
}

function localState({ local }: RecoveryFacts): AccessState | undefined {
  if (local.kind !== 'data' || local.auth === undefined) return undefined
  const { auth, history } = local
  const contents = localContents(local)
  return { label: contents.label, auth, history, revision: history.end.revision, contents }
}

async function topicsOf(state: KeyValueState): Promise<SavedTopics> {
  if (state.reservation.isReserved) return SavedTopics.ofState(state)
  return new SavedTopics(new Map(), new Map())
}

/** What an earlier run has kept stands in for a backup that it could still read. */
function earlierRunStates({ prepared, backup }: RecoveryFacts): AccessState[] {
  if (prepared?.kind !== 'seed' || !prepared.access || backup?.kind === 'data') return []
  const auth = decodeAccess(Buffer.from(prepared.access, 'base64'))
  return [{ label: 'what an earlier run has kept', auth, revision: prepared.highest.revision }]
}
