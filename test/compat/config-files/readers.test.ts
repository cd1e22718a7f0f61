// Exported configuration files, read by the real programs. Each process reads many random values.

import { execFileSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import fc from 'fast-check'
import { afterAll, describe, expect, test } from 'vitest'
import { nestKeys, toObject } from '../../../src/transfer/keys/index.js'
import { cases } from '../../support/effort.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { awkwardText, exported, keysWith, typedValue } from '../../transfer/config-arbitraries.js'
import { systemPython } from '../require-etcd.js'

const folder = await temporaryFolder('config-files')
afterAll(() => folder.remove())

const write = (name: string, text: string) => writeFileSync(join(folder.path, name), text)
const run = (program: string, ...args: string[]) =>
  execFileSync(program, args, {
    cwd: folder.path,
    env: { PATH: process.env.PATH, HOME: folder.path },
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  })

describe('.env', async () => {
  const values = fc.sample(awkwardText, cases(2000))
  const variables = await Promise.all(
    values.map(async (value, at) => {
      const { warnings } = await exported('env', [['V', value]])
      return { name: `VALUE_${at}`, value, warning: warnings.join() }
    }),
  )
  const pairs = variables.map(({ name, value }) => [name, value])
  write('.env', (await exported('env', pairs)).text)

  /** All values share one file, so one that a reader misreads must not disturb the others. */
  function expectRead(read: Record<string, string>, reader: string) {
    const promised = variables.filter(({ warning }) => !warning.includes(reader))
    expect(promised.length).toBeGreaterThan(variables.length * 0.7)
    const wrong = promised.filter(({ name, value }) => read[name] !== value)
    expect(wrong.map(({ name, value }) => [value, read[name]])).toEqual([])
  }

  test.each(['sh', 'bash'])('%s reads every value and runs nothing', (shell) => {
    const words = variables.map(({ name }) => `"$${name}"`)
    write('read.sh', `set -eu; . ./.env; printf '%s\\0' ${words.join(' ')}`)
    expect(run(shell, 'read.sh').split('\0').slice(0, -1)).toEqual(values)
    expect(existsSync(join(folder.path, 'ran'))).toBe(false)
  })

  test('Node reads every value without a warning', () => {
    const output = run(process.execPath, '--env-file=.env', '-p', 'JSON.stringify(process.env)')
    expectRead(JSON.parse(output), 'Node')
  })

  test('Docker Compose reads every value without a warning', () => {
    const compose = resolve('.runtimes/compose/bin/docker-compose')
    expect(existsSync(compose), 'run .ci/install-runtimes compose').toBe(true)
    write('compose.yaml', 'name: test\nservices: { web: { image: none, env_file: .env } }')
    // Compose prints each `$` doubled, so that its output is a Compose file.
    const output = run(compose, 'config', '--format', 'json').replaceAll('$$', '$')
    expectRead(JSON.parse(output).services.web.environment, 'Compose')
  })
})

const manyKeys = (value: fc.Arbitrary<string>) =>
  fc
    .sample(keysWith(value), cases(100))
    .flatMap((pairs, at) => pairs.map(([key, text]) => [`${at}/${key}`, text] as [string, string]))

test.each([
  ['nested-json', 'json', 'load'],
  ['nested-yaml', 'yaml', 'safe_load'],
  ['toml', 'tomllib', 'load'],
] as const)('Python reads %s with its types', async (format, module, load) => {
  const pairs = manyKeys(typedValue(format))
  write('file', (await exported(format, pairs, true)).text)
  write('wanted.json', JSON.stringify(toObject(nestKeys(pairs).tree)))
  // Python parses the stored values itself, and compares texts, because 1 == 1.0 == True.
  const script = `
import json, ${module}
def differences(found, wanted):
    if isinstance(wanted, dict):
        assert found.keys() == wanted.keys(), ascii((found.keys(), wanted.keys()))
        return [item for name in wanted for item in differences(found[name], wanted[name])]
    return [] if repr(found) == repr(json.loads(wanted)) else [[repr(found), wanted]]
print(json.dumps(differences(${module}.${load}(open('file', 'rb')), json.load(open('wanted.json', 'rb')))))`
  expect(JSON.parse(run(systemPython, '-c', script))).toEqual([])
})
