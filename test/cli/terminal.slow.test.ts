import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const ctrlC = '\x03'

test('Ctrl-C shuts npm start down gracefully', async () => {
  await using folder = await temporaryFolder('terminal')
  const url = `http://127.0.0.1:${await freePort()}`
  const command = `exec npm start -- --data-dir ${join(folder.path, 'data')} --listen-client-urls ${url}`
  // `script` gives the command a terminal, which sends the signal to npm, its shell and the server.
  await using started = await StartedProcess.start({
    command: 'script',
    args: ['--quiet', '--return', '--command', command, '/dev/null'],
    cwd: import.meta.dirname,
    stdin: 'pipe',
    readyText: 'ready to serve client requests',
  })
  started.write(ctrlC)
  // The server exits with 0. A shell that stays between npm and the server (dash does) reports the signal instead.
  expect([0, 130]).toContain((await started.ended).code)
  expect(started.output.match(/clos\w+/g)).toEqual(['closing', 'closed'])
  expect(started.output).not.toMatch(/npm (error|err!)/i)
})

test('SIGTERM to npm start shuts the server down gracefully', async () => {
  await using folder = await temporaryFolder('terminal')
  const url = `http://127.0.0.1:${await freePort()}`
  await using started = await StartedProcess.start({
    command: 'npm',
    group: true,
    args: ['start', '--', '--data-dir', join(folder.path, 'data'), '--listen-client-urls', url],
    cwd: import.meta.dirname,
    readyText: 'ready to serve client requests',
  })
  await started.stop('SIGTERM')
  expect(started.output.match(/clos\w+/g)).toEqual(['closing', 'closed'])
})
