import { expect, test } from 'vitest'
import { StartedProcess } from './started-process.js'

test('a line that is written in pieces stays whole, whatever the other stream prints', async () => {
  // As Python prints with PYTHONUNBUFFERED, while the probe of `metastore run` fails.
  const script =
    'printf "ready\\nhost"; read -r _; echo failed >&2; read -r _; printf " port\\nlast"'
  const options = { command: 'sh', args: ['-c', script], readyText: 'ready' }
  await using started = await StartedProcess.start({ ...options, stdin: 'pipe' })
  started.write('\n')
  await expect.poll(() => started.output).toContain('failed')
  started.write('\n')
  await started.ended
  expect(started.output).toBe('ready\nfailed\nhost port\nlast')
})
