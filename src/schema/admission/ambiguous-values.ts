// YAML's `yes` and `0x00` are read as text, so a rule that means a boolean or a number never matches.

import { excerpt } from '../../base/encoding/quoting.js'
import type { CompiledFile, SchemaGraph } from './schema-graph.js'

/** The other keywords expect text, state no rule, or are invalid with text. */
const valueKeyword = /\/(?:const|enum)(?=\/|$)/g

export function* ambiguousValues(
  documents: readonly CompiledFile[],
  graph: SchemaGraph,
): Generator<string> {
  const places = new Set<string>()
  for (const schema of graph.schemas) {
    const { file, pointer } = graph.placeOf(schema)
    places.add(`${file}#${pointer}`)
  }
  for (const { file, ambiguous = [] } of documents) {
    for (const [pointer, text] of ambiguous) {
      const isRule = pointer
        .matchAll(valueKeyword)
        .some(({ index }) => places.has(`${file}#${pointer.slice(0, index)}`))
      if (!isRule) continue
      yield `at ${excerpt(`${file}#${pointer}`)}: the unquoted ${excerpt(text)} may or may not be text; write true, false or a plain decimal number, or put the text in quotes`
    }
  }
}
