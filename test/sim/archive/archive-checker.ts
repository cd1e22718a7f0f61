import { type Catalogue, planRestore, readCatalogue } from '../../../src/archive/format/index.js'
import { messageOf } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import type { AppliedLog } from '../check/applied-log.js'
import { assert, Violation } from '../check/violation.js'
import type { AgreedHash } from '../run/recovery-check.js'
import { readerOf } from '../world/bucket.js'
import { startDateMs } from '../world/environment.js'
import { describeModel, hashesAt, type Restored, restore } from './restore.js'

const restoresPerCopy = 2

/** What would be left if the cluster were lost at one moment. */
export interface BucketCopy {
  readonly atMs: number
  readonly objects: ReadonlyMap<string, Buffer>
  /** Includes the deleted objects. */
  readonly uploaded: ReadonlyMap<string, Buffer>
  /** The simulated time since which retention must have kept everything. */
  readonly retainedFromMs: number
}

/** Compares restores with the model, and with a store that applied the log from its start. */
export class ArchiveChecker {
  readonly restored: Restored[] = []
  /** The last index before each gap that a member has reported. */
  readonly reportedGaps: number[] = []
  readonly #log: AppliedLog
  readonly #random: Random

  constructor(log: AppliedLog, random: Random) {
    this.#log = log
    this.#random = random
  }

  async checkCopy(copy: BucketCopy): Promise<void> {
    const kept = await readCatalogue(readerOf(copy.objects))
    const all = await readCatalogue(readerOf(copy.uploaded))
    const at = `at ${Math.round(copy.atMs)} ms`
    const ids = [all, kept].map(({ timelines }) =>
      timelines.flatMap(({ id, periods }) => (periods.length > 0 ? id : [])),
    )
    assert(
      ids.every(({ length }) => length <= 1),
      `${at}, one cluster has the timelines ${ids.flat().join(', ')}`,
    )
    // Until a period follows, the archive is only behind, and uploads in flight may close the gap.
    const gaps = all.timelines.flatMap(({ gaps, periods }) =>
      gaps.filter(({ after }) => periods.some(({ first }) => first.index > after.index)),
    )
    for (const { after } of gaps) {
      const isReported = this.reportedGaps.some((index) => index <= after.index)
      assert(isReported, `${at}, the archive has an unreported gap after index ${after.index}`)
    }
    const revisions = this.#restorable(kept)
    for (const revision of this.#restorable(all)) {
      const isKept = revisions.includes(revision) || this.#endMs(revision) < copy.retainedFromMs
      assert(isKept, `${at}, retention has removed revision ${revision}`)
    }
    if (revisions.length === 0) return
    const timeline = kept.timelines.find(({ periods }) => periods.length > 0)
    for (let count = 0; count < restoresPerCopy; count++) {
      const revision = revisions[this.#random.below(revisions.length)] as number
      const { index } = await this.#restore(copy, revision)
      // A period's first revision includes the entries up to its snapshot.
      const first = timeline?.periods.find((each) => each.first.revision === revision)?.first
      const isRight = index === this.#log.indexes[revision] || index === first?.index
      assert(isRight, `${at}, revision ${revision} was restored up to index ${index}`)
    }
    if (timeline?.periods.at(-1)?.last.index === timeline?.end.index) await this.#restore(copy)
  }

  /** Whether a restore of the latest state gives the cluster's current one. */
  async isCurrent(objects: ReadonlyMap<string, Buffer>): Promise<boolean> {
    const found = await restore(objects, { kind: 'latest' }).catch(() => undefined)
    return found?.contents === describeModel(this.#log.state)
  }

  async checkHashes(agreed: AgreedHash): Promise<void> {
    const indexes = new Set([agreed.index, ...this.restored.map(({ index }) => index)])
    const hashes = await hashesAt(this.#log, indexes)
    assert(hashes.get(agreed.index) === agreed.hash, "the log does not lead to the members' hash")
    for (const { index, revision, hash } of this.restored) {
      const wrong = `revision ${revision} was restored with the hash ${hash}, expected ${hashes.get(index)}`
      assert(hash === hashes.get(index), wrong)
    }
  }

  async #restore({ objects, atMs }: BucketCopy, revision?: number): Promise<Restored> {
    const what = `at ${Math.round(atMs)} ms, the restore of revision ${revision ?? 'latest'}`
    const found = await restore(
      objects,
      revision === undefined ? { kind: 'latest' } : { kind: 'revision', revision },
    ).catch((error: unknown) => {
      throw new Violation(`${what} failed: ${messageOf(error)}`)
    })
    const model = this.#log.moments[found.index]
    const expected = model && describeModel(model)
    assert(found.contents === expected, `${what} has\n${found.contents}\nexpected\n${expected}`)
    this.restored.push(found)
    return found
  }

  /** The revisions that the catalogue claims to have. */
  #restorable(catalogue: Catalogue): number[] {
    return this.#log.states.flatMap((_, revision) => {
      try {
        planRestore(catalogue, { kind: 'revision', revision })
        return [revision]
      } catch {
        return []
      }
    })
  }

  /** The simulated time at which the next revision was made. */
  #endMs(revision: number): number {
    const next = this.#log.commands.find((each) => each.revision > revision)
    if (next === undefined) return Number.POSITIVE_INFINITY
    return Math.min(next.atMs, (next.command.stamp?.timeMs ?? Number.MAX_VALUE) - startDateMs)
  }
}
