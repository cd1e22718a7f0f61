// The server leaves values with references to the instance, if their schema was set with `--expand`.

import { isDeepStrictEqual } from 'node:util'
import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import { toByteString } from '../../../base/encoding/bytes.js'
import { hasCode } from '../../../base/errors/errors.js'
import { getSchema, listRules } from '../../../client/index.js'
import type { Rpc } from '../../../client/transport/rpc.js'
import { quotePrefix } from '../../../domain/rules/quote-prefix.js'
import type { SchemaBundle } from '../../../domain/rules/schema-bundle.js'
import type { SchemaVerdict } from '../../../domain/rules/schema-checker.js'
import { findViolations, problemLines } from '../../../schema/schema-check.js'
import { type CheckedEntry, readTree } from '../../../schema/settings-tree.js'
import { type ByteString, fromText } from '../../../transfer/index.js'
import { type NameStyle, settingId, splitsValues } from '../../../transfer/keys/index.js'
import { encodedLayers, type Layer } from './environment.js'
import { SchemaError } from './settings-schema.js'

interface Compiled {
  readonly files: SchemaBundle['files']
  readonly verdictOf: (entries: readonly CheckedEntry[]) => SchemaVerdict
}

/** The readable expanding schemas at or inside some prefixes. It knows none before a refresh. */
export class ExpandingSchemas {
  readonly #server: Pick<Rpc, 'call'>
  readonly #prefixes: readonly ByteString[]
  readonly #names: NameStyle
  #schemas: ReadonlyMap<ByteString, Compiled> = new Map()

  constructor(server: Pick<Rpc, 'call'>, prefixes: readonly string[], names: NameStyle) {
    this.#server = server
    this.#prefixes = prefixes.map((prefix) => fromText(prefix))
    this.#names = names
  }

  /** Reads the schemas, and compiles those that changed. A failure keeps the known ones. */
  async refresh(signal: CancelSignal): Promise<void> {
    const schemas = new Map<ByteString, Compiled>()
    for (const rule of await listRules(this.#server, {}, { signal })) {
      const prefix = toByteString(rule.prefix)
      if (!rule.schemaExpands || !this.#prefixes.some((own) => prefix.startsWith(own))) continue
      const schema = await getSchema(this.#server, rule.prefix, { signal }).catch((error) => {
        // It was removed after the listing.
        if (hasCode(error, 'rule-not-found')) return undefined
        throw error
      })
      if (!schema?.expands) continue
      const known = this.#schemas.get(prefix)
      const isKnown = known !== undefined && isDeepStrictEqual(known.files, schema.files)
      schemas.set(prefix, isKnown ? known : await compile(prefix, schema.files))
    }
    this.#schemas = schemas
  }

  /**
   * Checks each schema against the expanded keys under its own prefix, unmerged, as the server does.
   * @throws SchemaError
   */
  check(layers: readonly Layer[]): void {
    if (this.#schemas.size === 0) return
    const all = encodedLayers(layers).flatMap(({ prefix, entries }) =>
      entries.map(([key, value]) => ({ key: fromText(prefix) + key, value })),
    )
    const overridden = overriddenKeys(layers, this.#names)
    for (const [prefix, { verdictOf }] of this.#schemas) {
      const entries = all.filter(({ key }) => key.startsWith(prefix))
      if (entries.length === 0) continue
      const verdict = verdictOf(entries)
      const violations = verdict.violations.filter(({ key }) => !overridden.has(key ?? ''))
      const count = verdict.count - verdict.violations.length + violations.length
      if (count === 0) continue
      const problems = problemLines({ violations, count }, entries)
      throw new SchemaError(
        `the keys do not match the schema of ${quotePrefix(prefix)}: ${problems.join('; ')}`,
        { isStored: true },
      )
    }
  }
}

async function compile(prefix: ByteString, files: SchemaBundle['files']): Promise<Compiled> {
  const { compileBundle } = await import('../../../schema/index.js')
  // Without `expands`, because text that looks like a reference is by now the final value.
  const validate = await compileBundle({ files }, { name: `the schema of ${quotePrefix(prefix)}` })
  return { files, verdictOf: (entries) => findViolations(validate, readTree(prefix, entries)) }
}

/** Their values never reach the program, and their references need not resolve. */
function overriddenKeys(layers: readonly Layer[], names: NameStyle): Set<ByteString> {
  const overridden = new Set<ByteString>()
  // Such a style can deliver a part of an overridden value.
  if (splitsValues(names)) return overridden
  const later = new Set<string>()
  for (const { prefix, entries } of layers.toReversed()) {
    for (const [key] of entries) {
      if (later.has(settingId(key, names))) overridden.add(fromText(prefix + key))
    }
    for (const [key] of entries) later.add(settingId(key, names))
  }
  return overridden
}
