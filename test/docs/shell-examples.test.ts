import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { projectRoot } from '../tidy/source-tree.js'
import { pages } from './pages.js'

const quoted = /<<'(\w+)'\n.*?\n *\1$|\\.|'[^']*'|"(?:\$\([^)]*\)|\\.|[^"\\])*"/gms

/** What an interactive zsh or Bash would read differently from what the author meant. */
function hazardsOf(code: string): string[] {
  const bare = code.replace(quoted, '_')
  const expanded = code.replace(quoted, (text) => (text.startsWith('"') ? text : '_'))
  const found = {
    comment: /(^|\s)#/.test(bare),
    'unquoted glob': /(?<!\$)[*?]|\[[^\s[]/.test(bare),
    'unquoted variable': /\$[{\w]/.test(bare),
    'history expansion': /![^\s=]/.test(expanded),
    'zsh modifier or subscript': /\$\w+(:[a-zA-Z]|\[)/.test(expanded),
    'zsh command path': /\s=\S/.test(bare),
    placeholder: /<\w[^<>\n]*(?<! )>/.test(bare),
    prompt: /^ *[$%] /m.test(bare),
    'open quote': /['"]/.test(bare),
    tab: code.includes('\t'),
  }
  return Object.keys(found).filter((name) => found[name])
}

test.each([
  ['metastore put a 1  # => OK', 'comment'],
  ['curl localhost/readyz?verbose', 'unquoted glob'],
  ['curl http://[::1]:2379', 'unquoted glob'],
  ['metastore $flags', 'unquoted variable'],
  ['echo "it\'s!done"', 'history expansion'],
  ['docker push "$image:latest"', 'zsh modifier or subscript'],
  ['[ a == b ]', 'zsh command path'],
  ['metastore get <key>', 'placeholder'],
  ['$ metastore', 'prompt'],
  ["echo it's", 'open quote'],
  ['\tmetastore', 'tab'],
])('%j is reported as: %s', (code, hazard) => {
  expect(hazardsOf(code)).toContain(hazard)
})

test('every shell example can be pasted into an interactive zsh or Bash', () => {
  const examples = pages.flatMap((page) => {
    const text = readFileSync(join(projectRoot, page), 'utf8')
    const blocks = text.matchAll(/^ *```(?:sh|bash|zsh|shell|console)\n(.*?)^ *```/gms)
    return [...blocks].map(([, code]) => ({ page, code, hazards: hazardsOf(code) }))
  })
  expect(examples.length).toBeGreaterThan(0)
  expect(examples.filter(({ hazards }) => hazards.length > 0)).toEqual([])
})
