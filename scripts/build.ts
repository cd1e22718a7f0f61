import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compile } from './build/compile.js'
import { output } from './build/entries.js'
import { declareTypes } from './build/types.js'
import { buildWebUi } from './build/web-ui.js'

mkdirSync(output, { recursive: true })
// The web UI is kept, because it is rebuilt only when its sources change.
for (const name of readdirSync(output)) {
  if (name !== 'ui') rmSync(join(output, name), { recursive: true })
}
await Promise.all([compile(), buildWebUi()])
declareTypes()
// Written last, so that build-if-changed.js repeats an interrupted build.
writeFileSync(join(output, 'built'), '')
