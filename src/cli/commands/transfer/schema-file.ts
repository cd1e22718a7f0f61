// Compiles a JSON Schema from local files. Nothing is fetched from the network.

import { posix, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { Ajv, type AnySchemaObject, type Options, type ValidateFunction } from 'ajv'
import { Ajv2019 } from 'ajv/dist/2019.js'
import { Ajv2020 } from 'ajv/dist/2020.js'
import draft4 from 'ajv-draft-04'
import formats from 'ajv-formats'
import { excerpt, quote } from '../../../base/encoding/quoting.js'
import { messageOf } from '../../../base/errors/errors.js'
import { isError } from '../../../base/runtime/realm.js'
import { readDocument } from '../../../transfer/index.js'
import { multipleOf } from './multiple-of.js'

const schemaLimits = { bytes: 16 * 1024 ** 2, files: 1000 } as const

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

export interface SchemaAccess {
  /** Returns a file's content, and may stop once it exceeds `limit` bytes. */
  read(path: string, limit: number): Promise<Uint8Array>
  warn(message: string): void
}

/** @throws an error that names the file */
export async function compileSchema(path: string, access: SchemaAccess): Promise<ValidateFunction> {
  const files = new SchemaFiles(access)
  const warnings = new Set<string>()
  const options: Options = {
    // Editors and generators add keywords of their own, which the specification allows.
    strict: false,
    allErrors: true,
    ownProperties: true,
    code: { regExp: Object.assign(lenientRegExp, { code: 'RegExp' }) },
    loadSchema: (uri) => files.referenced(uri),
    logger: { log() {}, error() {}, warn: (text) => warnings.add(String(text)) },
  }
  try {
    const { $schema, ...schema } = await files.read(resolve(path))
    const ajv = validatorFor($schema, schema, options)
    formats.default(ajv)
    ajv.removeKeyword('multipleOf').addKeyword(multipleOf)
    // Ajv rejects draft 4's "id" in later drafts, where it is merely unknown.
    if (ajv.opts.schemaId !== 'id') ajv.removeKeyword('id')
    const validate = await ajv.compileAsync(files.root(schema, resolve(path), ajv.opts.schemaId))
    // Finds a cycle at the top level before any keys are read.
    validate({})
    for (const warning of warnings) access.warn(`schema ${excerpt(path)}: ${warning}`)
    return new Proxy(validate, {
      apply(_target, _this, [data]) {
        try {
          return validate(data)
        } catch (error) {
          throw schemaFailure(path, error, data)
        }
      },
    })
  } catch (error) {
    throw schemaFailure(path, error)
  }
}

/** Ajv does not detect cycles, and follows them until the stack overflows. */
function schemaFailure(path: string, error: unknown, data?: unknown): Error {
  let problem = messageOf(error)
  if (isError(error) && error.name === 'RangeError') {
    problem = exceedsSafeDepth(data) ? 'a value is nested too deeply to validate' : cycleProblem
  }
  return new Error(`schema ${excerpt(path)}: ${problem}`, { cause: error })
}

function exceedsSafeDepth(data: unknown): boolean {
  let level = [data]
  for (let depth = 0; depth <= safeDepth; depth++) {
    level = level.flatMap((each) => (typeof each === 'object' ? Object.values(each ?? {}) : []))
  }
  return level.length > 0
}

/** Selects the declared draft, or else the latest one in which the schema is valid. */
function validatorFor(declared: unknown, schema: AnySchemaObject, options: Options): Ajv {
  const draft = String(declared ?? '').replace(/^https?:\/\/json-schema\.org\/|\/?schema#?$/g, '')
  const candidates = Object.entries(validators).filter(([name]) => draft === '' || name === draft)
  let problem: string | undefined
  for (const [, Validator] of candidates) {
    const ajv = new Validator(options)
    if (ajv.validateSchema(schema)) return ajv
    problem ??= `invalid JSON Schema: ${ajv.errorsText(ajv.errors?.slice(0, 1), { dataVar: '#' })}`
  }
  throw new Error(
    problem ?? `unsupported $schema ${quote(String(declared))}; use a draft from 4 to 2020-12`,
  )
}

/** Unicode mode rejects needless escapes such as `\_`, which other validators accept. */
function lenientRegExp(pattern: string, flags: string): RegExp {
  try {
    return new RegExp(pattern, flags)
  } catch {
    return new RegExp(pattern)
  }
}

/** Maps the URIs of schemas to files. */
class SchemaFiles {
  readonly #access: SchemaAccess
  /** The URI of each file, which its `$id` may have moved to a web server. */
  readonly #locations = new Map<string, URL>()
  #idKeyword = '$id'
  #count = 0

  constructor(access: SchemaAccess) {
    this.#access = access
  }

  async read(path: string): Promise<AnySchemaObject> {
    if (++this.#count > schemaLimits.files) {
      throw new Error(`the schema exceeds the limit of ${schemaLimits.files} files`)
    }
    const bytes = await this.#access.read(path, schemaLimits.bytes)
    if (bytes.length > schemaLimits.bytes) {
      throw new Error(`the file exceeds the limit of ${schemaLimits.bytes / 1024 ** 2} MiB`)
    }
    const schema = await readDocument(bytes, path)
    if (typeof schema === 'boolean') return { allOf: [schema] }
    if (typeof schema !== 'object' || schema === null || Array.isArray(schema)) {
      throw new Error('a JSON Schema must be an object')
    }
    // With $async, Ajv would return a promise, which looks like success.
    return { ...schema, $async: false }
  }

  root(schema: AnySchemaObject, path: string, idKeyword: string): AnySchemaObject {
    this.#idKeyword = idKeyword
    return this.#identified(schema, path, pathToFileURL(path).href)
  }

  async referenced(uri: string): Promise<AnySchemaObject> {
    const path = this.#pathOf(new URL(uri))
    try {
      if (path === undefined) throw new Error('schemas are never downloaded; refer to a local copy')
      const { $schema: _, ...schema } = await this.read(path)
      return this.#identified(schema, path, uri)
    } catch (error) {
      throw new Error(`$ref ${excerpt(uri)}: ${messageOf(error)}`, { cause: error })
    }
  }

  #identified(schema: AnySchemaObject, path: string, uri: string): AnySchemaObject {
    // A file may be reached under a second URI, and Ajv rejects a repeated $id.
    if (this.#locations.has(path)) return { ...schema, [this.#idKeyword]: uri }
    const id = new URL(schema[this.#idKeyword] ?? '', uri)
    this.#locations.set(path, id)
    return { ...schema, [this.#idKeyword]: id.href }
  }

  /** Assumes that files lie next to each other as their URIs do. */
  #pathOf(uri: URL): string | undefined {
    if (uri.protocol === 'file:') return uri.host === '' ? fileURLToPath(uri) : undefined
    const known = [...this.#locations].filter(
      ([, { protocol, host }]) => protocol === uri.protocol && host === uri.host,
    )
    const same = known.find(([, { pathname }]) => pathname === uri.pathname)
    if (same !== undefined || known[0] === undefined) return same?.[0]
    const [path, { pathname }] = known[0]
    const relative = posix.relative(`/${pathname.replace(/[^/]*$/, '')}`, `/${uri.pathname}`)
    return fileURLToPath(new URL(`./${relative}`, pathToFileURL(path)))
  }
}
