import { expect, test } from 'vitest'
import { printLine, printProblem } from '../../../src/cli/output/printing.js'

function capture(isTTY: boolean) {
  const chunks: Buffer[] = []
  const write = (data: string | Buffer) => chunks.push(Buffer.from(data))
  return { isTTY, write, bytes: () => Buffer.concat(chunks) }
}

const record = Buffer.from('\x1b[2J\n\xff', 'latin1')

test('data is escaped on a terminal', () => {
  const terminal = capture(true)
  printLine(terminal, record)
  expect(terminal.bytes().toString()).toBe('\\u001b[2J\\n\ufffd\n')
})

test('piped data is byte-exact', () => {
  const pipe = capture(false)
  printLine(pipe, record)
  expect(pipe.bytes()).toEqual(Buffer.concat([record, Buffer.from('\n')]))
})

test('errors are escaped wherever they go', () => {
  const pipe = capture(false)
  printProblem(pipe, 'one\x1b[2J\ntwo\r')
  expect(pipe.bytes().toString()).toBe('metastore: one\\u001b[2J\nmetastore: two\\r\n')
})
