// A remedy that can destroy data is tested by following it. This finds those that no test follows.

import { parseSync } from 'rolldown/utils'
import { expect, test } from 'vitest'
import { remedies } from '../../src/domain/remedies/advise.js'
import { read } from '../docs/pages.js'
import { sourceTexts } from '../docs/source-texts.js'
import { listFiles, visit } from '../tidy/source-tree.js'
import { findRemedy, render } from './printed.js'

const ids = Object.keys(remedies)

/** The IDs that a folder's files pass to `callee`. One that is not a literal is returned as code. */
function idsPassedTo(callee: string, position: number, folder: string): string[] {
  const found: string[] = []
  for (const path of listFiles(folder, (name) => name.endsWith('.ts'))) {
    const source = read(path)
    if (!source.includes(`${callee}(`)) continue
    visit(parseSync(path, source).program, (node) => {
      if (node.type !== 'CallExpression' || node.callee.name !== callee) return
      const { value, start, end } = node.arguments[position]
      found.push(value ?? source.slice(start, end))
    })
  }
  return found
}

const followed = idsPassedTo('remedyIn', 1, 'test')

test('a test follows every destructive remedy', () => {
  expect(ids.filter((id) => remedies[id].isDestructive && !followed.includes(id))).toEqual([])
})

test('no test names an unknown remedy', () => {
  expect(followed.filter((id) => !ids.includes(id))).toEqual([])
})

test('every remedy is declared once, and is used', () => {
  const declared = listFiles('src/domain/remedies', () => true).flatMap(
    (path) => read(path).match(/(?<=^ {2}'?)[a-z-]+(?='?: \w+[(<])/gm) ?? [],
  )
  expect(declared.sort()).toEqual(ids.toSorted())
  expect(new Set(idsPassedTo('advise', 0, 'src'))).toEqual(new Set(ids))
})

test('the text of every remedy has its commands, and no other remedy has that text', () => {
  const rendered = ids.map((id) => render(remedies[id], 'VALUE'))
  for (const [at, { text, commands }] of rendered.entries()) {
    expect(findRemedy(text, remedies[ids[at]])?.commands, ids[at]).toEqual(commands)
  }
  expect(new Set(rendered.map(({ text }) => text)).size).toBe(ids.length)
})

test('a remedy is found in any wording, but only with its command', () => {
  const commands = ({ name }) => [`--replace ${name}`]
  const text = ([replace], { path }) => `Move ${path} away.\nUse \`${replace}\`.`
  const reworded = ([replace], { path }) => `pass ${replace} without ${path}`
  const found = { commands: ['--replace a'], values: { name: 'a', path: '/d' } }
  const printed = 'lost; move /d away.\n  Use --replace a'
  expect(findRemedy(printed, { commands, text })).toMatchObject(found)
  expect(findRemedy('pass --replace a without /d', { commands, text: reworded })).toMatchObject(
    found,
  )
  expect(findRemedy(printed, { commands, text: reworded })).toBeUndefined()
  expect(findRemedy(printed.replace('replace', 'name'), { commands, text })).toBeUndefined()
})

const dangerous = /--force|--replace\b|snapshot restore|member remove|accept-loss/
/** The remedies themselves, and the help. */
const mayAdvise = /^src\/(domain\/remedies|cli\/parsing|member\/configuration\/settings)\//
/** A command's name on its own, or as the prefix of its errors. */
const commandName = /^(snapshot restore|member remove|topic accept-loss|--force-new-cluster)(: |$)/

/** Texts that name such a command or flag without advising it. */
const mentions = [
  'metastore topic accept-loss --partition … -- …',
  'metastore topic accept-loss … --partition …',
  'contains etcd data that is not a fresh snapshot restore; …',
  'any records in … that the backup has only from another cluster, such as the one before a snapshot restore',
  'the partition was restarted from another replica by accept-loss',
  'removing all other members from the cluster; omit --force-new-cluster on the next start',
  'ignoring --force-new-cluster, which the previous start had too',
  'member … ignores --force-new-cluster',
  '--force-new-cluster has no effect: the member has no data',
  '--force-new-cluster is set',
  '--replace is set',
]

test('only a declared remedy advises a destructive command or flag', () => {
  const naming = sourceTexts
    .filter(({ path }) => !mayAdvise.test(path))
    .flatMap(({ literals }) => literals)
    .filter((text) => text.includes(' ') && dangerous.test(text.replace(commandName, '')))
  expect(naming.sort()).toEqual(mentions.toSorted())
})
