import { expect, test } from 'vitest'
import { withMemberList } from '../../../../src/cli/commands/setup/member-lists.js'

const [a, b] = ['a=https://h:2380', 'b=https://[::1]:2380']
const [old, list] = [`${a},${b}`, `${a},b=https://i:2380,c=https://j:2380`]

test.each<[string, string, BufferEncoding?, string?]>([
  ['CRLF and a BOM', '\ufeffinitial-cluster: LIST\r\nname: a\r\n'],
  ['CR and no final line break', 'name: a\rinitial-cluster: LIST'],
  ['comments', `# initial-cluster: ${old}\ninitial-cluster:   LIST  # café\n`],
  ['UTF-16', '\ufeffinitial-cluster: LIST\r\n', 'utf16le'],
  ['quotes', `---\n"Initial-Cluster": 'LIST'\n`],
  ['JSON with tabs', '{\n\t"initial-cluster": "LIST"\n}'],
  ['a repeated key', `initial-cluster: ${old}\ninitial-cluster: LIST\n`],
  ['a folded value', 'initial-cluster: >-\n  LIST\nname: a\n', 'utf8', `${a},\n  ${b}`],
])('only the list changes in a file with %s', (_name, text, encoding = 'utf8', written = old) => {
  const fileWith = (value: string) => Buffer.from(text.replace('LIST', value), encoding)
  expect(withMemberList(fileWith(written), list)).toEqual(fileWith(list))
})

test.each([
  ['name: a\n', 'has no initial-cluster'],
  ['initial-cluster: "a=https:\\/\\/h:2380"', 'cannot be edited'],
  ['name: [', 'invalid YAML'],
])('%j is left to the operator', (text, problem) => {
  expect(() => withMemberList(Buffer.from(text), list)).toThrow(problem)
})
