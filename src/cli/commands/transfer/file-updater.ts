// Decides when to replace an exported file, run its commands, retry and report.

import { createHash } from 'node:crypto'
import { messageOf } from '../../../base/errors/errors.js'
import { backoffBoundMs } from '../../../base/time/backoff.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import { QuietPeriod } from '../../../settings/index.js'
import type { Check, OutputFile } from './output-file.js'
import type { ReloadMarker } from './reload-marker.js'
import { HookError } from './shell-hook.js'

const backoff = { firstMs: 1000, maxMs: 30_000 }

export interface Rendering {
  readonly content: Buffer
  readonly revision: number
}

export type UpdateEvent =
  | { readonly state: 'updated' | 'unchanged' | 'reloaded'; readonly revision: number }
  | { readonly state: 'kept' | 'reload-failed'; readonly error: string; readonly output: string }

export interface Verdicts {
  /** The file holds the keys. */
  written(): void
  /** The file holds the keys, and no reload is due. */
  inUse(): void
  /** The keys cannot be rendered, or fail the check. A failure of the disk is no verdict. */
  rejected(error: unknown): void
  /** The file holds the keys, and the reload command has failed. */
  reloadFailed?(error: HookError): void
}

export interface UpdaterOptions {
  readonly file: Pick<OutputFile, 'read' | 'replace'>
  /** Throws if the current keys must not replace the file. */
  readonly render: () => Promise<Rendering>
  /** Returns the parts of a file that count as its content. */
  readonly significant: (content: Buffer) => readonly Buffer[]
  readonly check: Check | undefined
  readonly reload: (() => Promise<void>) | undefined
  /** Carries a due reload over to the next process. */
  readonly marker?: Pick<ReloadMarker, 'isSet' | 'set' | 'clear'>
  readonly clock: Clock
  readonly onEvent: (event: UpdateEvent) => void
  /** Unlike the events, these follow every attempt. They are about the last call of `render`. */
  readonly verdicts?: Verdicts | undefined
}

/** Runs one step at a time. Changes that arrive during a step are handled together after it. */
export class FileUpdater {
  readonly #options: UpdaterOptions
  readonly #quiet: QuietPeriod
  #steps: Promise<void> = Promise.resolve()
  #isQueued = false
  #isClosed = false
  #isInBurst = false
  /** Whether the file is known to have held the keys at the last attempt. */
  #isCurrent = false
  #needsWrite = false
  /** The revision of a replacement that no reload has followed successfully. */
  #unreloaded: number | undefined
  #retry: Timer | undefined
  #retries = 0
  /** The last problem of each kind, so that it is reported once. */
  readonly #reported = new Map<string, string>()

  constructor(options: UpdaterOptions) {
    this.#options = options
    this.#quiet = new QuietPeriod(options.clock, () => {
      this.#isInBurst = false
      void this.update()
    })
  }

  get needsReload(): boolean {
    return this.#unreloaded !== undefined
  }

  /** Updates the file after the quiet period. */
  changed(): void {
    if (this.#isClosed) return
    this.#isInBurst = true
    this.#quiet.touch()
  }

  /** Updates the file without delay. Resolves with whether it is current and reloaded. */
  async update(): Promise<boolean> {
    this.#needsWrite = true
    this.#retries = 0
    await this.#enqueue()
    return this.#isCurrent && !this.needsReload
  }

  /** Waits for the step in progress, and starts no other. */
  close(): Promise<void> {
    this.#isClosed = true
    this.#quiet.cancel()
    this.#retry?.cancel()
    return this.#steps
  }

  #enqueue(): Promise<void> {
    if (!this.#isQueued) this.#steps = this.#steps.then(() => this.#step())
    this.#isQueued = true
    return this.#steps
  }

  async #step(): Promise<void> {
    this.#isQueued = false
    if (this.#isClosed) return
    this.#retry?.cancel()
    // A retry must not pick up half of a burst.
    if (this.#needsWrite && !this.#isInBurst) await this.#write()
    await this.#reload()
    if (this.#isCurrent && !this.needsReload) this.#options.verdicts?.inUse()
    if (this.#isClosed || !(this.#needsWrite || this.needsReload)) return
    const delayMs = backoffBoundMs(backoff, this.#retries++)
    this.#retry = this.#options.clock.schedule(delayMs, () => void this.#enqueue())
  }

  async #write(): Promise<void> {
    const { file, render, check, reload, onEvent, verdicts } = this.#options
    const marker = reload && this.#options.marker
    const wasCurrent = this.#isCurrent
    this.#needsWrite = false
    this.#isCurrent = false
    let digest: string | undefined
    try {
      const { content, revision } = await render()
      digest = this.#digest(content)
      const old = await file.read()
      if (old === undefined || this.#digest(old) !== digest) {
        await file.replace(content, async (candidate) => {
          await check?.(candidate)
          // Before the replacement, so that a crash cannot come between the two.
          await marker?.set()
        })
        if (reload !== undefined) this.#unreloaded = revision
        this.#reported.clear()
        onEvent({ state: 'updated', revision })
      } else if (!wasCurrent) {
        if (await marker?.isSet()) this.#unreloaded ??= revision
        onEvent({ state: 'unchanged', revision })
      }
      this.#isCurrent = true
      this.#reported.delete('kept')
      verdicts?.written()
    } catch (error) {
      this.#report('kept', error, digest)
      if (digest === undefined || error instanceof HookError) verdicts?.rejected(error)
      // Only other keys can fix a failure to render. A check can also fail for a reason outside
      // the file, such as a missing include, but usually the content is wrong, so it waits longer.
      if (digest !== undefined) this.#needsWrite = true
      if (error instanceof HookError && !this.needsReload) this.#retries = Number.POSITIVE_INFINITY
    }
  }

  async #reload(): Promise<void> {
    const revision = this.#unreloaded
    if (revision === undefined) return
    try {
      await this.#options.reload?.()
      await this.#options.marker?.clear()
      this.#unreloaded = undefined
      this.#options.onEvent({ state: 'reloaded', revision })
    } catch (error) {
      this.#report('reload-failed', error)
      if (this.#isCurrent && error instanceof HookError)
        this.#options.verdicts?.reloadFailed?.(error)
    }
  }

  #digest(content: Buffer): string {
    const hash = createHash('sha256')
    for (const part of this.#options.significant(content)) hash.update(part)
    return hash.digest('hex')
  }

  #report(state: 'kept' | 'reload-failed', cause: unknown, digest = ''): void {
    const error = messageOf(cause)
    // The rest of a system error names the candidate file, which differs each time.
    const identity = `${digest} ${error.replace(/^(E[A-Z]+):.*/s, '$1')}`
    if (this.#reported.get(state) === identity) return
    this.#reported.set(state, identity)
    this.#options.onEvent({ state, error, output: cause instanceof HookError ? cause.output : '' })
  }
}
