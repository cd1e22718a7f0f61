// Compiles a JSON Schema from the documents of a `SchemaSource`. It reads no file or URL itself.

import { posix } from 'node:path'
import { Ajv, type AnySchemaObject, type Options, type ValidateFunction } from 'ajv'
import { Ajv2019 } from 'ajv/dist/2019.js'
import { Ajv2020 } from 'ajv/dist/2020.js'
import draft4 from 'ajv-draft-04'
import formats from 'ajv-formats'
import { excerpt, quote } from '../base/encoding/quoting.js'
import { messageOf } from '../base/errors/errors.js'
import { isError } from '../base/runtime/realm.js'
import type { SchemaDocument } from '../domain/rules/schema-documents.js'
import { admit, draftOf } from './admission/admit.js'
import { describeInvalid, findInvalid } from './admission/invalid-schema.js'
import type { CompiledFile } from './admission/schema-graph.js'
import { withDocuments } from './compiled-documents.js'
import { useDeferredValues } from './deferring-keywords.js'
import { ErrorList, useErrorList } from './error-list.js'
import { useExactFormats } from './formats/exact-formats.js'
import { multipleOf } from './multiple-of.js'
import { heapBytesOfPattern, patternCompiler } from './patterns.js'
import { useExactValues } from './value-keywords.js'

const maxFiles = 1000
/** Generated code is copied a few times, each in one allocation, and then compiled. */
const heapBytesPerCodeChar = 4
/** An Ajv instance with its compiled meta-schema. */
const instanceBytes = 128 * 1024

const cycleProblem =
  'a $ref leads back to itself without descending into a property or an item; remove the cycle'
/** Up to this depth of the data, only a cycle in the schema can overflow the stack. */
const safeDepth = 100

const Ajv4 = draft4.default
const validators = {
  'draft/2020-12': Ajv2020,
  'draft/2019-09': Ajv2019,
  'draft-07': Ajv,
  'draft-06': Ajv,
  'draft-04': Ajv4,
}

type Draft = keyof typeof validators

/** The other strict options are rules of style, which reject schemas that are enforced. */
const strictOptions: Options = {
  strict: false,
  strictSchema: true,
  meta: false,
  validateSchema: false,
  logger: false,
}

export interface SchemaSource {
  /** Starts each message. */
  readonly name: string
  readonly root: URL
  /** Returns the parsed document at a location that has the protocol of `root`, and no host. */
  read(location: URL): Promise<unknown>
  /** For a location that has been read. */
  ambiguousIn?(location: URL): CompiledFile['ambiguous']
  warn(message: string): void
  /** Rejects a schema that would not be enforced as written. Off for one that is already stored. */
  readonly isNew?: boolean | undefined
  /** Whether the data may have deferred values. */
  readonly expands?: boolean | undefined
  /** Off for a schema that was stored with the looser formats of 0.11.0. */
  readonly exactFormats?: boolean | undefined
  /** Announces a large allocation, and throws to prevent it. */
  readonly reserve?: ((bytes: number) => void) | undefined
  /** Gets estimates of the heap that the validator keeps, apart from its documents. */
  readonly retain?: ((bytes: number) => void) | undefined
}

/** @throws an error that names the source, as does the returned function */
export async function compileSchema(source: SchemaSource): Promise<ValidateFunction> {
  const { name, root } = source
  const files = new SchemaFiles(source)
  const warnings = new Set<string>()
  const compilePattern = patternCompiler(source.reserve)
  // Set once the meta-schema is compiled, which is part of `instanceBytes`.
  let retain: SchemaSource['retain']
  const regExp: typeof compilePattern = (pattern, flags) => {
    retain?.(heapBytesOfPattern(pattern))
    return compilePattern(pattern, flags)
  }
  const options: Options = {
    // A stored schema may have unknown keywords. `admit` is strict with a new one.
    strict: false,
    allErrors: true,
    // Errors point to their schemas, from which messages take their conditions.
    verbose: true,
    ownProperties: true,
    code: {
      // Optimizing the generated code takes longer than it saves.
      optimize: false,
      regExp: Object.assign(regExp, { code: 'RegExp' }),
      process(code) {
        source.reserve?.(code.length * heapBytesPerCodeChar)
        retain?.(code.length * heapBytesPerCodeChar)
        return useErrorList(code)
      },
    },
    loadSchema: (uri) => files.referenced(uri),
    logger: { log() {}, error() {}, warn: (text) => warnings.add(String(text)) },
  }
  try {
    const { $schema, ...schema } = await files.read(root)
    const { ajv, draft } = validatorFor($schema, schema, options, source.ambiguousIn?.(root))
    retain = source.retain
    retain?.(instanceBytes)
    useExactValues(extend(ajv))
    if (source.exactFormats) useExactFormats(ajv)
    if (source.expands) useDeferredValues(ajv)
    const validate = await ajv
      .compileAsync(files.root(schema, $schema, ajv.opts.schemaId))
      .catch((error: unknown) => {
        const problem = source.isNew ? findInvalid(ajv, files.compiled) : undefined
        throw problem === undefined ? error : new Error(problem, { cause: error })
      })
    // Finds a cycle at the top level before any keys are read.
    validate({})
    if (source.isNew) {
      const strict = extend(new validators[draft](strictOptions))
      admit({ documents: files.compiled, draft, strict })
    }
    for (const warning of warnings) source.warn(`schema ${excerpt(name)}: ${warning}`)
    const guarded = new Proxy(validate, {
      apply(_target, _this, [data]) {
        try {
          return validate(data)
        } catch (error) {
          throw schemaFailure(name, error, data)
        }
      },
    })
    return withDocuments(guarded, files.documents)
  } catch (error) {
    throw schemaFailure(name, error)
  }
}

