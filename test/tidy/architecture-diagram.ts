import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { projectRoot } from './source-tree.js'

/** Returns the solid arrows of the architecture page, and the ends of each path along them, as `a --> b`. */
export function readDiagram(): { arrows: string[]; paths: string[] } {
  const page = readFileSync(join(projectRoot, 'docs/internals/architecture.md'), 'utf8')
  const [, diagram = ''] = /```mermaid\n(.*?)```/s.exec(page) ?? []
  const below = new Map<string, string[]>()
  for (const line of diagram.split('\n')) {
    const steps = line.split('-->').map((step) => step.split('&').map((name) => name.trim()))
    for (const [at, uppers] of steps.entries()) {
      for (const upper of uppers) below.getOrInsert(upper, []).push(...(steps[at + 1] ?? []))
    }
  }
  const reachedFrom = (upper: string): string[] =>
    (below.get(upper) ?? []).flatMap((lower) => [lower, ...reachedFrom(lower)])
  const pairs = (lowersOf: (upper: string) => string[]) =>
    [...below.keys()].flatMap((upper) => lowersOf(upper).map((lower) => `${upper} --> ${lower}`))
  return { arrows: pairs((upper) => below.get(upper) ?? []), paths: pairs(reachedFrom) }
}
