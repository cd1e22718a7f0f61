// Reads a JSON or YAML schema, and the local files that it refers to.

import { createReadStream } from 'node:fs'
import { dirname, relative, resolve, sep } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { ValidateFunction } from 'ajv'
import { stringifyExactJson } from '../base/encoding/exact-json.js'
import { excerpt } from '../base/encoding/quoting.js'
import { ruleLimits } from '../domain/rules/rule-limits.js'
import type { SchemaBundle } from '../domain/rules/schema-bundle.js'
import { schemaBytesOf } from '../domain/rules/schema-bytes.js'
import { readDocument } from '../transfer/index.js'
import { compileBundle } from './bundle.js'
import { compileSchema } from './compile.js'

type Warn = (message: string) => void
/** Returns a file's content, and may stop once it exceeds `limit` bytes. */
type ReadFile = (path: string, limit: number) => Promise<Uint8Array>

const maxFileBytes = 16 * 1024 ** 2

const readFromDisk: ReadFile = (path, limit) => buffer(createReadStream(path, { end: limit }))

/** @throws an error that names the file, also for a rule that would not be enforced */
export async function compileSchemaFile(
  path: string,
  warn: Warn,
  readFile: ReadFile = readFromDisk,
  { expands }: Pick<SchemaBundle, 'expands'> = {},
): Promise<ValidateFunction> {
  return (await compileFile(path, warn, readFile, expands)).validate
}

/**
 * Returns the files that compiling reads, root first, in the form that a server stores.
 * @throws an error that names the file, also for a rule that would not be enforced
 */
export async function bundleSchemaFile(
  path: string,
  warn: Warn,
  readFile: ReadFile = readFromDisk,
): Promise<SchemaBundle> {
  const { documents } = await compileFile(path, warn, readFile)
  let firstError: unknown
  // The deepest common folder is too deep if a `$ref` leaves it and returns, as `../app/a.json` does.
  for (const folder of foldersAbove(resolve(path))) {
    const files = [...documents].map(([file, document]) => ({
      name: relative(folder, file).replaceAll(sep, '/'),
      json: stringifyExactJson(document),
    }))
    if (files.some(({ name }) => name.startsWith('../'))) continue
    checkLimits({ files }, path)
    try {
      await compileBundle({ files }, { name: path })
      return { files }
    } catch (error) {
      firstError ??= error
    }
  }
  throw firstError
}

/** Also returns the parsed files by path, root first. */
async function compileFile(
  path: string,
  warn: Warn,
  readFile: ReadFile,
  expands?: boolean,
): Promise<{ validate: ValidateFunction; documents: ReadonlyMap<string, unknown> }> {
  const documents = new Map<string, unknown>()
  const ambiguous = new Map<string, ReadonlyMap<string, string>>()
  const ambiguousIn = (location: URL) => ambiguous.get(fileURLToPath(location))
  const read = async (location: URL): Promise<unknown> => {
    const file = fileURLToPath(location)
    const bytes = await readFile(file, maxFileBytes)
    if (bytes.length > maxFileBytes) {
      throw new Error(`the file exceeds the limit of ${maxFileBytes / 1024 ** 2} MiB`)
    }
    const document = await readDocument(bytes, file)
    documents.set(file, document.value)
    ambiguous.set(file, document.ambiguous)
    // Ajv gets its own copy, because it can add "null" to a list of types.
    return (await readDocument(bytes, file)).value
  }
  const root = pathToFileURL(resolve(path))
  return {
    validate: await compileSchema({
      name: path,
      root,
      read,
      ambiguousIn,
      warn,
      expands,
      exactFormats: true,
      isNew: true,
    }),
    documents,
  }
}

/** From the deepest up. */
function foldersAbove(path: string): string[] {
  const parent = dirname(path)
  return parent === path ? [] : [parent, ...foldersAbove(parent)]
}

function checkLimits({ files }: SchemaBundle, path: string): void {
  const { schemaBytes, schemaFiles } = ruleLimits
  if (schemaBytesOf({ files }) <= schemaBytes && files.length <= schemaFiles) return
  throw new Error(
    `schema ${excerpt(path)}: a stored schema is limited to ${schemaBytes / 1024} KiB of JSON and ${schemaFiles} files; use schemas for smaller prefixes`,
  )
}
