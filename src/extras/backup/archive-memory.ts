// What a member remembers of its continuous backup, so that it can tell that from another one at the same URL.

import { join } from 'node:path'
import * as v from 'valibot'
import { type BaseId, type BaseManifest, readBaseManifest } from '../../archive/format/index.js'
import { isAccessFailure } from '../../archive/target/index.js'
import { Mutex } from '../../base/async/mutex.js'
import { type FileSystem, readWholeFile, replaceFile } from '../../base/disk/file-system.js'
import { parseJson } from '../../base/encoding/parse-json.js'
import { currentFormat } from '../../base/formats.js'
import { hintFor, type Problem, problem } from '../../domain/problems/kinds.js'
import { withOwnAccept } from '../../member/accept-hint.js'
import { recordFileName } from '../../member/data-directory/entries.js'
import type { Startup } from '../../member/startup.js'

const seenName = 'backup-seen.json'
/** What {@link seenName} had when the archive went missing. {@link acceptMissingArchive} deletes it. */
const missingName = 'backup-missing.json'
const formatVersion = currentFormat('archiveMemory')
/** A crash can lose this much of {@link ArchiveMemory.checkedMs}. */
const storeIntervalMs = 10_000

const schema = v.object({
  formatVersion: v.literal(formatVersion),
  url: v.string(),
  /** The newest base of this cluster that the member has seen there. */
  base: v.optional(v.object({ timeline: v.string(), writer: v.string(), snapshot: v.string() })),
  /** The member's applied index when it first saw that base. */
  index: v.optional(v.number()),
  checkedMs: v.number(),
})

type Seen = v.InferOutput<typeof schema>

/** Accepts the loss for the member in a data directory, whether or not it runs. @throws if it reports none */
export async function acceptMissingArchive(
  files: Pick<FileSystem, 'exists' | 'remove'>,
  dataDirectory: string,
  isDryRun = false,
): Promise<void> {
  const path = join(dataDirectory, missingName)
  if (await files.exists(path)) return isDryRun ? undefined : files.remove(path)
  throw new Error(
    `${dataDirectory} records no missing backup; pass the settings of the member that the status names`,
  )
}

/** No method rejects, because a disk that fails must not stop the backup. */
export class ArchiveMemory {
  /** Called when an operator has accepted that the archive is gone. */
  onDismissed: (() => void) | undefined
  readonly #startup: Startup
  readonly #turns = new Mutex()
  #seen: Seen
  #missing: BaseId | undefined
  /** Whether {@link missingName} was written, so that its absence is the operator's decision. */
  #isMissingStored = false
  #storedCheckedMs = 0
  #isClosed = false

  constructor(startup: Startup) {
    this.#startup = startup
    this.#seen = { formatVersion, url: startup.backupTarget?.locate() ?? '', checkedMs: 0 }
  }

