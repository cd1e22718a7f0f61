import { writeFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { ExpandingSchemas } from '../../../../src/cli/commands/run/expanding-schemas.js'
import { applyImport } from '../../../../src/cli/commands/transfer/apply-import.js'
import { connectStore } from '../../../../src/client/index.js'
import { planImport, readImportFile } from '../../../../src/transfer/index.js'
import { remedyIn } from '../../../remedies/printed.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

const schema = {
  required: ['name'],
  properties: { name: { type: 'string' }, discount: { maximum: 50 } },
  additionalProperties: false,
}

async function start(options = {}) {
  const seed = { 'app/shop/name': 'shop' }
  const server = await createMetastore({ seed, schemas: { 'app/shop/': schema }, ...options })
  onTestFinished(() => server.close())
  const env = { ETCDCTL_ENDPOINTS: server.endpoints.join() }
  const run = (flags: string, input: string) =>
    runLine(`import - --format yaml ${flags}`, env, input)
  const cli = (line: string, input?: string) => runLine(line, env, input)
  return { client: server.client, endpoints: server.endpoints, run, cli }
}

test('an import and its dry run check the stored schema, and name the lines', async () => {
  const { client, run, cli } = await start()
  await client.put(`app/shop/lock/${crypto.randomUUID()}`, 'held', { ttlSeconds: 600 })
  const file = 'other: 1\nshop:\n  discount: 500\n  typo:\n    a: 1\n'
  for (const flags of ['--prefix app/', '--prefix app/ --dry-run']) {
    const { code, err } = await run(flags, file)
    expect(code).toBe(1)
    expect(err).toContain('would not match the schema of "app/shop/"')
    expect(err).toContain('line 3: "app/shop/discount" must be <= 50')
    expect(err).toContain('line 5: "app/shop/typo" is not allowed')
    expect(err).not.toMatch(/500|lock|required/)
  }
  expect(await client.get('app/other')).toBeUndefined()
  const pruned = await run('--prefix app/shop/ --prune --force --dry-run', 'discount: 5')
  expect(pruned.err).toContain('"app/shop/name" is required')
  // The value at fault is not the stored one.
  const put = await cli('put app/shop/discount 500 --dry-run')
  expect(put.err).toMatch(/ {2}"app\/shop\/discount" must be <= 50/)
  expect(await run('--prefix app/shop/', 'discount: 5')).toMatchObject({ code: 0 })
})

test('a dry run rejects more settings than a check allows', async () => {
  const { run } = await start({ schemas: { 'p/': {} } })
  const file = JSON.stringify(
    Object.fromEntries(Array.from({ length: 20_001 }, (_, at) => [at, 1])),
  )
  const { code, err } = await run('--prefix p/ --dry-run --format json', file)
  expect([code, err]).toEqual([1, expect.stringContaining('would have more than 20000 settings')])
})

test('the server checks an import by a user who may not read the whole prefix', async () => {
  const own = ['app/shop/discount']
  const { run } = await start({
    auth: {
      users: { u: { password: 'p', roles: ['r'] } },
      roles: { r: { read: own, write: own } },
      bcryptCost: 4,
    },
  })
  const { err } = await run('--prefix app/shop/ --user u:p', 'discount: 500')
  expect(err).toMatch(/"app\/shop\/discount" must be <= 50\n.*nothing was imported/)
})

test('says what was written before a batch was rejected', async () => {
  const { client, endpoints } = await start({
    schemas: { 'p/': { dependentRequired: { b: ['c'] } } },
  })
  const store = connectStore(endpoints, {})
  onTestFinished(() => store.close())
  const file = await readImportFile(Buffer.from('{"a": 1, "b": 1, "c": 1}'), { prefix: 'p/' })
  const limits = { maxOperations: 1, maxBytes: 10_000 }
  const plan = planImport(file, [], { limits, hasTopic: () => true })
  const options = { limits, signal: new AbortController().signal, onProgress() {} }
  await expect(applyImport(store, plan, options)).rejects.toThrow(
    /is required when "p\/b" is set .*\n1 of 3 changes were applied; import the rest in smaller files/,
  )
  expect(await client.list('p/')).toMatchObject([{ key: 'p/a' }])
})

test.each(['stored', 'local'])('a %s schema gives a .env file its types', async (kind) => {
  const properties = { ZIP: { type: 'string' }, PORT: { type: 'integer' } }
  await using folder = await temporaryFolder()
  const path = `${folder.path}/s.json`
  writeFileSync(path, JSON.stringify({ properties }))
  const { client, cli } = await start(
    kind === 'stored' ? { schemas: { 'p/': { properties } } } : {},
  )
  const line = `import - --format env --prefix p/${kind === 'local' ? ` --schema ${path}` : ''}`
  const file = 'PORT=8080\nZIP=10115\n'
  expect(await cli(`${line} --dry-run --exit-code`, file)).toMatchObject({ code: 3 })
  expect(await cli(line, file)).toMatchObject({ code: 0 })
  expect((await client.list('p/')).map(({ value }) => value)).toEqual(['8080', '"10115"'])
  expect((await cli('export --prefix p/ --format env')).out).toBe(file)
  expect(await cli(`${line} --dry-run --exit-code`, file)).toMatchObject({ code: 0 })
})

test('mv leaves no rule behind, and its commands move them', async () => {
  const { client, cli } = await start()
  await cli('quota set app/ --bytes 5MB --writes 200/s')
  await cli('quota set app/empty- --writes 9/s --force')
  await cli('quota set new/empty- --writes 7/s --force')
  await client.put('app/shop/discount', '5')
  for (const flags of ['--dry-run', '--force']) {
    expect((await cli(`mv app new --yes ${flags}`)).err).toContain('would stay behind')
  }
  await expect(client.move('app', 'new')).rejects.toMatchObject({ code: 'rules-left-behind' })
  expect((await cli('mv app/shop/ shop_ --yes')).err).toContain('choose such a name')
  const partial = await cli('mv app/shop/ other/ --only discount --dry-run')
  expect(partial.code).toBe(0)
  expect(partial.out + partial.err).toContain('leave the schema of "app/shop/"')
  const { code, err } = await cli('mv app new --yes')
  expect(code).toBe(1)
  const follow = async ([steps]: readonly string[]) => {
    let out = ''
    for (const step of steps.split(/ && +/)) {
      const result = await cli(step.replace('metastore ', ''))
      expect(result, step).toMatchObject({ code: 0 })
      out = result.out
    }
    return out.replaceAll('&&\n', '&&')
  }
  const moved = await follow(remedyIn(err.replaceAll('&&\n', '&&'), 'move-with-rules').commands)
  expect(await client.list('app/')).toEqual([])
  await expect(client.put('new/shop/discount', '500')).rejects.toThrow('must be <= 50')
  expect(JSON.parse((await cli('schema list --json')).out)).toMatchObject([{ prefix: 'new/shop/' }])
  expect(JSON.parse((await cli('quota list --json')).out)).toMatchObject([
    { prefix: 'new/', bytes: 5_000_000, writesPerSecond: 200 },
    { prefix: 'new/empty-', writesPerSecond: 7 },
  ])
  await client.put('new/a/b', '1')
  expect((await cli('mv new/a/ new/b/ --yes')).out).toMatch(/To undo: metastore undo \d+\n$/)
  await follow(remedyIn(moved, 'undo-move-with-rules').commands)
  await expect(client.put('app/shop/discount', '500')).rejects.toThrow('must be <= 50')
  expect(JSON.parse((await cli('quota list --json')).out)).toContainEqual(
    expect.objectContaining({ prefix: 'app/', bytes: 5_000_000 }),
  )
})

test('--expand leaves a reference to the instance, and a copied schema keeps that', async () => {
  const { client, run, cli } = await start({ expandSchemas: true })
  await client.put('app/shop/discount', `\${DISCOUNT}`)
  await using folder = await temporaryFolder('schema')
  const file = `${folder.path}/s.yaml`
  writeFileSync(file, 'properties: { port: { type: integer, maximum: 9223372036854775807 } }')
  const settings = `port: \${OTHER}\nother: many`
  expect((await run(`--prefix a/ --schema ${file}`, settings)).err).toContain('must be integer')
  expect(await run(`--prefix a/ --schema ${file} --expand`, settings)).toMatchObject({ code: 0 })
  expect((await cli(`schema set a/ ${file} --dry-run`)).err).toContain('must be integer')
  for (const line of [`set a/ ${file} --expand --dry-run`, `set a/ ${file} --expand`, 'copy a/ b/'])
    expect(await cli(`schema ${line}`)).toMatchObject({ code: 0 })
  expect((await cli('schema list')).out).toMatch(/^b\/ .*--expand/m)
  expect((await cli('schema get b/ --json')).out).toMatch(/9223372036854775807.*"expand":true/)
  expect(await run('--prefix b/', settings)).toMatchObject({ code: 0 })
  const instance = await cli(`run --prefix b/ --expand --schema ${file} -- true`)
  expect(instance.err).toContain('"b/port" must be integer')
})

test('run --expand checks expanded values against the stored schemas in its prefixes', async () => {
  const { client, cli } = await start({ expandSchemas: true })
  const run = (flags: string) => cli(`run ${flags} --expand -- true`)
  await client.put('app/shop/discount', `\${NOPE:-999}`)
  await client.put('prod/discount', '5')
  for (const prefix of ['app/shop/', 'app/']) {
    const { code, err } = await run(`--prefix ${prefix}`)
    expect(code).not.toBe(0)
    expect(err).toMatch(/schema of "app\/shop\/".*"app\/shop\/discount" must be .*50/)
  }
  expect(await run('--prefix prod/')).toMatchObject({ code: 0 })
  await client.put('app/shop/discount', `\${NOPE}`)
  expect(await run('--prefix app/shop/ --prefix prod/')).toMatchObject({ code: 0 })
  await client.put('app/shop/discount', `\${NOPE:-50}`)
  expect(await run('--prefix app/shop/')).toMatchObject({ code: 0 })
})

test('an instance sees a schema that is set later, and keeps it when a read fails', async () => {
  const { endpoints, cli } = await start({ expandSchemas: true })
  const store = connectStore(endpoints, {})
  onTestFinished(() => store.close())
  const schemas = new ExpandingSchemas(store, ['b/'], undefined)
  const check = () => schemas.check([{ prefix: 'b/', entries: [['discount', Buffer.from('999')]] }])
  const source = new CancelSource()
  await schemas.refresh(source)
  expect(check).not.toThrow()
  await cli('put b/name shop')
  expect(await cli('schema copy app/shop/ b/')).toMatchObject({ code: 0 })
  await schemas.refresh(source)
  expect(check).toThrow('"b/discount" must be')
  source.abort(new Error('canceled'))
  await expect(schemas.refresh(source)).rejects.toThrow()
  expect(check).toThrow('"b/discount" must be')
})
