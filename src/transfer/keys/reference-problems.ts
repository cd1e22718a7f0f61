// Says why a reference failed, without revealing a secret.

import { excerpt, quote } from '../../base/encoding/quoting.js'
import { maskSecrets, secretsIn } from '../../domain/keys/secrets.js'
import { untypedText } from './flat-settings.js'
import { describeProblems, type KeyProblem } from './key-problems.js'
import type { Reference, SyntaxFault } from './reference-syntax.js'
import type { Site } from './reference-targets.js'

/** Quotes no value. `key` and `reason` are those of the likeliest cause. */
export class ExpansionError extends Error {
  /** Includes the prefix. */
  readonly key: string
  readonly reason: string

  constructor(problems: readonly KeyProblem[]) {
    super(`cannot expand ${describeProblems(problems)}`)
    this.key = problems[0]?.keys[0] ?? ''
    this.reason = problems[0]?.reason ?? ''
  }
}

export type Fault =
  | SyntaxFault
  | 'unknown'
  | 'ambiguous'
  | 'binary'
  | 'dashed'
  | 'itself'
  | 'cycle'
  | 'missing'
  | 'empty'

const escaping = `write "$\${" for a literal "\${"`

const faults: Record<Fault, string> = {
  unknown: `is not the variable name of any key; add the key, or ${escaping}`,
  ambiguous: 'is the variable name of several keys; rename one of them',
  dashed:
    'has a default after "-", but together they spell a key; use its upper-case name, or ":-"',
  binary: 'refers to a value that is not UTF-8 text',
  itself: 'refers to its own key, which no earlier prefix sets; give it a default',
  cycle: 'leads back to this key; remove one reference of the cycle',
  missing: 'is required, but no key sets it',
  empty: 'is required, but its value is empty',
  unclosed: `has no closing brace; add one, or ${escaping}`,
  unsupported: `has an operator that only shells know; use ":-", ":?" or ":+", or ${escaping}`,
}

/** A chain fails with the failure at its end, so that the key to correct is blamed. */
export interface Failure {
  readonly fault: Fault
  readonly site: Site
  readonly reference: Reference
  /** The reference that has it in its argument, or else itself. */
  readonly outermost: Reference
}

/** Returns one problem per key, those of later prefixes first. */
export function problemsOf(failures: readonly Failure[]): KeyProblem[] {
  const problems = new Map<string, KeyProblem>()
  for (const failure of [...failures].sort((a, b) => b.site.layer - a.site.layer)) {
    const { key } = failure.site
    if (!problems.has(key)) problems.set(key, { keys: [key], reason: reasonOf(failure) })
  }
  return [...problems.values()]
}

function reasonOf({ fault, site, reference, outermost }: Failure): string {
  const { name, head, written, operator } = reference
  // In a password, what looks like a name or a message may be a part of the password.
  const isHidden = secretsIn(site.key, site.stored)
    .map(untypedText)
    .some((secret) => secret.includes(head) && !outermost.written.includes(secret))
  if (isHidden) return `a reference ${faults[fault]}`
  const reason = `\${${excerpt(name)}} ${faults[fault]}`
  // Unlike in Compose, the message is not expanded: it goes into logs and reports.
  const message = operator.endsWith('?') ? written.slice(head.length, -1) : ''
  if (message === '' || (fault !== 'missing' && fault !== 'empty')) return reason
  return `${reason}: ${quote(maskSecrets('', message) ?? message)}`
}
