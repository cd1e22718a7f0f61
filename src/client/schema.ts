import { excerpt } from '../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../base/errors/errors.js'
import { isPromise } from '../base/realm.js'
import { andThen, jsonValues, type ValueCodec } from './values.js'

const maxReportedIssues = 3

/**
 * The part of Standard Schema (https://standardschema.dev) that the client uses. Validators from
 * zod, valibot and ArkType implement it.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1
    readonly validate: (value: unknown) => Result<Output> | Promise<Result<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

type Result<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly Issue[] }

interface Issue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/**
 * JSON values that match `schema`. The schema's input is stored and its output is read, so defaults
 * and transformations apply once, on reading.
 * @throws TypeError if `schema` is not a Standard Schema
 */
export function schemaValues<Output>(schema: StandardSchema<unknown, Output>): ValueCodec<Output> {
  const standard = schema?.['~standard']
  if (standard?.version !== 1 || typeof standard.validate !== 'function') {
    throw new TypeError('the schema must implement Standard Schema 1, as zod and valibot do')
  }
  const json = jsonValues<unknown>()
  const parse = (
    bytes: Buffer,
    errorOf: (message: string, options: { cause: unknown }) => Error,
  ): Output | Promise<Output> =>
    andThen(json.decode(bytes), (value) =>
      andThen(validate(standard, value), (result) => {
        if (!result.issues) return result.value
        const message = `the value does not match the schema: ${describe(result.issues)}`
        throw errorOf(message, { cause: result.issues })
      }),
    )
  return {
    encode: json.encode,
    // Validates what readers will parse, which differs from the argument for a Date or NaN.
    check: (bytes) => parse(bytes, (message, options) => new TypeError(message, options)),
    decode: (bytes) =>
      parse(bytes, (message, options) => new MetastoreError('value-unreadable', message, options)),
  }
}

/** A validator that throws, as a transformation may on unexpected input, rejects the value. */
function validate<Output>(
  standard: StandardSchema<unknown, Output>['~standard'],
  value: unknown,
): Result<Output> | Promise<Result<Output>> {
  const failure = (error: unknown): Result<Output> => ({ issues: [{ message: messageOf(error) }] })
  try {
    const result = standard.validate(value)
    return isPromise(result) ? result.catch(failure) : result
  } catch (error) {
    return failure(error)
  }
}

function describe(issues: readonly Issue[]): string {
  const parts = issues.slice(0, maxReportedIssues).map(({ message, path = [] }) => {
    const names = path.map((part) => String(typeof part === 'object' ? part.key : part))
    return excerpt(names.length === 0 ? message : `${names.join('.')}: ${message}`)
  })
  if (issues.length > parts.length) parts.push(`and ${issues.length - parts.length} more`)
  return parts.join('; ')
}
