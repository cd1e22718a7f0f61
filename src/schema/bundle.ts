import type { ValidateFunction } from 'ajv'
import { mayHaveLargeNumber, parseExactJson } from '../base/encoding/exact-json.js'
import { parseJson } from '../base/encoding/parse-json.js'
import { messageOf } from '../base/errors/errors.js'
import type { SchemaBundle } from '../domain/rules/schema-bundle.js'
import { compileSchema, type SchemaSource } from './compile.js'

/** Not `file:`, so that no reference can name a real file. Below the top, so that `..` leaves it. */
const folder = new URL('bundle:/schema/')

/**
 * Compiles from memory: a `$ref` reaches only the files of the bundle.
 * @throws an error that starts with `name`, which defaults to the name of the root file
 */
export async function compileBundle(
  { files, expands, exactFormats }: SchemaBundle,
  {
    name = files[0]?.name ?? '',
    reserve,
    retain,
    isNew,
  }: Partial<Pick<SchemaSource, 'name' | 'reserve' | 'retain' | 'isNew'>> = {},
): Promise<ValidateFunction> {
  const rootPath = (files[0]?.name ?? '').split('/').map(encodeURIComponent).join('/')
  const read = async ({ pathname }: URL): Promise<unknown> => {
    const path = decodeURIComponent(pathname)
    const file = files.find((each) => folder.pathname + each.name === path)
    if (file === undefined) {
      throw new Error('the file is not part of the schema; refer to files by relative paths')
    }
    const document = parseJson(file.json)
    if (document === undefined) throw new Error('the file is not valid JSON')
    return mayHaveLargeNumber.test(file.json) ? parseExactJson(file.json) : document
  }
  try {
    const root = new URL(`./${rootPath}`, folder)
    return await compileSchema({
      name,
      root,
      read,
      expands,
      exactFormats,
      reserve,
      retain,
      isNew,
      warn() {},
    })
  } catch (error) {
    throw new Error(messageOf(error).replaceAll(folder.href, ''), { cause: error })
  }
}
