import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, test } from 'vitest'
import { silentLogger } from '../../src/base/logging/logger.js'
import { notifySystemd } from '../../src/cli/serve/systemd.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { systemPython } from './require-etcd.js'

/** Stands in for systemd: prints a line once it listens, then a message and its sender's PID. */
const receiver = `
import socket, struct, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
s.bind(sys.argv[1].replace('@', '\\0'))
s.settimeout(10)
print('listening', flush=True)
text, extra, _, _ = s.recvmsg(200, 200)
print(text.decode(), struct.unpack('3i', extra[0][2])[0])
`

test.each(['', '@'])('READY=1 to %j<path> comes from the main process', async (prefix) => {
  await using folder = await temporaryFolder('systemd')
  const address = `${prefix}${join(folder.path, 'notify')}`
  const { stdout } = spawn(systemPython, ['-I', '-S', '-c', receiver, address])
  const lines = createInterface(stdout)[Symbol.asyncIterator]()
  await lines.next()
  await notifySystemd({ NOTIFY_SOCKET: address, PATH: process.env.PATH }, silentLogger)
  expect((await lines.next()).value).toBe(`READY=1 ${process.pid}`)
})
