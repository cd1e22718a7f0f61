// Admits a new schema only if the validator enforces it as written. A stored one is never checked
// before it is used, so it keeps working when this check gets stricter.

import type { Ajv } from 'ajv'
import { excerpt, quote } from '../../base/encoding/quoting.js'
import { ambiguousValues } from './ambiguous-values.js'
import { RootProblems } from './root-problems.js'
import { type CompiledFile, SchemaGraph } from './schema-graph.js'
import { StrictKeywords } from './strict-keywords.js'
import { ValidatorGaps } from './validator-gaps.js'

const maxProblems = 5

export interface Candidate {
  /** Root first, each with its `$schema`. */
  readonly documents: readonly CompiledFile[]
  /** The draft in which all documents are compiled, such as `draft-07`. */
  readonly draft: string
  /** A validator of that draft, which has `strictSchema` set and validates no schemas. */
  readonly strict: Ajv
}

/** @throws an error with the place and the remedy of the first problems */
export function admit(candidate: Candidate): void {
  const problems = [...problemsOf(candidate).take(maxProblems)]
  if (problems.length > 0) throw new Error(problems.join('\n  '))
}

/** Returns a name such as `draft-07`, or an empty string without a `$schema`. */
export function draftOf($schema: unknown): string {
  return String($schema ?? '').replace(/^https?:\/\/json-schema\.org\/|\/?schema#?$/g, '')
}

function* problemsOf({ documents, draft, strict }: Candidate): Generator<string> {
  const idKeyword = strict.opts.schemaId
  const graph = new SchemaGraph(documents, idKeyword)
  yield* ambiguousValues(documents, graph)
  const isGuessed = documents[0]?.schema.$schema === undefined && draft !== 'draft/2020-12'
  const draftName = isGuessed ? `${draft}, which an old-style keyword selects,` : draft
  const keywords = new StrictKeywords(strict, draftName)
  const gaps = new ValidatorGaps(graph, (format) => keywords.knowsFormat(format))
  const roots = new RootProblems(graph, documents[0]?.schema ?? {})
  const schemas = new Set(graph.schemas)
  // A file of definitions is no schema itself, but declares their draft.
  for (const schema of schemas.union(new Set(documents.map((each) => each.schema)))) {
    const { file, pointer } = graph.placeOf(schema)
    const place = `at ${excerpt(`${file}#${pointer}`)}:`
    if (![draft, ''].includes(draftOf(schema.$schema))) {
      yield `${place} "$schema" is ${quote(String(schema.$schema))}, but the root file is read as ${draft}; give every file the same "$schema"`
    }
    if (!schemas.has(schema)) continue
    // Before 2019-09, such an ID must not move the base of the reference, but in Ajv it does.
    if (draft.startsWith('draft-') && pointer !== '' && '$ref' in schema && idKeyword in schema) {
      yield `${place} ${quote(idKeyword)} changes the target of "$ref"; remove ${quote(idKeyword)}`
    }
    for (const problem of keywords.problems(schema, (value) => graph.isReferenced(value))) {
      yield `${place} ${problem}`
    }
    for (const problem of gaps.problems(schema)) yield `${place} ${problem}`
    for (const problem of roots.problems(schema)) yield `${place} ${problem}`
  }
}
