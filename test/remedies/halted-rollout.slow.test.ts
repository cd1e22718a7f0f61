// Follows what `instances` and `run` print about a halted trial.

import { writeFile } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { createMetastore } from '../support/embedded-server.js'
import { runLine } from '../support/run-command.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { type Remedy, remedyIn } from './printed.js'

const main = `${import.meta.dirname}/../../dist/main.js`
/** A shell expands this unless the printed command quotes it. */
const reports = '$jobs/'

/** A job whose first version has failed with `web/mode` set to `new`. */
async function haltedJob() {
  const server = await createMetastore()
  onTestFinished(() => server.close())
  const env = { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: server.endpoints[0] }
  const rolling = `run --prefix web/ --report ${reports} --on-change rolling --job --ready true`
  const job = (needs: string, ...flags: string[]) =>
    runLine([...rolling.split(' '), ...flags, '--', 'sh', '-c', `[ $MODE = ${needs} ]`], env)
  const instances = (flag: string) => runLine(['instances', reports, flag], env)
  for (const mode of ['old', 'new']) {
    await server.client.put('web/mode', mode)
    expect(await job('old')).toMatchObject({ code: 0 })
  }
  return {
    job,
    instances,
    compact: async () => runLine(`compact ${await server.client.put('other', '')} --yes`, env),
    async follow({ commands: [command] }: Remedy) {
      const script = `metastore() { "$0" "${main}" "$@"; }; ${command}`
      const args = ['-c', script, process.execPath]
      expect(await StartedProcess.run({ command: 'sh', args, env })).toMatchObject({ code: 0 })
    },
  }
}

test('the printed retry gives a halted change a new trial', async () => {
  const { job, instances, follow } = await haltedJob()
  expect(await job('new')).toMatchObject({ code: 1 })
  const { code, out } = await instances('--check')
  expect(code).toBe(1)

  await follow(remedyIn(out, 'retry-trial'))
  expect(await job('new')).toMatchObject({ code: 0 })
  expect(await instances('--check')).toMatchObject({ code: 0 })
})

test('the printed retry starts a process whose stable values are compacted', async () => {
  const { job, compact, follow } = await haltedJob()
  await compact()
  const { code, err } = await job('new')
  expect(code).not.toBe(0)

  await follow(remedyIn(err, 'replace-or-retry-trial'))
  expect(await job('new')).toMatchObject({ code: 0 })
})

test('the printed promotion starts a version that rejects the stable values', async () => {
  const { job, instances, follow } = await haltedJob()
  await using folder = await temporaryFolder('halted-rollout')
  const schema = `${folder.path}/schema.json`
  await writeFile(schema, JSON.stringify({ properties: { mode: { const: 'new' } } }))
  const { code, err } = await job('new', '--schema', schema)
  expect(code).not.toBe(0)

  await follow(remedyIn(err, 'promote-stored-values'))
  expect(await job('new', '--schema', schema)).toMatchObject({ code: 0 })
  expect(await instances('--check')).toMatchObject({ code: 0 })
})
