import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { TranscriptRunner } from './transcript-runner.js'

const folder = new URL('transcripts/', import.meta.url)
const separator = '----'
/** Rewrites the expected output instead of comparing against it. Review the diff line by line. */
const rewrite = process.env.REWRITE_TRANSCRIPTS === '1'

/** Runs a transcript and returns it with the actual output in place of the expected output. */
function run(transcript: string): string {
  const runner = new TranscriptRunner()
  const blocks = transcript.trimEnd().split(/\n\n+/)
  return `${blocks.map((block) => runBlock(runner, block)).join('\n\n')}\n`
}

function runBlock(runner: TranscriptRunner, block: string): string {
  const lines = block.split('\n')
  const end = lines.indexOf(separator)
  const head = end === -1 ? lines : lines.slice(0, end)
  const commands = head.filter((line) => !line.startsWith('#'))
  if (commands.length === 0) return head.join('\n')
  const happened = commands.flatMap((command) => runner.perform(command))
  if (happened.length === 0) return head.join('\n')
  return [...head, separator, ...happened].join('\n')
}

describe('transcripts', () => {
  const names = readdirSync(folder).filter((name) => name.endsWith('.txt'))

  for (const name of names) {
    it(name.replace('.txt', '').replaceAll('-', ' '), () => {
      const file = new URL(name, folder)
      const expected = readFileSync(file, 'utf8')
      const happened = run(expected)
      if (rewrite) writeFileSync(file, happened)
      else expect(happened).toBe(expected)
    })
  }
})
