// Reads a JSON or YAML schema, and the local files that it refers to.

import { createReadStream } from 'node:fs'
import { dirname, relative, resolve, sep } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { fileURLToPath, pathToFileURL } from 'node:url'
import type { ValidateFunction } from 'ajv'
import { excerpt } from '../base/encoding/quoting.js'
import { ruleLimits } from '../domain/rules/rule-limits.js'
import type { SchemaBundle } from '../domain/rules/schema-checker.js'
import { readDocument } from '../transfer/index.js'
import { compileBundle } from './bundle.js'
import { compileSchema, type SchemaSource } from './compile.js'

type Warn = (message: string) => void
/** Returns a file's content, and may stop once it exceeds `limit` bytes. */
type ReadFile = (path: string, limit: number) => Promise<Uint8Array>

const maxFileBytes = 16 * 1024 ** 2

const readFromDisk: ReadFile = (path, limit) => buffer(createReadStream(path, { end: limit }))

/** @throws an error that names the file */
export function compileSchemaFile(
  path: string,
  warn: Warn,
  readFile: ReadFile = readFromDisk,
): Promise<ValidateFunction> {
  return compileSchema(sourceOf(path, warn, readFile))
}

/**
 * Returns the files that compiling reads, root first, in the form that a server stores.
 * @throws an error that names the file
 */
export async function bundleSchemaFile(
  path: string,
  warn: Warn,
  readFile: ReadFile = readFromDisk,
): Promise<SchemaBundle> {
  const source = sourceOf(path, warn, readFile)
  const texts = new Map<string, string>()
  const read = async (location: URL): Promise<unknown> => {
    const document = await source.read(location)
    texts.set(fileURLToPath(location), JSON.stringify(document))
    return document
  }
  await compileSchema({ ...source, read })
  let firstError: unknown
  // The deepest common folder is too deep if a `$ref` leaves it and returns, as `../app/a.json` does.
  for (const folder of foldersAbove(resolve(path))) {
    const files = [...texts].map(([file, json]) => ({
      name: relative(folder, file).replaceAll(sep, '/'),
      json,
    }))
    if (files.some(({ name }) => name.startsWith('../'))) continue
    checkLimits({ files }, path)
    try {
      await compileBundle({ files }, path)
      return { files }
    } catch (error) {
      firstError ??= error
    }
  }
  throw firstError
}

function sourceOf(path: string, warn: Warn, readFile: ReadFile): SchemaSource {
  const read = async (location: URL): Promise<unknown> => {
    const file = fileURLToPath(location)
    const bytes = await readFile(file, maxFileBytes)
    if (bytes.length > maxFileBytes) {
      throw new Error(`the file exceeds the limit of ${maxFileBytes / 1024 ** 2} MiB`)
    }
    return readDocument(bytes, file)
  }
  return { name: path, root: pathToFileURL(resolve(path)), read, warn }
}

/** From the deepest up. */
function foldersAbove(path: string): string[] {
  const parent = dirname(path)
  return parent === path ? [] : [parent, ...foldersAbove(parent)]
}

function checkLimits({ files }: SchemaBundle, path: string): void {
  const { schemaBytes, schemaFiles } = ruleLimits
  const bytes = files.reduce((sum, { name, json }) => sum + Buffer.byteLength(name + json), 0)
  if (bytes <= schemaBytes && files.length <= schemaFiles) return
  throw new Error(
    `schema ${excerpt(path)}: a stored schema is limited to ${schemaBytes / 1024} KiB of JSON and ${schemaFiles} files; use schemas for smaller prefixes`,
  )
}
