// Finds the braced references of Compose's interpolation in a value. A `$` that no `{` follows is
// text.

import { isJson, type NameStyle } from './flat-settings.js'

export interface Reference {
  readonly written: string
  /** What is written up to the argument, such as `${NAME:-`. */
  readonly head: string
  readonly name: string
  /** Such as `:-`. Empty in `${NAME}`. */
  readonly operator: string
  readonly fault: SyntaxFault | undefined
  /** Reads the text between the operator and the closing brace. */
  readonly argument: () => Iterable<Part>
}

export type SyntaxFault = 'unclosed' | 'unsupported'
export type Part = string | Reference

/** Compose's operators, then those that only shells have. */
const operators = ':?[-?+]|:?=|[#%^,]'
const headWith = (name: string, ends = operators): RegExp =>
  new RegExp(String.raw`\$\{([A-Za-z_]${name}*)(?:\}|(${ends}))`, 'y')

const plainHeads = [headWith(String.raw`\w`)]
/** A `-` is an operator only if it cannot be a part of the name. */
const punctuatedHeads = [
  headWith(String.raw`[\w.-]`, `(?!-)(?:${operators})`),
  headWith(String.raw`[\w.]`),
]

/** Where no variable has a dot, a placeholder of the program's own, such as `${a.b}`, is text. */
function headAt(text: string, at: number, names: NameStyle): RegExpExecArray | undefined {
  for (const pattern of names === 'keep' || names === 'dotnet' ? punctuatedHeads : plainHeads) {
    pattern.lastIndex = at
    const match = pattern.exec(text)
    if (match !== null) return match
  }
  return undefined
}

/** Passed along, because creating a generator function for each text costs more than reading it. */
interface Scan {
  readonly text: string
  readonly names: NameStyle
  /** See {@link matchBraces}. Computed on first use. */
  closers: Int32Array | undefined
}

/** Yields the references, and the text between them without its escapes. */
export function partsOf(text: string, names: NameStyle): Iterable<Part> {
  return parts({ text, names, closers: undefined }, 0, text.length)
}

function referenceAt(scan: Scan, at: number): Reference | undefined {
  const { text, names } = scan
  const [head, name = '', operator = ''] = headAt(text, at, names) ?? []
  if (head === undefined) return undefined
  const from = at + head.length
  let close = from - 1
  let fault: SyntaxFault | undefined
  if (operator !== '') {
    scan.closers ??= matchBraces(text)
    close = scan.closers[at + 1] || firstCloser(text, from)
    // Generated passwords contain such text, but hardly with a colon.
    if (close < 0 && !operator.startsWith(':')) return undefined
    if (close < 0) fault = 'unclosed'
    else if (!/[-?+]$/.test(operator)) fault = 'unsupported'
  }
  const written = close < 0 ? head : text.slice(at, close + 1)
  return { written, head, name, operator, fault, argument: () => parts(scan, from, close) }
}

function* parts(scan: Scan, from: number, to: number): Generator<Part> {
  const { text } = scan
  let done = from
  for (let at = text.indexOf('${', from); at >= 0 && at < to; at = text.indexOf('${', at)) {
    let first = at
    while (first > done && text[first - 1] === '$') first--
    // Each pair of dollars is one literal dollar. An odd one can start a reference.
    const dollars = at + 1 - first
    const reference = dollars % 2 === 1 ? referenceAt(scan, at) : undefined
    if (reference !== undefined || dollars > 1) {
      const end = first + Math.floor(dollars / 2)
      if (end > done) yield text.slice(done, end)
      if (reference !== undefined) yield reference
      done = at + (reference?.written.length ?? 1 - (dollars % 2))
    }
    at = Math.max(done, at + 2)
  }
  if (done < to) yield text.slice(done, to)
}

/** Returns the offset of the matching `}` for that of each `{`, and 0 if there is none. */
function matchBraces(text: string): Int32Array {
  const closers = new Int32Array(text.length)
  const open: number[] = []
  for (let at = 0; at < text.length; at++) {
    if (text[at] === '{') open.push(at)
    const opener = text[at] === '}' ? open.pop() : undefined
    if (opener !== undefined) closers[opener] = at
  }
  return closers
}

/** Ends an argument that has a stray `{`. Stopping at the next `${` keeps the time linear. */
function firstCloser(text: string, from: number): number {
  const next = /\}|\$\{/g
  next.lastIndex = from
  const match = next.exec(text)
  return match?.[0] === '}' ? match.index : -1
}

/** Spells the dollars at some offsets so that they neither start nor escape a reference. */
export function escapeDollars(text: string, isLiteral: (offset: number) => boolean): string {
  return text.replace(/(\$+)(\{)?/g, (run, dollars: string, brace: string | undefined, at) => {
    let literal = brace === undefined ? 0 : dollars.length
    while (literal > 0 && !isLiteral(at + literal - 1)) literal--
    return '$'.repeat(literal) + run
  })
}

/** A string, and the colon that makes it the name of a field. */
const jsonStrings = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?/g

export function hasJsonStrings(value: string): boolean {
  return /^\s*["[{]/.test(value) && isJson(value)
}

/** Changes the string values in JSON, which keeps its shape and its other spellings. */
export function replaceStrings(json: string, replace: (text: string) => string): string {
  return json.replace(jsonStrings, (token, colon?: string) => {
    if (colon !== undefined) return token
    const text: string = JSON.parse(token)
    const replaced = replace(text)
    return replaced === text ? token : JSON.stringify(replaced)
  })
}

/** Takes the escapes out of JSON's field names again, as those are never expanded. */
export function withFieldNamesOf(value: string, escaped: string): string {
  if (!hasJsonStrings(escaped)) return escaped
  const originals = value.matchAll(jsonStrings)
  return escaped.replace(jsonStrings, (token, colon?: string) => {
    const [original = token] = originals.next().value ?? []
    return colon === undefined ? token : original
  })
}
