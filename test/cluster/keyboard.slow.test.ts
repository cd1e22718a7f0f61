import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { readKeys } from '../../scripts/cluster/keyboard.js'
import { waitFor } from '../support/wait-for.js'

test('keys take effect without Enter, and a command without a member name runs after a delay', async () => {
  const typed: string[] = []
  const modes: boolean[] = []
  const terminal = Object.assign(new PassThrough(), {
    setRawMode: (mode: boolean) => modes.push(mode),
  })
  const stop = readKeys(terminal, {
    onTyped: (each) => typed.push('error' in each ? 'error' : `${each.command.name} ${each.name}`),
    onInterrupt: () => typed.push('interrupt'),
    onWaiting: () => {},
  })
  const write = (text: string) => terminal.push(text)
  for (const key of ['k', 'b', 'p', 'z', 'k', '\u001b', 'kc', '\u001b[A', 'k', '\r']) write(key)
  write('\u0003')
  write('k')
  await waitFor('the leader is killed', () => typed.length === 8)
  expect(typed).toEqual([
    'kill b',
    'print ',
    'error',
    'kill c',
    'error',
    'kill ',
    'interrupt',
    'kill ',
  ])
  stop()
  expect(modes).toEqual([true, false])
})
