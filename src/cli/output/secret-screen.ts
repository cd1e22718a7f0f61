import { fromByteString, toByteString } from '../../base/encoding/bytes.js'
import { configurationError } from '../../base/errors/errors.js'
import { maskDiff } from '../../domain/keys/secrets.js'
import type { Change } from '../../transfer/index.js'
import { KeyValue } from '../../wire/index.js'
import type { CommandProcess } from '../serve/serve.js'
import { printProblem } from './printing.js'

type SecretFlags = Readonly<Record<'show-secrets' | 'mask-secrets' | 'json', boolean>>

/** Masks secrets in printed changes: by default in text on a terminal, and always with `--mask-secrets`. */
export class SecretScreen {
  readonly #stderr: CommandProcess['stderr']
  readonly #isActive: boolean
  readonly #isRequested: boolean
  #hasMasked = false

  /** @throws MetastoreError `configuration-invalid` */
  constructor(flags: SecretFlags, { stdout, stderr }: CommandProcess) {
    this.#isRequested = flags['mask-secrets']
    if (this.#isRequested && flags['show-secrets']) {
      throw configurationError('choose either --mask-secrets or --show-secrets')
    }
    this.#stderr = stderr
    this.#isActive =
      this.#isRequested || (stdout.isTTY === true && !flags.json && !flags['show-secrets'])
  }

  mask(change: Change): Change {
    const { key, before, after } = change
    const masked = this.#isActive ? maskDiff(key, { before: before?.value, after }) : undefined
    if (masked === undefined) return change
    this.#hasMasked = true
    return { key, before: before && { ...before, value: masked.before ?? '' }, after: masked.after }
  }

  /** Marks the secrets that differ from those in `previous`. */
  maskStored(kv: KeyValue, previous?: KeyValue): KeyValue {
    if (!this.#isActive) return kv
    const pair = { before: previous && toByteString(previous.value), after: toByteString(kv.value) }
    const masked = maskDiff(toByteString(kv.key), pair)?.after
    if (masked === undefined) return kv
    const { key, createRevision, modRevision, version, lease } = kv
    const value = fromByteString(masked)
    return KeyValue.of({ key, value, createRevision, modRevision, version, lease })
  }

  /** Says how to reveal the secrets, if any were masked. */
  printHint(): void {
    if (!this.#hasMasked || this.#isRequested) return
    printProblem(
      this.#stderr,
      'values that look like secrets are masked; add --show-secrets to see them',
    )
  }
}
