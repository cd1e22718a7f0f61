import { expect, test } from 'vitest'
import { Checks } from '../../../../src/member/configuration/checks.js'
import {
  resolveConfiguration,
  settingNames,
  settings,
} from '../../../../src/member/configuration/index.js'

// The compiler cannot see these mistakes, which are easy to make when copying a row.
const rows = settingNames.map((name) => ({ name, ...settings[name] }))
const repeated = (names) => names.filter((name, at) => name && names.indexOf(name) !== at)

test('no two rows name the same field or embedded option', () => {
  expect(repeated(rows.map(({ field }) => field))).toEqual([])
  expect(repeated(rows.map(({ option }) => option?.name))).toEqual([])
})

test("no computed field replaces a row's field", () => {
  const { values } = new Checks(new Map(), [])
  const configuration = resolveConfiguration(new Map())
  for (const { name, field } of rows.filter(({ field }) => field)) {
    expect(configuration[field], name).toEqual(values[name])
  }
})

test('an embedded option is in milliseconds exactly if its flag takes a duration', () => {
  for (const { name, option, placeholder } of rows.filter(({ option }) => option)) {
    expect(option.type === 'milliseconds', name).toBe(placeholder === '<duration>')
  }
})
