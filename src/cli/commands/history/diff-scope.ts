// Selects the keys of `diff` and `rollback`: a prefix, or the one key that `--key` names.

import { existsSync } from 'node:fs'
import { quote, shellWord } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import type { KeyDiff } from '../../../wire/index.js'
import { counted } from '../../output/printing.js'
import type { Subcommand } from '../../parsing/command-definition.js'
import { rangeOf } from '../../parsing/request-flags.js'

export interface Scope {
  readonly name: string
  readonly isKey: boolean
  readonly range: { readonly key: Buffer; readonly rangeEnd?: Buffer }
  /** The command to connect with. Its `--key`, if any, is the TLS private key. */
  readonly connection: Subcommand
}

/**
 * `--key` is also etcdctl's flag for the TLS private key, which it always is next to a prefix.
 * @throws MetastoreError `configuration-invalid`
 */
export function scopeOf(command: Subcommand): Scope {
  const fail = (problem: string) => configurationError(`${command.path.join(' ')}: ${problem}`)
  const values = command.flags.get('key')?.split('\0') ?? []
  const connectionWith = (privateKey: string | undefined) => {
    const flags = new Map(command.flags)
    if (privateKey === undefined) flags.delete('key')
    else flags.set('key', privateKey)
    return { ...command, flags }
  }
  const [prefix] = command.operands
  if (prefix !== undefined) {
    const connection = connectionWith(values.at(-1))
    return { name: prefix, isKey: false, range: rangeOf(prefix), connection }
  }
  if (values.length === 0) throw fail('missing prefix, or --key for a single key')
  if (command.flags.has('prefix')) throw fail('--key cannot be combined with --prefix')
  const privateKey = values.length === 2 ? values.find((value) => existsSync(value)) : undefined
  const [name = '', ...others] = values.filter((value) => value !== privateKey)
  if (others.length > 0 || (privateKey !== undefined && existsSync(name))) {
    throw fail('--key selects only one key; pass a TLS private key in ETCDCTL_KEY')
  }
  if (name === '') throw fail('missing key')
  const range = { key: Buffer.from(name) }
  return { name, isKey: true, range, connection: connectionWith(privateKey) }
}

/** Returns the arguments that select one key. */
export function keyArguments(name: string): string[] {
  return name.startsWith('-') ? [`--key=${name}`] : ['--key', name]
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
      `${counted(this.#others, 'other changed key')}; for that key alone, use ` +
      keyArguments(name).map(shellWord).join(' ')
    )
  }
}
