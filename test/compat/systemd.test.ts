import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger } from '../../src/base/logging/logger.js'
import { notifySystemd } from '../../src/cli/serve/systemd.js'
import { allocateMemberSpecs, clusterFlags } from '../support/cluster-processes.js'
import { entryPoint, startMember } from '../support/member-process.js'
import { runLine } from '../support/run-command.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { systemPython } from './require-etcd.js'

/** Stands in for systemd: prints a line once it listens, then each message and its sender's PID. */
const receiver = `
import socket, struct, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
s.bind(sys.argv[1].replace('@', '\\0'))
s.settimeout(240)
print('listening', flush=True)
while True:
    text, extra, _, _ = s.recvmsg(200, 200)
    print(text.decode(), struct.unpack('3i', extra[0][2])[0], flush=True)
`

/** Returns a function that reads the next message. */
async function receiveAt(address: string) {
  const child = spawn(systemPython, ['-I', '-S', '-c', receiver, address])
  onTestFinished(() => void child.kill())
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  await lines.next()
  return async () => (await lines.next()).value
}

test.each(['', '@'])('READY=1 to %j<path> comes from the main process', async (prefix) => {
  await using folder = await temporaryFolder('systemd')
  const address = `${prefix}${join(folder.path, 'notify')}`
  const next = await receiveAt(address)
  await notifySystemd({ NOTIFY_SOCKET: address, PATH: process.env.PATH }, silentLogger)
  expect(await next()).toBe(`READY=1 ${process.pid}`)
})

test('a removed member stays down as a service, and fails as the child of one', async () => {
  await using folder = await temporaryFolder('systemd')
  const specs = (await allocateMemberSpecs(folder.path)).slice(0, 2)
  const [kept, removed] = specs
  const address = join(folder.path, 'notify')
  const next = await receiveAt(address)
  const launch = (servicePid: string) => ({
    command: 'sh',
    args: [
      '-c',
      `SYSTEMD_EXEC_PID=${servicePid} exec "$@"`,
      'sh',
      process.execPath,
      entryPoint,
      ...clusterFlags(removed, specs),
      `--name=${removed.name}`,
      `--data-dir=${removed.dataDirectory}`,
      `--listen-client-urls=http://${removed.endpoint}`,
      `--advertise-client-urls=http://${removed.endpoint}`,
    ],
    env: { NOTIFY_SOCKET: address },
  })
  const readyTimeoutMs = 90_000
  const [other, service] = await Promise.all([
    startMember({ ...kept, engine: 'level', flags: clusterFlags(kept, specs), readyTimeoutMs }),
    StartedProcess.start({ ...launch('$$'), readyText: 'ready to serve', readyTimeoutMs }),
  ])
  onTestFinished(async () => void (await Promise.all([other.process.kill(), service.kill()])))
  const ready = `READY=1 ${service.pid}`
  expect(await next()).toBe(ready)
  const { code, err } = await runLine(
    `member remove ${removed.name} --endpoints ${other.endpoint}`,
    {},
  )
  expect(code, err).toBe(0)
  expect((await service.ended).code).toBe(0)
  expect(await next()).toBe(ready)

  // systemd restarts a notifying service that exits before it is ready, whatever its exit code.
  const reason = expect.stringContaining('was removed from the cluster')
  expect(await StartedProcess.run(launch('$$'))).toMatchObject({ code: 0, output: reason })
  expect(await next()).toMatch(/^READY=1/)
  expect(await StartedProcess.run(launch('$PPID'))).toMatchObject({ code: 1, output: reason })
}, 240_000)
