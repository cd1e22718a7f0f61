// Rule 15: a watch that saw no lost write resumes with every event once, and any other ends.

import { vi } from 'vitest'
import * as keptHistory from '../../../../src/extras/backup/restore/kept-history.js'
import { RevisionGaps } from '../../../../src/store/mvcc/rows/revision-gaps.js'
import type { ExplorerBug } from '../../run/exploration.js'
import { commitLagMs, type Era, type Group } from '../ledger.js'
import type { Stage } from '../step.js'
import { type ConnectedClient, connect } from './endpoints.js'
import type { Program } from './program.js'

/** Covers a reconnect, which takes up to a second. */
const catchUpMs = 3000

export async function startWatcher(stage: Stage, seed: number): Promise<Program> {
  const watcher = new Watcher(stage, connect(stage.site, seed))
  await watcher.start()
  return { afterStep: () => watcher.check(), finish: () => watcher.check() }
}

/** Mirrors the oracle's keys: it lists them, and then watches. Once the watch ends, it starts over. */
class Watcher {
  private keys = new Set<string>()
  /** The key of the last event. Until there is one, the watch may be at a write to any other key. */
  private last: string | undefined
  /** The writes that a member held when it crashed, too soon to have stored their commit. */
  private readonly unproven = new Set<string>()
  private ending: Error | undefined
  private stop: (() => void) | undefined
  /** The clusters that it has watched, or may have. */
  private eras = new Set<Era>()

  constructor(
    private readonly stage: Stage,
    private readonly connected: ConnectedClient,
  ) {}

  async start(): Promise<void> {
    const { site } = this.stage
    const { client } = this.connected
    this.stop?.()
    this.stop = undefined
    const listed = await site.attempt(client.range('k'), catchUpMs)
    if (!listed) return
    const keys = new Set(listed.entries.map(({ key }) => key))
    const source = new AbortController()
    const changes = client.watch('k', { from: listed.revision + 1, signal: source.signal })
    Object.assign(this, { keys, last: undefined, ending: undefined, stop: () => source.abort() })
    this.eras = new Set(this.group ? [this.group.era] : [])
    const follow = async () => {
      for await (const { key } of changes) {
        if (keys.has(key)) this.report('a watch repeats an event', key)
        keys.add(key)
        this.last = key
      }
    }
    follow().catch((error) => {
      if (!source.signal.aborted) this.ending = error
    })
  }

  async check(): Promise<void> {
    const { site, oracle } = this.stage
    for (const { keys, stoppedMs } of oracle.ledger.disks.values())
      for (const key of keys)
        if (stoppedMs - oracle.ledger.writes.get(key)?.atMs < commitLagMs) this.unproven.add(key)
    if (oracle.groups.length === 0) return
    const isCurrent = () => this.group !== undefined && this.differences(this.group).length === 0
    await site.wait(catchUpMs, () => this.ending !== undefined || isCurrent())
    const { group, ending } = this
    if (!group) return
    if (!this.stop) return this.start()
    if (ending) {
      site.note(`  the watch ends: ${ending.message}`)
      if (this.mustResume(group))
        this.report('a watch ends although it saw no lost write', `${ending}`)
      return this.start()
    }
    const differences = this.differences(group)
    if (differences.length === 0) return void this.eras.add(group.era)
    if (this.mustKnow(group)) this.report('a watch goes on with other data', `${differences}`)
    return this.start()
  }

  private get group(): Group | undefined {
    const { name } = this.connected.endpoints
    return this.stage.oracle.groups.find(({ names }) => names.includes(name))
  }

  /** The acknowledged writes that only one of the watcher and the group has. */
  private differences({ keys }: Group): string[] {
    const { writes } = this.stage.oracle.ledger
    const lost = [...this.keys].filter((key) => writes.has(key) && !keys.includes(key))
    const missed = keys.filter((key) => writes.has(key) && !this.keys.has(key))
    return [...lost.map((key) => `${key} is lost`), ...missed.map((key) => `${key} is missed`)]
  }

  /** The clusters that began after the write. */
  private erasSince(key: string): Era[] {
    const { eras, writes } = this.stage.oracle.ledger
    return eras.slice(eras.indexOf(writes.get(key)?.era) + 1)
  }

  private mustResume({ keys }: Group): boolean {
    const { ledger } = this.stage.oracle
    if (!ledger.writes.has(this.last) || [...this.keys].some((key) => !keys.includes(key)))
      return false
    if (this.unproven.has(this.last)) return false
    // `snapshot restore` compacts, as etcd's does.
    if (this.erasSince(this.last).some(({ procedure }) => procedure === 'restore')) return false
    // The clients of a cluster that gave this revision to another write look the same.
    return !this.isReused(ledger.writes.get(this.last).revision, keys)
  }

  private isReused(revision: number, keys: readonly string[]): boolean {
    const { writes } = this.stage.oracle.ledger
    return [...writes].some(
      ([key, write]) =>
        !keys.includes(key) && write.revision < revision + 1e6 && this.isRival(write.era),
    )
  }

  /** Whether it began empty or with `--force-new-cluster`, and so did not raise the revision. */
  private isRival(era: Era): boolean {
    const isFirst = era === this.stage.oracle.ledger.eras[0]
    return !isFirst && !era.recovery && (era.procedure === 'force' || era.ancestors?.length === 0)
  }

  /** Only a cluster that has raised its revision above the watch's can tell. */
  private mustKnow({ era }: Group): boolean {
    const { ledger } = this.stage.oracle
    if (ledger.retracted.size > 0 || ledger.eras.some((each) => this.isRival(each))) return false
    return [...this.eras].every((each) => each === era || era.ancestors.includes(each))
  }

  private report(kind: string, detail: string): void {
    this.stage.oracle.report(15, kind, detail)
  }
}

export const watcherBugs: readonly ExplorerBug[] = [
  {
    name: 'a restore drops the history',
    steps: '3 backup auto programs: lose-idle',
    violation: 'rule 15, a watch ends although it saw no lost write',
    inject: () => vi.spyOn(keptHistory, 'trustedFrom').mockResolvedValue(undefined),
  },
  {
    name: 'a watch resumes in a gap',
    steps: '3 programs: kill c, blackout, recover c local',
    violation: 'rule 15, a watch goes on with other data',
    inject: () => vi.spyOn(RevisionGaps.prototype, 'followsLost').mockReturnValue(false),
  },
]