  /** Call once, before any other method. */
  async load(): Promise<void> {
    const { configuration, cleanup } = this.#startup
    if (!configuration.backups?.continuous) return
    const { url } = this.#seen
    const seen = await this.#read(seenName)
    const missing = await this.#read(missingName)
    // The time still applies at another URL, which is when it matters most.
    this.#seen = seen?.url === url ? seen : { ...this.#seen, checkedMs: seen?.checkedMs ?? 0 }
    this.#storedCheckedMs = this.checkedMs
    this.#missing = missing?.url === url ? missing.base : undefined
    this.#isMissingStored = this.#missing !== undefined
    cleanup.defer(() =>
      this.#turns.run(async () => {
        if (this.checkedMs !== this.#storedCheckedMs) await this.#storeSeen()
        this.#isClosed = true
      }),
    )
  }

  /** When this member's cluster last found no recovery in its backup, by the writer's clock. 0 if never. */
  get checkedMs(): number {
    return this.#seen.checkedMs
  }

  /** It may decrease, so that a clock that was ahead has no lasting effect. */
  set checkedMs(checkedMs: number) {
    this.#seen = { ...this.#seen, checkedMs }
    if (Math.abs(checkedMs - this.#storedCheckedMs) < storeIntervalMs) return
    this.#storedCheckedMs = checkedMs
    void this.#turns.run(() => this.#storeSeen())
  }

  /** Whether this member has ever seen its cluster's archive at this URL. */
  get hasSeenArchive(): boolean {
    return this.#seen.base !== undefined || this.isMissing
  }

  get isMissing(): boolean {
    return this.#missing !== undefined
  }

  problems(): Problem[] {
    if (!this.isMissing) return []
    const detail = `member ${this.#startup.configuration.name} no longer finds this cluster's archive at its backup URL`
    return [problem('backup-missing', detail)]
  }

  /** Called when this member has stored a base. */
  noteBase(base: BaseManifest): Promise<void> {
    return this.#turns.run(() => this.#remember(base, base.position.index))
  }

  /** Call before a listing. The result takes the bases that it shows of this cluster, oldest first. */
  beginListing(
    appliedIndex: number,
    signal: AbortSignal,
  ): (bases: readonly BaseId[]) => Promise<void> {
    const { base } = this.#seen
    return (bases) => this.#compare(base, bases, appliedIndex, signal)
  }

  #compare(
    base: BaseId | undefined,
    bases: readonly BaseId[],
    appliedIndex: number,
    signal: AbortSignal,
  ): Promise<void> {
    return this.#turns.run(async () => {
      // The listing may be older than a base that was seen meanwhile.
      if (base !== this.#seen.base) return
      const missing = this.#missing
      if (missing === undefined) {
        const mayHaveHeld = base && (await this.#mayHaveHeld(bases, base, signal))
        if (base !== undefined && !mayHaveHeld) {
          // A shutdown or a failed read may have cut the comparison short. The next start repeats it.
          if (signal.aborted || mayHaveHeld === undefined) return
          await this.#lose(base)
        }
      } else if (bases.some((each) => isSame(each, missing)) || (await this.#isDismissed())) {
        this.#missing = undefined
        await this.#attempt(missingName, (path) => this.#files.remove(path))
      } else if (!this.#isMissingStored) await this.#storeMissing(missing)
      await this.#remember(bases.at(-1), appliedIndex)
    })
  }

  get #files() {
    return this.#startup.environment.disk.fileSystem
  }

  /**
   * Retention deletes a base only while two later ones stay. A wrong clock can date those earlier.
   * Returns undefined if a read fails.
   */
  async #mayHaveHeld(
    bases: readonly BaseId[],
    base: BaseId,
    signal: AbortSignal,
  ): Promise<boolean | undefined> {
    const later = bases.filter(({ snapshot }) => snapshot > base.snapshot)
    if (later.length >= 2 || bases.some((each) => isSame(each, base))) return true
    const { backupTarget } = this.#startup
    const { index } = this.#seen
    if (bases.length < 2 || backupTarget === undefined || index === undefined) return false
    for (const each of bases.toReversed()) {
      try {
        if ((await readBaseManifest(backupTarget, each, signal)).position.index > index) return true
      } catch (error) {
        return isAccessFailure(error) ? undefined : false
      }
    }
    return false
  }

  async #lose(base: BaseId): Promise<void> {
    // Stored first, so that whoever sees the problem can accept it.
    await this.#storeMissing(base)
    this.#missing = base
    this.#startup.environment.logger.error('the backup URL no longer leads to the same archive', {
      location: this.#seen.url,
      snapshot: base.snapshot,
      hint: withOwnAccept(this.#startup.configuration, hintFor('backup-missing')),
    })
  }

  async #storeMissing(base: BaseId): Promise<void> {
    this.#isMissingStored = await this.#write(missingName, { ...this.#seen, base })
  }

  async #isDismissed(): Promise<boolean> {
    if (!this.#isMissingStored) return false
    const exists = await this.#attempt(missingName, (path) => this.#files.exists(path))
    if (exists === false) this.onDismissed?.()
    return exists === false
  }

  async #remember(newest: BaseId | undefined, index: number): Promise<void> {
    const base = newest && {
      timeline: newest.timeline,
      writer: newest.writer,
      snapshot: newest.snapshot,
    }
    if (isSame(base, this.#seen.base)) return
    this.#seen = { ...this.#seen, base, index }
    await this.#storeSeen()
  }

  async #storeSeen(): Promise<void> {
    this.#storedCheckedMs = this.checkedMs
    // Otherwise a restart would forget the loss.
    if (!this.isMissing || this.#isMissingStored) await this.#write(seenName, this.#seen)
  }

  /** A damaged file, or one of a later release, counts as none. */
  #read(name: string): Promise<Seen | undefined> {
    return this.#attempt(name, async (path) => {
      if (!(await this.#files.exists(path))) return undefined
      const parsed = v.safeParse(schema, parseJson(String(await readWholeFile(this.#files, path))))
      return parsed.success ? parsed.output : undefined
    })
  }

  async #write(name: string, seen: Seen): Promise<boolean> {
    // A directory that was emptied under a running member must stay empty, or it would not start.
    if (!(await this.#attempt(recordFileName, (path) => this.#files.exists(path)))) return false
    const bytes = Buffer.from(`${JSON.stringify(seen, undefined, 2)}\n`)
    const write = (path: string) => replaceFile(this.#files, path, bytes).then(() => true)
    return (await this.#attempt(name, write)) === true
  }

  /** Returns undefined after a failure, or without a data directory. */
  async #attempt<T>(name: string, use: (path: string) => Promise<T>): Promise<T | undefined> {
    const { configuration, environment } = this.#startup
    if (configuration.dataDirectory === undefined || this.#isClosed) return undefined
    const path = join(configuration.dataDirectory, name)
    return use(path).catch((error: unknown) => {
      environment.logger.debug('cannot update what is known of the backup', { path, error })
      return undefined
    })
  }
}

function isSame(a: BaseId | undefined, b: BaseId | undefined): boolean {
  return a?.timeline === b?.timeline && a?.writer === b?.writer && a?.snapshot === b?.snapshot
}
