import type { Random } from '../../../src/base/random.js'
import type { AppliedLog } from '../check/applied-log.js'
import { assert, Violation } from '../check/violation.js'
import type { SimulatedMember } from '../run/member.js'
import type { AgreedHash } from '../run/recovery-check.js'
import type { ArchiveScenario, Scenario } from '../run/scenario.js'
import type { SimulatedClock } from '../simulated-clock.js'
import { reliableBucket, type SimulatedBucket } from '../world/bucket.js'
import type { LogLine } from '../world/recording-logger.js'
import { ArchiveChecker, type BucketCopy } from './archive-checker.js'

/** A failed snapshot is retried after a minute. */
const catchUpWithinMs = 90_000
/** More than the overhead of an entry in memory. */
const entryBytes = 64
const copiesPerKind = 2

interface ArchiveContext {
  readonly scenario: Scenario
  readonly clock: SimulatedClock
  readonly random: Random
  readonly bucket: SimulatedBucket
  readonly members: readonly SimulatedMember[]
  readonly appliedLog: AppliedLog
  readonly note: (text: string) => void
  readonly broken: (error: unknown) => void
  /** Advances time. Throws if the run has failed. */
  readonly pass: (durationMs: number) => Promise<void>
}

/** Injects faults into the bucket of a run's continuous backup, and checks what it holds. */
export class ArchiveRun {
  readonly checker: ArchiveChecker
  readonly #world: ArchiveContext
  readonly #archive: ArchiveScenario
  /** A uniform sample of the moments after an upload, and of those after a deletion. */
  readonly #samples = {
    put: { seen: 0, copies: [] as BucketCopy[] },
    delete: { seen: 0, copies: [] as BucketCopy[] },
  }
  #isHealed = false

  constructor(world: ArchiveContext, archive: ArchiveScenario) {
    this.#world = world
    this.#archive = archive
    this.checker = new ArchiveChecker(world.appliedLog, world.random)
    world.bucket.onChange = (change, name) => {
      world.note(`bucket: ${change} ${name}`)
      const sample = this.#samples[change]
      const slot = sample.seen < copiesPerKind ? sample.seen : world.random.below(sample.seen + 1)
      sample.seen++
      if (slot < copiesPerKind) sample.copies[slot] = this.#copy()
    }
  }

  begin(): void {
    this.#world.bucket.conditions = this.#archive.conditions
    if (this.#archive.maxOutageMs > 0) this.#scheduleOutage()
  }

  heal(): void {
    this.#isHealed = true
    this.#world.bucket.conditions = reliableBucket
    this.#world.bucket.isUnreachable = () => false
  }

  /** A member may report a gap only if its WAL no longer has the entries, or too many to load. */
  logged({ name, node }: SimulatedMember, { fields }: LogLine): void {
    // It has found a gap that is not of its own choosing.
    if (fields.afterIndex !== undefined) this.checker.reportedGaps.push(Number(fields.afterIndex))
    if (fields.lastArchivedIndex === undefined) return
    const index = Number(fields.lastArchivedIndex)
    this.#world.note(`${name} reports a gap after index ${index}`)
    this.checker.reportedGaps.push(index)
    const backlog = this.#world.appliedLog.pages.slice(index)
    const bytes = backlog.reduce((sum, { payload }) => sum + entryBytes + payload.length, 0)
    if (bytes > this.#archive.appliedLogBytes) return
    const needless = `${name} left a gap after index ${index}, although its WAL continues there`
    // The writer needs the archive's last entry too, to see that its history is the same.
    node
      ?.readPayloadsAfter(Math.max(index - 1, 0))
      ?.read(index + 1)
      .then(
        (read) => read?.entries.length && this.#world.broken(new Violation(needless)),
        () => {},
      )
  }

  /** Waits until the archive has the state of the converged cluster. */
  async catchUp(): Promise<void> {
    const { bucket, clock, pass } = this.#world
    const endMs = clock.nowMs() + catchUpWithinMs
    while (!(await this.checker.isCurrent(bucket.objects))) {
      assert(clock.nowMs() < endMs, `the archive did not catch up within ${catchUpWithinMs} ms`)
      await pass(2000)
    }
  }

  async check(agreed: AgreedHash): Promise<void> {
    const { overwritten } = this.#world.bucket
    assert(overwritten.length === 0, `overwritten with other contents: ${overwritten.join(', ')}`)
    const sampled = Object.values(this.#samples).flatMap(({ copies }) => copies)
    for (const copy of [...sampled, this.#copy()]) await this.checker.checkCopy(copy)
    await this.checker.checkHashes(agreed)
  }

  #copy(): BucketCopy {
    const { bucket, clock, scenario } = this.#world
    const atMs = clock.nowMs()
    const driftMs = (2 * atMs * scenario.driftPerThousand) / 1000
    return {
      atMs,
      objects: new Map(bucket.objects),
      uploaded: new Map(bucket.uploaded),
      retainedFromMs: atMs - this.#archive.retentionMs + driftMs,
    }
  }

  /** An outage affects all machines or one. */
  #scheduleOutage(): void {
    const { bucket, random, members, note } = this.#world
    this.#later(random.below(5000), () => {
      const only = members[random.below(2 * members.length)]?.name
      note(`fault: ${only ?? 'the cluster'} cannot reach the bucket`)
      bucket.isUnreachable = (machine) => only === undefined || machine === only
      this.#later(random.below(this.#archive.maxOutageMs), () => {
        note('the bucket is reachable')
        bucket.isUnreachable = () => false
        this.#scheduleOutage()
      })
    })
  }

  #later(delayMs: number, then: () => void): void {
    this.#world.clock.schedule(delayMs, () => {
      if (!this.#isHealed) then()
    })
  }
}