function extend(ajv: Ajv): Ajv {
  formats.default(ajv)
  ajv.removeKeyword('multipleOf').addKeyword(multipleOf)
  // Ajv rejects draft 4's "id" in later drafts, where it is merely unknown.
  return ajv.opts.schemaId === 'id' ? ajv : ajv.removeKeyword('id')
}

/** Ajv does not detect cycles, and follows them until the stack overflows. */
function schemaFailure(name: string, error: unknown, data?: unknown): Error {
  let problem = messageOf(error)
  if (isError(error) && error.name === 'RangeError') {
    problem = exceedsSafeDepth(data) ? 'a value is nested too deeply to validate' : cycleProblem
  }
  return new Error(`schema ${excerpt(name)}: ${problem}`, { cause: error })
}

function exceedsSafeDepth(data: unknown): boolean {
  let level = [data]
  for (let depth = 0; depth <= safeDepth; depth++) {
    level = level.flatMap((each) => (typeof each === 'object' ? Object.values(each ?? {}) : []))
  }
  return level.length > 0
}

/** Selects the declared draft, or else the latest one in which the schema is valid. */
function validatorFor(
  declared: unknown,
  schema: AnySchemaObject,
  options: Options,
  ambiguous: CompiledFile['ambiguous'],
): { ajv: Ajv; draft: Draft } {
  const draft = draftOf(declared)
  const candidates = Object.entries(validators).filter(([name]) => draft === '' || name === draft)
  let problem: string | undefined
  for (const [name, Validator] of candidates) {
    const ajv = Object.assign(new Validator(options), { ErrorList })
    if (ajv.validateSchema(schema)) return { ajv, draft: name as Draft }
    problem ??= describeInvalid(ajv, { file: '', ambiguous })
  }
  throw new Error(
    problem ?? `unsupported $schema ${quote(String(declared))}; use a draft from 4 to 2020-12`,
  )
}

/** Maps the URIs of schemas to files. */
class SchemaFiles {
  /** As Ajv gets them, root first. */
  readonly documents: SchemaDocument[] = []
  /** The same with their names and `$schema`. */
  readonly compiled: CompiledFile[] = []
  readonly #source: SchemaSource
  /** Each file's URI, which its `$id` may have moved to a web server, by decoded path. */
  readonly #known = new Map<string, { readonly location: URL; readonly id: URL }>()
  #idKeyword = '$id'
  #count = 0

  constructor(source: SchemaSource) {
    this.#source = source
  }

  async read(location: URL): Promise<AnySchemaObject> {
    if (++this.#count > maxFiles)
      throw new Error(`the schema exceeds the limit of ${maxFiles} files`)
    const schema = await this.#source.read(location)
    if (typeof schema === 'boolean') return { allOf: [schema] }
    if (typeof schema !== 'object' || schema === null || Array.isArray(schema)) {
      throw new Error('a JSON Schema must be an object')
    }
    // With $async, Ajv would return a promise, which looks like success.
    return { ...schema, $async: false }
  }

  root(schema: AnySchemaObject, $schema: unknown, idKeyword: string): AnySchemaObject {
    this.#idKeyword = idKeyword
    const { root } = this.#source
    const identified = this.#identified(schema, root, root.href)
    this.compiled.push({
      file: '',
      uri: root.href,
      schema: { ...identified, $schema },
      ambiguous: this.#source.ambiguousIn?.(root),
    })
    return identified
  }

  async referenced(uri: string): Promise<AnySchemaObject> {
    const location = this.#locationOf(new URL(uri))
    try {
      if (location === undefined) {
        throw new Error(
          uri.startsWith('file:///')
            ? 'refer to the file by a relative path'
            : 'schemas are never downloaded; refer to a local copy',
        )
      }
      const { $schema, ...schema } = await this.read(location)
      const identified = this.#identified(schema, location, uri)
      const folder = posix.dirname(this.#source.root.pathname)
      const file = decodeURIComponent(posix.relative(folder, location.pathname))
      this.compiled.push({
        file,
        uri: new URL(uri).href,
        schema: { ...identified, $schema },
        ambiguous: this.#source.ambiguousIn?.(location),
      })
      return identified
    } catch (error) {
      throw new Error(`$ref ${excerpt(uri)}: ${messageOf(error)}`, { cause: error })
    }
  }

  #identified(schema: AnySchemaObject, location: URL, uri: string): AnySchemaObject {
    const path = decodeURIComponent(location.pathname)
    // A file may be reached under a second URI, and Ajv rejects a repeated $id.
    if (this.#known.has(path)) return this.#added(uri, { ...schema, [this.#idKeyword]: uri })
    const id = new URL(schema[this.#idKeyword] ?? '', uri)
    this.#known.set(path, { location, id })
    return this.#added(uri, { ...schema, [this.#idKeyword]: id.href })
  }

  #added(uri: string, schema: AnySchemaObject): AnySchemaObject {
    this.documents.push({ uri, schema })
    return schema
  }

  /** Assumes that files lie next to each other as their URIs do. */
  #locationOf(uri: URL): URL | undefined {
    if (uri.protocol === this.#source.root.protocol) return uri.host === '' ? uri : undefined
    const known = [...this.#known.values()].filter(
      ({ id }) => id.protocol === uri.protocol && id.host === uri.host,
    )
    const same = known.find(({ id }) => id.pathname === uri.pathname)
    if (same !== undefined || known[0] === undefined) return same?.location
    const { location, id } = known[0]
    const relative = posix.relative(`/${id.pathname.replace(/[^/]*$/, '')}`, `/${uri.pathname}`)
    return new URL(`./${relative}`, location)
  }
}
