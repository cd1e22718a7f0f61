import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Metastore } from '../../src/index.js'
import { createMetastore } from '../support/embedded-server.js'
import { entryPoint } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'

let server: Metastore
beforeAll(async () => {
  server = await createMetastore()
  await server.client.put('app/city', 'Bern')
})
afterAll(() => server.close())

/** Only a shell can pass bytes that are not UTF-8. `$BAD` has such bytes, and `$REAL` a genuine U+FFFD. */
async function shell(script: string) {
  await using folder = await temporaryFolder('altered')
  const setup = String.raw`BAD=$(printf 'M\374ller'); REAL=$(printf '\357\277\275')`
  const { code, output } = await StartedProcess.run({
    command: '/bin/sh',
    args: ['-c', `${setup}; ${script}`, entryPoint],
    env: { ETCDCTL_ENDPOINTS: server.endpoints.join() },
    cwd: folder.path,
  })
  return [code, output]
}

test('an argument that is not UTF-8 is rejected, and standard input delivers it', async () => {
  expect(await shell('"$0" put k "$BAD"')).toEqual([2, expect.stringContaining('standard input')])
  const script = 'printf %s "$BAD" | OTHER=$BAD "$0" put "k$REAL"'
  expect(await shell(script)).toEqual([0, 'OK\n'])
  const { kvs } = await server.store.range({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') })
  expect(kvs.map(({ key, value }) => [`${key}`, value.toString('latin1')])).toEqual([
    ['k\ufffd', 'M\xfcller'],
  ])
})

test('run rejects such a variable only if the program would get it', async () => {
  const run = '"$0" run --prefix app/ -- printenv CITY MARK'
  expect(await shell(`env "OTHER=$BAD" "$BAD=1" ${run}`)).toEqual([
    2,
    expect.stringContaining('not valid UTF-8: "OTHER", "M\ufffdller"; convert'),
  ])
  const harmless = 'export OTHER="$BAD" CITY="$BAD" ETCDCTL_TO_USER="$BAD" MARK="$REAL"'
  expect(await shell(`${harmless}; env -u OTHER ${run}`)).toEqual([0, 'Bern\n\ufffd\n'])
})

test('export rejects such a variable only if it runs a command', async () => {
  const line = 'OTHER=$BAD "$0" export app/ --output app.json'
  expect(await shell(`${line} --reload true`)).toEqual([2, expect.stringContaining('"OTHER"')])
  expect((await shell(line))[0]).toBe(0)
})
