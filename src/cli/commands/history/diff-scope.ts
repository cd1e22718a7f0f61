// Selects the keys of `diff` and `rollback`: a prefix, or with `--exact` one key.

import { existsSync } from 'node:fs'
import { rangeOf } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import type { KeyDiff } from '../../../wire/index.js'
import { counted } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/subcommands.js'

type ScopedCommand = Subcommand<'diff' | 'rollback'>

export interface Scope {
  readonly name: string
  readonly isKey: boolean
  readonly range: { readonly key: Buffer; readonly rangeEnd?: Buffer }
  /** The command to connect with. Its `--key`, if any, is the TLS private key. */
  readonly connection: ScopedCommand
}

/** @throws MetastoreError `configuration-invalid` */
export function scopeOf(command: ScopedCommand): Scope {
  const [operand] = command.operands
  if (operand !== undefined && !command.flags.exact) {
    return { name: operand, isKey: false, range: rangeOf(operand), connection: command }
  }
  const { name, connection } = command.flags.exact
    ? { name: operand, connection: command }
    : fromKeyFlag(command)
  if (!name) throw configurationError(`${command.name}: missing key`)
  if (command.flags.prefix) {
    throw configurationError(`${command.name}: a single key cannot be combined with --prefix`)
  }
  return { name, isKey: true, range: { key: Buffer.from(name) }, connection }
}

/** Reads the deprecated `--key KEY`. Of two values, the one that names a file is the TLS key. */
function fromKeyFlag<Command extends ScopedCommand>(command: Command) {
  const fail = (problem: string) => configurationError(`${command.name}: ${problem}`)
  const values = command.flags.key
  if (values.length === 0) throw fail('missing prefix, or a key with --exact')
  const files = values.length === 2 ? values.filter((value) => existsSync(value)) : []
  const names = values.filter((value) => !files.includes(value))
  if (names.length !== 1) throw fail('only one key can be selected; use KEY --exact')
  return { name: names[0], connection: { ...command, flags: { ...command.flags, key: files } } }
}

/** Detects a prefix that was probably meant as a key, such as `app/db` next to `app/db-replica`. */
export class PrefixCheck {
  readonly #scope: Scope
  #hasOwnChange = false
  #others = 0

  constructor(scope: Scope) {
    this.#scope = scope
  }

  add({ before, after }: KeyDiff): void {
    if ((before ?? after)?.key.equals(this.#scope.range.key)) this.#hasOwnChange = true
    else this.#others++
  }

  /** Returns a warning if the prefix is itself a key, and other keys were added to the check. */
  async warning(store: RemoteStore, revision: number): Promise<string | undefined> {
    const { name, range } = this.#scope
    if (name === '' || this.#others === 0) return undefined
    const request = { key: range.key, revision, countOnly: true }
    if (!this.#hasOwnChange && (await store.range(request)).count === 0) return undefined
    return (
      `warning: ${quote(name)} is a key, but as a prefix it also selects ` +
      `${counted(this.#others, 'other changed key')}; for that key alone, add --exact`
    )
  }
}
