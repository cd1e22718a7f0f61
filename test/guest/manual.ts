import { codeBlocks } from '../compat/docs/manual.js'

/** Returns the only code block that matches on the given pages under `docs/`. */
export async function block(page: string | string[], pattern: RegExp): Promise<string> {
  const blocks = await Promise.all([page].flat().map((each) => codeBlocks(`docs/${each}.md`)))
  const distinct = new Set(blocks.flat().map(({ code }) => code))
  const found = [...distinct].filter((code) => pattern.test(code))
  if (found.length !== 1) throw new Error(`${page} has ${found.length} blocks with ${pattern}`)
  return found[0]
}

export function withoutLines(code: string, pattern: RegExp): string {
  const lines = code.split('\n')
  return lines.filter((line) => !pattern.test(line)).join('\n')
}

/** Answers the question of `recover`, because a test has no terminal. */
export const confirmed = (code: string) => code.replace(' recover ', ' recover --yes ')
