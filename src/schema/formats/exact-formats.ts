// Replaces the checks of ajv-formats that accept values which their standards forbid.

import type { Ajv, FormatDefinition } from 'ajv'
import { isHostname } from './hostname.js'
import { isUri, isUriReference, isUriTemplate } from './uri.js'

type Check = (text: string) => boolean

const timePattern =
  /^([01]\d|2[0-3]):([0-5]\d):([0-5]\d|60)(?:\.\d+)?(?:z|([+-])([01]\d|2[0-3]):([0-5]\d))$/i
const minutesPerDay = 24 * 60
const dateLength = 'yyyy-mm-dd'.length
/** RFC 3339 lets a duration omit units only at either end of its date and its time. */
const skippedUnit = /Y\d+D|H\d+S/

/** @param ajv Has the formats of ajv-formats. */
export function useExactFormats(ajv: Ajv): void {
  const isDate = (ajv.formats.date as FormatDefinition<string>).validate as Check
  const duration = ajv.formats.duration as RegExp
  const uuid = ajv.formats.uuid as RegExp
  const isDateTime: Check = (text) =>
    isDate(text.slice(0, dateLength)) &&
    /t/i.test(text.charAt(dateLength)) &&
    isTime(text.slice(dateLength + 1))
  // These keep the comparison that `formatMinimum` needs.
  for (const [name, validate] of Object.entries({ time: isTime, 'date-time': isDateTime })) {
    ajv.addFormat(name, { ...(ajv.formats[name] as FormatDefinition<string>), validate })
  }
  ajv
    .addFormat('duration', (text) => duration.test(text) && !skippedUnit.test(text))
    .addFormat('hostname', isHostname)
    .addFormat('regex', isRegex)
    .addFormat('uri', isUri)
    .addFormat('uri-reference', isUriReference)
    .addFormat('uri-template', isUriTemplate)
    .addFormat('uuid', (text) => uuid.test(text) && !text.includes(':'))
}

/** RFC 3339's `full-time`. A leap second ends a day in UTC. */
function isTime(text: string): boolean {
  const match = timePattern.exec(text)
  if (match === null) return false
  const [, hour, minute, second, sign, offsetHour = 0, offsetMinute = 0] = match
  if (second !== '60') return true
  const offset = (Number(offsetHour) * 60 + Number(offsetMinute)) * (sign === '-' ? -1 : 1)
  return (Number(hour) * 60 + Number(minute) - offset + 1) % minutesPerDay === 0
}

/** Without Unicode mode, other languages' syntax, such as `\a`, passes with another meaning. */
function isRegex(text: string): boolean {
  try {
    new RegExp(text, 'u')
    return true
  } catch {
    return false
  }
}
