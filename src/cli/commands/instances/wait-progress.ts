// Shows what `instances --wait` is waiting for. All text in a report is untrusted.

import { escapeControls, quote } from '../../../base/encoding/quoting.js'
import type { Clock, Timer } from '../../../base/time/clock.js'
import {
  type Instance,
  type InstanceSurvey,
  isUnstable,
  type Progress,
  summarizeRollout,
} from '../../../settings/index.js'
import { counted, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import type { CommandProcess } from '../../serve/serve.js'
import { namesOf } from './instances-output.js'
import { describeFullQuota } from './wait-messages.js'

const defaultColumns = 80

/** @param prefix that of the reports */
export function describeProgress(progress: Progress, prefix: string, expected: number): string {
  switch (progress.kind) {
    case 'instances':
      return progressOf(progress.survey, progress.missing, prefix, expected)
    case 'outage':
      return `waiting: cannot read the reports: ${progress.message}`
    case 'quota':
      return `waiting: ${describeFullQuota(progress.prefix)}`
  }
}

/** The most important part comes first, because a terminal cuts off the rest. */
export function progressOf(
  { instances, fleets }: InstanceSurvey,
  missing: readonly Instance[],
  prefix: string,
  expected: number,
): string {
  if (instances.length + missing.length === 0)
    return `waiting: no instance reports under ${quote(prefix)}`
  const behind = instances.filter(({ state }) => state !== 'current')
  const starting = behind.filter(({ report }) => report.running === undefined)
  const serving = behind.filter(({ report }) => report.running !== undefined)
  const total = counted(Math.max(instances.length + missing.length, expected), 'instance')
  const parts = [
    ...fleets.filter(isUnstable).map((fleet) => summarizeRollout(fleet).text),
    `${instances.length - behind.length} of ${total} current`,
    instances.length < expected && `${expected - instances.length} not reporting`,
    missing.length > 0 && `vanished: ${namesOf(missing)}`,
    starting.length > 0 && `not ready: ${namesOf(starting)}`,
    serving.length > 0 && `behind: ${namesOf(serving)}`,
  ]
  return `waiting: ${parts.filter(Boolean).join('; ')}`
}

/** On a terminal, one line that also counts the seconds. Elsewhere, a line per change. */
export class WaitProgress {
  readonly #stderr: CommandProcess['stderr']
  readonly #clock: Clock
  readonly #line: ProgressLine | undefined
  readonly #startMs: number
  #text = ''
  #tick: Timer | undefined

  constructor({ stderr, env }: Pick<CommandProcess, 'stderr' | 'env'>, clock: Clock) {
    this.#stderr = stderr
    this.#clock = clock
    this.#line = stderr.isTTY && env.TERM !== 'dumb' ? new ProgressLine(stderr) : undefined
    this.#startMs = clock.nowMs()
  }

  show(text: string): void {
    if (text === this.#text) return
    this.#text = text
    if (this.#line) this.#draw(this.#line)
    else printProblem(this.#stderr, text)
  }

  [Symbol.dispose](): void {
    this.#tick?.cancel()
    this.#line?.clear()
  }

  #draw(line: ProgressLine): void {
    const seconds = Math.floor((this.#clock.nowMs() - this.#startMs) / 1000)
    const columns = this.#stderr.columns || defaultColumns
    line.show(fitted(escapeControls(`[${seconds} s] ${this.#text}`), columns - 1))
    this.#tick?.cancel()
    this.#tick = this.#clock.schedule(1000, () => this.#draw(line))
  }
}

/** A line that wraps cannot be redrawn. Any character outside ASCII may take two columns. */
function fitted(text: string, columns: number): string {
  let used = 0
  const fits = (character: string): boolean => {
    used += character > '~' ? 2 : 1
    return used <= columns
  }
  return [...text].filter(fits).join('')
}
