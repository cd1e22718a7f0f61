// Exported configuration files, read by the real programs. Each process reads many random values.

import { execFileSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, describe, expect, test } from 'vitest'
import { fromText, writeConfigFile } from '../../../src/transfer/index.js'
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
  const values = await fc.sample(awkwardText, cases(2000))
  const variables = values.map((value, at) => ({ name: `VALUE_${at}`, value }))

  /** Writes the values that the export accepts to one file, and returns them. */
  async function writeFor(reader?: 'sh' | 'compose'): Promise<Record<string, string>> {
    const options = { format: 'env', prefix: '', isTyped: false, reader } as const
    const accepted: Record<string, string> = {}
    let file = ''
    for (const { name, value } of variables) {
      try {
        file += (await writeConfigFile([{ key: name, value: fromText(value) }], options)).text
        accepted[name] = value
      } catch (error) {
        expect(String(error)).toContain('would misread the value')
      }
    }
    expect(Object.keys(accepted).length).toBeGreaterThan(variables.length * 0.7)
    write('.env', file)
    return accepted
  }

  test.each(['sh', 'bash'])('%s reads every value and runs nothing', async (shell) => {
    await writeFor('sh')
    const words = variables.map(({ name }) => `"$${name}"`)
    write('read.sh', `set -eu; . ./.env; printf '%s\\0' ${words.join(' ')}`)
    expect(run(shell, 'read.sh').split('\0').slice(0, -1)).toEqual(values)
    expect(existsSync(join(folder.path, 'ran'))).toBe(false)
  })

  test('Node reads every value that is accepted by default', async () => {
    const accepted = await writeFor()
    const output = run(process.execPath, '--env-file=.env', '-p', 'JSON.stringify(process.env)')
    const { PATH: _path, HOME: _home, ...read } = JSON.parse(output)
    expect(read).toEqual(accepted)
  })

  test('Docker Compose reads every value that is accepted for it', async () => {
    const accepted = await writeFor('compose')
    const compose = resolve('.runtimes/compose/bin/docker-compose')
    expect(existsSync(compose), 'run .ci/install-runtimes compose').toBe(true)
    write('compose.yaml', 'name: test\nservices: { web: { image: none, env_file: .env } }')
    // Compose prints each `$` doubled, so that its output is a Compose file.
    const output = run(compose, 'config', '--format', 'json').replaceAll('$$', '$')
    expect(JSON.parse(output).services.web.environment).toEqual(accepted)
  })
})

const manyKeys = async (value: fc.Arbitrary<string>) =>
  (await fc.sample(keysWith(value), cases(100))).flatMap((pairs, at) =>
    pairs.map(([key, text]) => [`${at}/${key}`, text] as [string, string]),
  )

test.each([
  ['nested-json', 'json', 'load'],
  ['nested-yaml', 'yaml', 'safe_load'],
  ['toml', 'tomllib', 'load'],
] as const)('Python reads %s with its types', async (format, module, load) => {
  const pairs = await manyKeys(typedValue(format))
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
