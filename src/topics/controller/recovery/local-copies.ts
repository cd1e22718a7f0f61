import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { Broker, PartitionCopy } from '../../../wire/index.js'
import type { RecordSource, ReplicaCopy } from '../../partitions/index.js'
import { hasAllExpired } from '../../partitions/records/record-span.js'
import { historyOf } from '../../partitions/recovery/rebuild-plan.js'
import type { BrokerContext } from '../context.js'
import type { Lineage } from '../metadata/lineage.js'
import type { Standing, Standings } from '../metadata/standings.js'
import { advanceHold, endsBeforeArchive, judgeCopy, leaderlessTerm } from './choose-source.js'
import type { LineageChange } from './holds.js'
import { contradicts } from './rewinds.js'
import type { RecoverySources, StoppedDisk } from './sources.js'

/** The copies on this machine: its own replicas, and those in data that was set aside. Calls must not overlap. */
export class LocalCopies {
  readonly #context: Pick<BrokerContext, 'memberId' | 'groups'>
  readonly #sources: RecoverySources
  /** Describing a copy reads all of it, so that happens once for each state of the partition. */
  readonly #described = new Map<
    bigint,
    { state: string; copies: PartitionCopy[]; advanced: Lineage | undefined }
  >()

  constructor(context: Pick<BrokerContext, 'memberId' | 'groups'>, sources: RecoverySources) {
    this.#context = context
    this.#sources = sources
  }

  async describe(wanted: Standings, signal: CancelSignal): Promise<PartitionCopy[]> {
    const all: PartitionCopy[] = []
    let disks: ReadonlyMap<string, StoppedDisk> | undefined
    for (const [groupId, standing] of wanted) {
      const state = `${standing.modRevision} ${standing.placement.revision}`
      let known = this.#described.get(groupId)
      if (known?.state !== state) {
        disks ??= await this.#sources.readDisks()
        const copies = await this.#measure(groupId, standing, disks, signal)
        known = { state, copies, advanced: advanceHold(groupId, standing, [...disks.values()]) }
        this.#described.set(groupId, known)
      }
      all.push(...known.copies)
    }
    return all
  }

  /** The partitions, of those just described, that this machine knows a later epoch of. */
  advances(described: Standings): LineageChange[] {
    return [...described].flatMap(([groupId, before]) => {
      const lineage = this.#described.get(groupId)?.advanced
      return lineage ? { groupId, before, lineage } : []
    })
  }

  /** Makes copies this member's replicas. @param saved reads them, if they are in the backup */
  async install(
    copies: readonly PartitionCopy[],
    saved: RecordSource | undefined,
    signal: CancelSignal,
  ): Promise<void> {
    const { groups, memberId } = this.#context
    for (const { groupId } of copies) this.#described.delete(groupId)
    const moved = copies.filter(({ source }) => source !== '')
    if (moved.length === 0) return
    const replicas = moved.map((span) => ({ id: span.groupId, replicas: [memberId], span }))
    await groups.fill(replicas, saved ?? (await this.#sourceOf(moved, signal)))
  }

  async #sourceOf(copies: readonly PartitionCopy[], signal: CancelSignal): Promise<RecordSource> {
    const disks = await this.#sources.readDisks()
    const found = copies.map(({ groupId, source }) => {
      const copy = disks.get(source)?.copies.get(groupId)
      if (copy === undefined) throw new MetastoreError('partition-not-found', `${source} is gone`)
      return { groupId, copy }
    })
    return async (add) => {
      for (const { groupId, copy } of found) {
        await add({ groupId, offset: 0, batches: [], summary: copy.records.summary })
        for await (const { baseOffset: offset, data } of copy.batches(signal))
          await add({ groupId, offset, batches: [data] })
      }
    }
  }

  async #measure(
    groupId: bigint,
    standing: Standing,
    disks: ReadonlyMap<string, StoppedDisk>,
    signal: CancelSignal,
  ): Promise<PartitionCopy[]> {
    const { groups, memberId } = this.#context
    const origin = this.#sources.origin() ?? ''
    const replica = await groups.copyOf(groupId)
    const archived = (await this.#sources.archivedEnds).get(groupId)
    const own = {
      memberId,
      origins: [origin],
      standings: new Map([[groupId, standing]]),
      copies: new Map<bigint, ReplicaCopy>(replica && [[groupId, replica]]),
    }
    const described: PartitionCopy[] = []
    for (const [source, disk] of [['', own] as const, ...disks]) {
      const copy = disk.copies.get(groupId)
      const usable = copy && judgeCopy(copy, disk, groupId, standing, origin)
      if (copy === undefined || usable === undefined) continue
      const { offset } = usable
      const { untilMs, restoredTerm, namedEnd } = standing.lineage?.hold ?? {}
      const restored =
        copy.last.term === leaderlessTerm ? disk.standings?.get(groupId)?.lineage?.hold : undefined
      // The restore has cut this replica already, and the backup knew more about wrong clocks.
      const isRestored = source === '' && restored?.isRestored === true
      const { span, isCut } = await copy.measure(
        { offset, untilMs: isRestored ? undefined : untilMs },
        signal,
        restored?.restoredOffset,
      )
      // A replica continues in place only as a whole.
      if ((isCut && source === '') || (copy.last.index === 0 && span.endOffset === 0)) continue
      if (untilMs !== undefined && source !== '' && hasAllExpired(span)) continue
      // A replica that may be on an old disk vouches for nothing, unless it has taken later appends since.
      const mayBeOld =
        source === '' &&
        standing.lineage?.hold !== undefined &&
        endsBeforeArchive({ ...span, term: copy.last.term }, standing.lineage, archived) &&
        span.lastMs <= (archived?.last?.dateMs ?? Number.POSITIVE_INFINITY)
      const isWitness = usable.isWitness && !mayBeOld
      const ownTerm =
        (copy.last.term === leaderlessTerm ? restoredTerm : undefined) ??
        Math.max(copy.last.term, standing.placement.term)
      // Any witness outranks a copy from another epoch.
      const term = Number.isFinite(offset) ? 0 : ownTerm
      // A later history has replaced the backup's records with the operator's consent.
      const isRival = source !== '' && historyOf(term) <= historyOf(restoredTerm ?? 0)
      if (namedEnd && isRival && (await contradicts(copy, namedEnd, signal))) continue
      described.push(
        PartitionCopy.create({
          ...span,
          lastIndex: copy.last.index,
          term: isWitness ? copy.last.term : term,
          groupId,
          source,
          isWitness,
          ownerId: disk.memberId,
          committedOffset: Math.min(copy.committedOffset, span.endOffset),
          voterSets: copy.voterSets.map((ids) => ({
            voters: ids.map((brokerId) => Broker.create({ brokerId })),
          })),
        }),
      )
    }
    return described
  }
}
