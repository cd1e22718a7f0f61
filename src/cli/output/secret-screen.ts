import { maskDiff } from '../../base/secrets.js'
import type { Change } from '../../transfer/index.js'
import type { CommandProcess } from '../serve/serve.js'
import { printProblem } from './printing.js'

/** Masks secrets in the changes that a command prints to a terminal, unless `--show-secrets` is set. */
export class SecretScreen {
  readonly #stderr: CommandProcess['stderr']
  readonly #isActive: boolean
  #hasMasked = false

  constructor(flags: { readonly 'show-secrets': boolean }, { stdout, stderr }: CommandProcess) {
    this.#stderr = stderr
    this.#isActive = stdout.isTTY === true && !flags['show-secrets']
  }

  mask(change: Change): Change {
    const { key, before, after } = change
    const masked = this.#isActive ? maskDiff(key, { before: before?.value, after }) : undefined
    if (masked === undefined) return change
    this.#hasMasked = true
    return { key, before: before && { ...before, value: masked.before ?? '' }, after: masked.after }
  }

  /** Says how to reveal the secrets, if any were masked. */
  printHint(): void {
    if (!this.#hasMasked) return
    printProblem(
      this.#stderr,
      'values that look like secrets are masked; add --show-secrets to see them',
    )
  }
}
