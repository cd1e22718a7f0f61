// With Type=notify, systemd accepts READY=1 only from the main process, over a Unix datagram
// socket. Node cannot create such a socket but can write to one, so a short-lived Python process
// connects it and passes the descriptor back. The sd-notify package would need a compiler at
// installation, and systemd-notify alone fails in a unit without NotifyAccess=all, such as etcd's.
import { execFile, spawn } from 'node:child_process'
import { readdirSync, readlinkSync, writeSync } from 'node:fs'
import { promisify } from 'node:util'
import { messageOf } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'

const helperTimeoutMs = 30_000

/**
 * Sends the socket over Node's IPC channel, along with its inode number as the message. It then
 * waits, because libuv keeps the received descriptor open only as long as the channel.
 */
const helper = `
import array, os, select, socket
address = os.environ['NOTIFY_SOCKET']
notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notify.connect('\\0' + address[1:] if address.startswith('@') else address)
notify.setblocking(False)
select.select([], [notify], [])
channel = socket.fromfd(3, socket.AF_UNIX, socket.SOCK_STREAM)
channel.setblocking(True)
rights = (socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array('i', [notify.fileno()]))
channel.sendmsg([b'%d\\n' % os.fstat(notify.fileno()).st_ino], [rights])
channel.recv(1)
`

/**
 * Whether this process is the one that systemd started for a unit. The children of a unit, such as
 * a terminal's shell or a CI job, inherit its variables, so their presence alone proves nothing.
 */
export function isSystemdService({
  env,
  pid,
  ppid,
}: Pick<NodeJS.Process, 'env' | 'pid' | 'ppid'>): boolean {
  if (env.SYSTEMD_EXEC_PID) return env.SYSTEMD_EXEC_PID === String(pid)
  // systemd before 248 names no PID. A container runtime passes on only the socket.
  return Boolean(env.NOTIFY_SOCKET) && (!env.INVOCATION_ID || ppid === 1)
}

/**
 * Reports readiness to `NOTIFY_SOCKET`, if it is set. Without Python it runs `systemd-notify`, whose
 * message counts only as root or with `NotifyAccess=all`. Never rejects.
 */
export async function notifySystemd(env: NodeJS.ProcessEnv, logger: Logger): Promise<void> {
  if (!env.NOTIFY_SOCKET) return
  try {
    await notifyFromThisProcess(env)
  } catch (cause) {
    logger.info('running systemd-notify; the unit needs NotifyAccess=all unless it runs as root', {
      reason: messageOf(cause),
    })
    await promisify(execFile)('systemd-notify', ['--ready'], {
      env,
      timeout: helperTimeoutMs,
    }).catch((error: unknown) => logger.warn('failed to notify systemd of readiness', { error }))
  }
}

function notifyFromThisProcess(env: NodeJS.ProcessEnv): Promise<void> {
  return new Promise((resolve, reject) => {
    // -I and -S ignore the working directory, PYTHON* variables and site packages.
    const child = spawn('python3', ['-I', '-S', '-c', helper], {
      env,
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      timeout: helperTimeoutMs,
    })
    child.on('error', reject)
    child.on('exit', (code, signal) => reject(new Error(`python3 exited with ${code ?? signal}`)))
    child.once('message', (inode) => {
      try {
        writeSync(descriptorOf(`socket:[${inode}]`), 'READY=1')
        resolve()
      } catch (error) {
        reject(error)
      }
      // After disconnect(), Node 26 would leave the timeout's timer running.
      child.kill()
    })
  })
}

/** Node does not expose a received descriptor whose type it does not know. */
function descriptorOf(target: string): number {
  const found = readdirSync('/proc/self/fd').find((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === target
    } catch {
      // It was closed after the listing.
      return false
    }
  })
  if (found === undefined) throw new Error('the runtime did not keep the notification socket')
  return Number(found)
}
