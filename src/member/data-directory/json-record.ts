import * as v from 'valibot'
import { currentFormat, type FormatKind, newerFormatProblem } from '../../base/formats.js'

/** A 64-bit ID in a JSON record. */
export const hexId = v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/))

const versionSchema = v.object({ formatVersion: v.number() })

/** Explains why the record in `file` cannot be read, if a newer release wrote it. */
export function newerRecordProblem(
  json: unknown,
  file: string,
  kind: FormatKind,
): string | undefined {
  if (!v.is(versionSchema, json) || json.formatVersion <= currentFormat(kind)) return undefined
  return newerFormatProblem(file, kind, json.formatVersion)
}
