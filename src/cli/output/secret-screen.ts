import { fromByteString } from '../../base/encoding/bytes.js'
import { configurationError } from '../../base/errors/errors.js'
import { maskDiff } from '../../domain/keys/secrets.js'
import type { ByteString, Change, CopyChange } from '../../transfer/index.js'
import type { CommandProcess } from '../serve/serve.js'
import { dataField, keyField } from './key-output.js'
import { printProblem } from './printing.js'

type SecretFlags = Readonly<Record<'show-secrets' | 'mask-secrets', boolean>>

/** The JSON of a key before and after a change. Undefined means that the key does not exist. */
interface JsonChange {
  readonly before: object | undefined
  readonly after: object | undefined
}

/** Masks secrets in printed changes, unless `--show-secrets` is given. */
export class SecretScreen {
  readonly #stderr: CommandProcess['stderr']
  readonly #isActive: boolean
  readonly #isRequested: boolean
  #hasMasked = false
  #hasHinted = false

  /** @throws MetastoreError `configuration-invalid` */
  constructor(flags: SecretFlags, { stderr }: CommandProcess) {
    this.#isRequested = flags['mask-secrets']
    if (this.#isRequested && flags['show-secrets']) {
      throw configurationError('choose either --mask-secrets or --show-secrets')
    }
    this.#stderr = stderr
    this.#isActive = !flags['show-secrets']
  }

  mask(change: CopyChange): Change {
    const { key, before, after, counterpart } = change
    const values = { before: before?.value, after }
    const masked = this.#isActive ? maskDiff(key, values, counterpart) : undefined
    if (masked === undefined) return change
    this.#hasMasked = true
    return { key, before: before && { ...before, value: masked.before ?? '' }, after: masked.after }
  }

  /** A value with a secret is left out, because a script could store the mask, unless it asked for one. */
  jsonOf(change: CopyChange): JsonChange {
    const masked = this.mask(change)
    const entryOf = (real: ByteString | undefined, shown: ByteString | undefined) => {
      if (shown === undefined) return undefined
      const isMasked = shown !== real
      return {
        ...keyField(change.key),
        ...((!isMasked || this.#isRequested) && dataField('value', fromByteString(shown))),
        ...(isMasked && { masked: true }),
      }
    }
    return {
      before: entryOf(change.before?.value, masked.before?.value),
      after: entryOf(change.after, masked.after),
    }
  }

  /** Says once how to reveal the secrets, if any were masked. */
  printHint(): void {
    if (!this.#hasMasked || this.#isRequested || this.#hasHinted) return
    this.#hasHinted = true
    printProblem(
      this.#stderr,
      'values that look like secrets are masked; add --show-secrets to see them',
    )
  }
}
