import { writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { clusterWithUser } from './etcd-clients.js'

test("the manual's etcdctl, etcd3 and grpc-js examples work on a cluster from init", async () => {
  const { example, path, shell } = await clusterWithUser('app')
  const output = await shell(await example(/^etcdctl /m))
  expect(output).toContain('OK\napp/greeting\nhello\n')
  const rows = output.split('\n').map((line) => line.split(/ *\| */))
  const [, , leader, , , , , term] = rows.find((cells) => cells[5] === 'true')

  await writeFile(path('etcd3.mjs'), await example(/from 'etcd3'/))
  await writeFile(path('grpc.mjs'), await example(/proto-loader/))
  const run = (file: string) => shell(`. app/env; "${process.execPath}" ${file}`)
  expect(await run('etcd3.mjs')).toBe('8080\n')
  expect(await run('grpc.mjs')).toBe(`hello\nterm ${term}, leader ${leader}\n`)
}, 180_000)
