import { quote } from '../../base/encoding/quoting.js'
import { namingProblem, type Problem } from './kinds.js'

const maxNamedPrefixes = 20

export function laxSchemaProblems(prefixes: readonly Buffer[]): Problem[] {
  const state = 'would be rejected if it were set now'
  const named = prefixes.slice(0, maxNamedPrefixes).map((prefix) =>
    namingProblem('schema-not-enforced', `the schema of ${quote(prefix.toString())} ${state}`, {
      maskedDetail: `the schema of a prefix that you may not read ${state}`,
      prefixBase64: prefix.toString('base64'),
    }),
  )
  if (prefixes.length === named.length) return named
  const more = `and ${prefixes.length - named.length} more`
  return [...named, namingProblem('schema-not-enforced', more, { maskedDetail: more })]
}
