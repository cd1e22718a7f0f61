// Loads every library that the package imports statically, even in a chunk that is rarely used.
const assert = require('node:assert/strict')
const { readdirSync, readFileSync } = require('node:fs')
const { dirname, join } = require('node:path')

const dist = dirname(require.resolve('metastore-server'))
const libraries = readdirSync(dist, { recursive: true })
  .filter((name) => name.endsWith('.js'))
  .map((name) => readFileSync(join(dist, name), 'utf8'))
  .flatMap((code) => [...code.matchAll(/^(?:\w+ \S+ = )?require\("([^."][^"]*)"\)/gm)])
  .map(([, name]) => name)
assert(libraries.includes('commander'))
// @peculiar/x509 needs this polyfill first.
require('reflect-metadata')
for (const name of libraries) require(name)
console.log('ok')
