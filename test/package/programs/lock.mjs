import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Metastore } from 'metastore-server'

const folder = mkdtempSync(join(tmpdir(), 'lock-'))
const options = { dataDirectory: join(folder, 'data'), engine: 'memory' }
const server = await Metastore.create(options)
cpSync(options.dataDirectory, join(folder, 'copy'), { recursive: true })
rmSync(join(options.dataDirectory, 'lock'), { recursive: true })
await assert.rejects(Metastore.create(options), /is in use by another process/)
await server.close()
await (await Metastore.create(options)).close()
rmSync(folder, { recursive: true })
console.log('ok')
