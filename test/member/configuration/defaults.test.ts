// Passing a setting's default, from any source, means the same as omitting it.

import { expect, test } from 'vitest'
import { resolveConfiguration } from '../../../src/member/configuration/resolve.js'
import {
  settingNames,
  settings,
  variableOf,
} from '../../../src/member/configuration/settings/settings.js'
import { setup } from './setup.js'

type Values = Record<string, string>

const sources = {
  flags: (values: Values) =>
    setup({ words: Object.entries(values).map(([name, text]) => `--${name}=${text}`) }),
  variables: (values: Values) =>
    setup({
      environment: Object.fromEntries(
        Object.entries(values).map(([name, text]) => [variableOf(name), text]),
      ),
    }),
  'embedded settings': (values: Values) => {
    const raw = Object.entries(values).map(
      ([name, text]) => [name, { text, origin: name }] as const,
    )
    const warnings: string[] = []
    const configuration = resolveConfiguration(new Map(raw) as never, (each) => warnings.push(each))
    return { configuration, warnings }
  },
}

const backup = { 'backup-directory': '/backups' }
const backgrounds: Values[] = [
  backup,
  { ...backup, name: 'a', 'initial-auto-compaction-retention': '1h' },
  { ...backup, 'backup-keep': '30', 'backup-retention': '48h' },
  { ...backup, 'backup-every': '48h' },
  { ...backup, 'backup-continuous': 'false' },
]

/** An empty key file is rejected, because it is usually a variable that was not set. */
const defaults = settingNames
  .filter((name) => name !== 'backup-key-file')
  .map((name) => [name, settings[name].defaultText] as const)

test.each(Object.entries(sources))('passing every default in %s changes nothing', (_, read) => {
  for (const background of backgrounds)
    expect(read({ ...Object.fromEntries(defaults), ...background })).toEqual(read(background))
})

test('nor does passing any one of them', () => {
  const omitted = sources.flags(backup)
  for (const [name, text] of defaults)
    expect.soft(sources.flags({ [name]: text, ...backup }), name).toEqual(omitted)
})
