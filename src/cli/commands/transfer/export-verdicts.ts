import {
  type Objection,
  objectionOf,
  type PrefixSnapshot,
  type Reporter,
} from '../../../settings/index.js'
import { ExpansionError } from '../../../transfer/keys/index.js'
import { MissingKeysError } from './export-content.js'
import type { Verdicts } from './file-updater.js'
import { HookError } from './shell-hook.js'

/** Reports each verdict for the snapshot that was rendered, as a newer one may have arrived since. */
export class ExportVerdicts implements Verdicts {
  readonly #reporter: Reporter
  #offered: PrefixSnapshot | undefined
  #rendered: PrefixSnapshot | undefined

  constructor(reporter: Reporter) {
    this.#reporter = reporter
  }

  offer(snapshot: PrefixSnapshot): void {
    this.#offered = snapshot
  }

  rendering(): void {
    this.#rendered = this.#offered
  }

  written(): void {
    if (this.#rendered) this.#reporter.accept(this.#rendered)
  }

  inUse(): void {
    if (this.#rendered) this.#reporter.run(this.#rendered)
  }

  reloadFailed({ message }: HookError): void {
    if (this.#rendered) this.#reporter.fail(this.#rendered, { reason: message })
  }

  rejected(error: unknown): void {
    if (this.#rendered) this.#reporter.reject(this.#rendered, objectionTo(error))
  }
}

/** Leaves out the output of `--check` and the message of a format, which can quote a value. */
function objectionTo(error: unknown): Objection {
  if (error instanceof ExpansionError) return objectionOf(error)
  const isPublic = error instanceof HookError || error instanceof MissingKeysError
  return { reason: isPublic ? error.message : 'the format cannot hold the keys; see the log' }
}
