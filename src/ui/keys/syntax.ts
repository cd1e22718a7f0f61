import { printParseErrorCode, visit as visitJson } from 'jsonc-parser'
import { type Document, isCollection, isScalar, parseAllDocuments, visit } from 'yaml'
import {
  describePosition,
  jsonProblem,
  positionAt,
  unknownYamlAlias,
  yamlProblem,
} from '../../base/encoding/syntax-problems.js'
import type { Question } from '../base/confirmation.js'
import { bareText, isJson } from './format.js'

const action = 'Save anyway'

/**
 * Returns what to ask before `after` replaces `before`, if that may break the value's readers. A
 * YAML scalar does not count as YAML, because almost any text is one.
 */
export function questionAbout(before: string, after: string): Question | undefined {
  if (isJson(before)) {
    return invalid('JSON', jsonError(after)) ?? changedType(jsonType(before), jsonType(after))
  }
  const { hasCollection, error } = readYaml(before)
  return hasCollection && error === undefined ? invalid('YAML', readYaml(after).error) : undefined
}

function invalid(language: string, error: string | undefined): Question | undefined {
  if (error === undefined) return undefined
  const consequence = `${error}. The current value is valid ${language}, so programs that parse it may fail.`
  return { title: `Save invalid ${language}?`, consequence, action }
}

function changedType(from: string, to: string): Question | undefined {
  if (from === to) return undefined
  const consequence = `The JSON type changes from ${from} to ${to}, so programs that read the value may fail.`
  return { title: "Change the value's type?", consequence, action }
}

interface Fault {
  readonly problem: string
  readonly offset: number | undefined
}

function describe({ problem, offset = 0 }: Fault, text: string): string {
  return `At ${describePosition(positionAt(text, offset))}: ${problem}`
}

/** The browser's own message quotes the text, and often has no position. */
function jsonError(value: string): string | undefined {
  if (isJson(value)) return undefined
  const text = bareText(value)
  let fault: Fault | undefined
  try {
    visitJson(
      text,
      {
        onError(code, offset) {
          fault ??= { problem: jsonProblem(printParseErrorCode(code)), offset }
        },
      },
      { disallowComments: true },
    )
  } catch {
    // The parser recurses, so deep nesting overflows the stack.
  }
  return fault === undefined ? 'The text is not JSON' : describe(fault, text)
}

function jsonType(text: string): string {
  const value: unknown = JSON.parse(bareText(text))
  if (value === null) return 'null'
  return Array.isArray(value) ? 'array' : typeof value
}

function readYaml(value: string): { hasCollection: boolean; error: string | undefined } {
  const text = bareText(value)
  // The library's check for duplicate keys takes quadratic time.
  const options = { prettyErrors: false, uniqueKeys: false }
  const documents = parseAllDocuments(text, options)
  const [fault] = documents.flatMap(faultsOf)
  return {
    hasCollection: documents.some(({ contents }) => isCollection(contents)),
    error: fault && describe(fault, text),
  }
}

function faultsOf(document: Document): Fault[] {
  const faults = document.errors.map(
    (error): Fault => ({ problem: yamlProblem(error), offset: error.pos[0] }),
  )
  if (faults.length > 0) return faults
  const anchors = new Set<string | undefined>()
  visit(document, {
    Value(_, node) {
      anchors.add(node.anchor)
    },
    Alias(_, { source, range }) {
      if (anchors.has(source)) return
      faults.push({ problem: unknownYamlAlias, offset: range?.[0] })
    },
    Map(_, { anchor, items }) {
      anchors.add(anchor)
      const keys = new Set<unknown>()
      for (const { key } of items) {
        if (!isScalar(key) || key.value === '<<') continue
        if (keys.has(key.value)) {
          faults.push({ problem: 'duplicate key', offset: key.range?.[0] })
        }
        keys.add(key.value)
      }
    },
  })
  return faults
}
