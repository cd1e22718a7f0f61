import { excerpt } from '../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../base/errors/errors.js'
import { isPromise } from '../base/runtime/realm.js'
import { textsOf, withoutValues } from './issue-text.js'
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
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly Issue[] }

export interface Issue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

/**
 * JSON values that match `schema`. The schema's input is stored and its output is read, so defaults
 * and transformations apply once, on reading.
 * @throws TypeError if `schema` is not a Standard Schema
 */
export function schemaValues<Output>(schema: StandardSchema<unknown, Output>): ValueCodec<Output> {
  const validate = validatorOf(schema)
  const json = jsonValues<unknown>()
  const parse = (
    bytes: Buffer,
    errorOf: (message: string, options: { cause: unknown }) => Error,
  ): Output | Promise<Output> =>
    andThen(json.decode(bytes), (value) =>
      andThen(validate(value), (result) => {
        if (!result.issues) return result.value
        const message = `the value does not match the schema: ${listIssues(result.issues, (issue) => describeIssue(issue, value))}`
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

export type Validator<Output> = (value: unknown) => Result<Output> | Promise<Result<Output>>

/**
 * A schema that throws, as a transformation may on unexpected input, rejects the value.
 * @throws TypeError if `schema` is not a Standard Schema
 */
export function validatorOf<Output>(schema: StandardSchema<unknown, Output>): Validator<Output> {
  const standard = schema?.['~standard']
  if (standard?.version !== 1 || typeof standard.validate !== 'function') {
    throw new TypeError('the schema must implement Standard Schema 1, as zod and valibot do')
  }
  const failure = (error: unknown): Result<Output> => ({ issues: [{ message: messageOf(error) }] })
  return (value) => {
    try {
      const result = standard.validate(value)
      return isPromise(result) ? result.catch(failure) : result
    } catch (error) {
      return failure(error)
    }
  }
}

export function pathOf({ path = [] }: Issue): string[] {
  return Array.from(path, (part) => String(typeof part === 'object' ? part.key : part))
}

/** Describes the first few issues, and counts the rest. */
export function listIssues(issues: readonly Issue[], describe: (issue: Issue) => string): string {
  const parts = issues.slice(0, maxReportedIssues).map(describe)
  if (issues.length > parts.length) parts.push(`and ${issues.length - parts.length} more`)
  return parts.join('; ')
}

function describeIssue(issue: Issue, value: unknown): string {
  const names = pathOf(issue)
  const rejected = names.reduce((parent, name) => Object(parent)[name], value)
  const message = withoutValues(issue.message, textsOf(rejected))
  return excerpt(names.length === 0 ? message : `${names.join('.')}: ${message}`)
}
