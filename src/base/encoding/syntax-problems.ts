// Describes syntax errors by position and cause. The parsers' own messages can quote the text, which
// may be a secret. The web UI shares this module.

import type { ErrorCode, YAMLError } from 'yaml'

/** Counted from 1. */
export interface Position {
  readonly line: number
  readonly column: number
}

export function positionAt(text: string, offset: number): Position {
  let line = 1
  let start = 0
  for (let at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1)) {
    line++
    start = at + 1
  }
  return { line, column: offset - start + 1 }
}

export function describePosition({ line, column }: Position): string {
  return `line ${line}, column ${column}`
}

const jsonProblems: Record<string, string> = {
  InvalidNumberFormat: 'invalid number',
  PropertyNameExpected: 'expected a name in double quotes',
  ValueExpected: 'expected a value',
  ColonExpected: 'expected ":"',
  CommaExpected: 'expected ","',
  CloseBraceExpected: 'expected "}"',
  CloseBracketExpected: 'expected "]"',
  EndOfFileExpected: 'expected the end of the file',
  InvalidCommentToken: 'comments are not allowed',
  UnexpectedEndOfComment: 'unterminated comment',
  UnexpectedEndOfString: 'unterminated string',
  UnexpectedEndOfNumber: 'incomplete number',
  InvalidUnicode: 'invalid \\u escape in a string',
  InvalidEscapeCharacter: 'invalid escape in a string (write a backslash as \\\\)',
  InvalidCharacter: 'unescaped control character in a string',
}

/** @param code the name of one of jsonc-parser's error codes */
export function jsonProblem(code: string): string {
  return jsonProblems[code] ?? 'unexpected text (write a string in double quotes)'
}

/** Describes an error of `JSON.parse`. V8 gives either a position or a part of the text. */
export function nativeJsonProblem({ message }: Error): string {
  const isTextFree = / JSON at position \d+(?: \(line \d+ column \d+\))?$|end of JSON input$/
  return isTextFree.test(message) ? message : 'unexpected text'
}

/** The library's messages for these are made of fixed words. */
const textFreeYamlCodes: readonly ErrorCode[] = [
  'ALIAS_PROPS',
  'BAD_INDENT',
  'BLOCK_AS_IMPLICIT_KEY',
  'BLOCK_IN_FLOW',
  'KEY_OVER_1024_CHARS',
  'MISSING_CHAR',
  'MULTILINE_IMPLICIT_KEY',
  'MULTIPLE_ANCHORS',
  'MULTIPLE_TAGS',
  'TAB_AS_INDENT',
]

export const unknownYamlAlias =
  'an alias has no anchor before it; quote a value that starts with "*"'
export const unknownYamlTag = 'unsupported YAML tag; quote a value that starts with "!"'

const yamlProblems: Partial<Record<ErrorCode, string>> = {
  BAD_ALIAS: 'an alias or anchor has no name; quote a value that starts with "*" or "&"',
  BAD_DIRECTIVE: 'invalid directive',
  BAD_DQ_ESCAPE: 'invalid escape (write a backslash as \\\\, or use single quotes)',
  BAD_SCALAR_START: 'a value starts with a reserved character; quote it',
  RESOURCE_EXHAUSTION: 'nested too deeply',
  TAG_RESOLVE_FAILED: unknownYamlTag,
}

export function yamlProblem({ code, message }: YAMLError): string {
  if (textFreeYamlCodes.includes(code)) return message
  return yamlProblems[code] ?? 'unexpected text; check the indentation, or quote the value'
}
