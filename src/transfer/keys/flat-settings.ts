// Spring and .NET read a list as one setting per element.

import { maxKeyDepth } from './key-tree.js'
import { decodeValue, stringOrNumber } from './setting-value.js'

export const nameStyles = ['keep', 'spring', 'dotnet'] as const

/** How keys are named in a flat format. Undefined is the format's default. */
export type NameStyle = (typeof nameStyles)[number] | undefined

export interface FlatOptions {
  /** False for `--typed=false`, which takes the stored text as it is. */
  readonly isTyped: boolean
  readonly names?: NameStyle
}

/** A text, with the indexes and field names that lead to it within a stored value. */
export type FlatSetting = readonly [path: readonly (string | number)[], text: string]

export function splitsValues(names: NameStyle): boolean {
  return names === 'spring' || names === 'dotnet'
}

/** Splits a value in the way that the style's framework expects. */
export function flatSettings(stored: string, { isTyped, names }: FlatOptions): FlatSetting[] {
  const isSplit = splitsValues(names) && isStructure(stored, isTyped)
  if (!isSplit) return [[[], isTyped ? untypedText(stored) : stored]]
  // Numbers keep their spelling.
  const quoted = stored.replace(stringOrNumber, (token) =>
    token[0] === '"' ? token : `"${token}"`,
  )
  return [...leavesOf(JSON.parse(quoted), [], names)]
}

/** Whether a value is a JSON array, or with `orObject` a JSON object. */
export function isStructure(stored: string, orObject = false): boolean {
  const { type } = decodeValue(stored)
  return type === 'array' || (orObject && type === 'object')
}

export function isJson(stored: string): boolean {
  return decodeValue(stored).type !== 'text'
}

/** Stops one level beyond the depth limit, which {@link depthProblem} then reports. */
function* leavesOf(value: unknown, path: FlatSetting[0], names: NameStyle): Generator<FlatSetting> {
  if (path.length > maxKeyDepth) yield [path, '']
  else if (typeof value !== 'object' || value === null) yield [path, String(value ?? '')]
  else if (Array.isArray(value)) {
    if (value.length === 0 && names === 'spring') yield [path, '']
    for (const [index, each] of value.entries()) yield* leavesOf(each, [...path, index], names)
  } else {
    for (const [name, each] of Object.entries(value)) yield* leavesOf(each, [...path, name], names)
  }
}

export function depthProblem([path]: FlatSetting): string | undefined {
  if (path.length <= maxKeyDepth) return undefined
  return `nesting exceeds the limit of ${maxKeyDepth} levels`
}

/** Decodes a value where there is only text: unquotes a string and empties `null`. */
export function untypedText(stored: string): string {
  return decodeValue(stored).text
}
