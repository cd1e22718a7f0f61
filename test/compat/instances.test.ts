import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll } from 'vitest'
import { instancesCases } from '../cli/instances-cases.js'
import { startEtcd } from '../support/member-process.js'

let endpoint = ''

beforeAll(async () => {
  const dataDirectory = mkdtempSync(join(tmpdir(), 'instances-'))
  const etcd = await startEtcd({ dataDirectory })
  endpoint = etcd.endpoint
  return async () => {
    await etcd[Symbol.asyncDispose]()
    rmSync(dataDirectory, { recursive: true })
  }
})

instancesCases(() => endpoint)
