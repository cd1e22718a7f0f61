import { expect, test } from 'vitest'
import { methodRows } from '../../src/wire/methods.js'
import { read } from './pages.js'

test("the store's README says once what each RPC costs", () => {
  const [table] = read('src/store/README.md').split('| RPCs | Further resources |')[1].split('\n\n')
  const listed = [...table.matchAll(/`(\w+)` ([\w, ]+)/g)].flatMap(([, service, names]) =>
    names.split(',').map((name) => `${service}/${name.trim()}`),
  )
  const served = new Set([...methodRows.keys()].map((path) => path.split('.').at(-1)))
  expect(listed.toSorted()).toEqual([...served].toSorted())
})
