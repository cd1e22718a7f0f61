import { type Document, isCollection, isScalar, LineCounter, parseAllDocuments, visit } from 'yaml'
import type { Question } from '../base/confirmation.js'
import { bareText, jsonError } from './format.js'

const action = 'Save anyway'

/**
 * Returns what to ask before `after` replaces `before`, if that may break the value's readers. A
 * YAML scalar does not count as YAML, because almost any text is one.
 */
export function questionAbout(before: string, after: string): Question | undefined {
  if (jsonError(before) === undefined) {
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

function jsonType(text: string): string {
  const value: unknown = JSON.parse(bareText(text))
  if (value === null) return 'null'
  return Array.isArray(value) ? 'array' : typeof value
}

function readYaml(text: string): { hasCollection: boolean; error: string | undefined } {
  const lineCounter = new LineCounter()
  // The library's check for duplicate keys takes quadratic time.
  const options = { lineCounter, prettyErrors: false, uniqueKeys: false }
  const documents = parseAllDocuments(bareText(text), options)
  const [fault] = documents.flatMap(faultsOf)
  const { line, col } = lineCounter.linePos(fault?.offset ?? 0)
  return {
    hasCollection: documents.some(({ contents }) => isCollection(contents)),
    error: fault && `${fault.message.slice(0, 200)} (line ${line} column ${col})`,
  }
}

function faultsOf(document: Document): { message: string; offset: number | undefined }[] {
  const faults: ReturnType<typeof faultsOf> = document.errors.map(({ message, pos }) => ({
    message,
    offset: pos[0],
  }))
  if (faults.length > 0) return faults
  const anchors = new Set<string | undefined>()
  visit(document, {
    Value(_, node) {
      anchors.add(node.anchor)
    },
    Alias(_, { source, range }) {
      if (anchors.has(source)) return
      faults.push({ message: `Unknown anchor "${source}"`, offset: range?.[0] })
    },
    Map(_, { anchor, items }) {
      anchors.add(anchor)
      const keys = new Set<unknown>()
      for (const { key } of items) {
        if (!isScalar(key) || key.value === '<<') continue
        if (keys.has(key.value)) {
          faults.push({ message: `Duplicate key "${key.value}"`, offset: key.range?.[0] })
        }
        keys.add(key.value)
      }
    },
  })
  return faults
}
