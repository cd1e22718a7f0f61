import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { shellWord } from '../../src/base/encoding/quoting.js'

const printable = [
  '',
  '=ls',
  'a=b',
  '~',
  '*',
  '{a,b}',
  '\\',
  "';echo ran;#",
  "\\';echo ran;#",
  '$(echo ran)`echo ran`',
  'é"!',
]
const withControls = printable.flatMap((word) => [`\n${word}`, `${word}\u202e'a\n`])

test.each(['dash', 'bash', 'zsh'])(
  '%s takes a quoted word as one argument, and runs none of it',
  (shell) => {
    const words = [...printable, ...withControls]
    const script = `printf '%s\\0' ${words.map(shellWord).join(' ')}`
    const { stdout, stderr } = spawnSync(shell, ['-c', script], { encoding: 'utf8' })
    const received = stdout.split('\0')
    // A dash without `$'...'` keeps the escapes as text.
    const keepsEscapes = shell === 'dash' && received[printable.length] !== '\n'
    const escaped = withControls.map((word) => `$${shellWord(word).slice(2, -1)}`)
    expect(received).toEqual([...printable, ...(keepsEscapes ? escaped : withControls), ''])
    expect(stderr).toBe('')
  },
)
