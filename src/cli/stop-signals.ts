/** A signal that requests a graceful shutdown, and its number. */
type StopSignal = readonly [name: NodeJS.Signals, number: number]

/**
 * Windows never delivers SIGTERM. It reports Ctrl+Break as SIGBREAK and a closing console as
 * SIGHUP. Elsewhere SIGHUP keeps its default action, as in etcd.
 */
export function stopSignals(platform: NodeJS.Platform = process.platform): readonly StopSignal[] {
  const common: StopSignal[] = [
    ['SIGTERM', 15],
    ['SIGINT', 2],
  ]
  return platform === 'win32' ? [...common, ['SIGBREAK', 21], ['SIGHUP', 1]] : common
}

/**
 * A repeated signal within this window is a duplicate: on Ctrl-C, the terminal signals both npm and
 * the command, and npm forwards it as well. A later signal exits immediately.
 */
export const sameSignalMs = 500
