// What the benchmark programs share.
import { constants, cpus, totalmem } from 'node:os'

/** Exits normally on a signal, so that the exit handlers stop the servers and delete their data. */
export function exitOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]))
  }
}

export function machineLine(): string {
  const cores = cpus()
  const [model = 'unknown'] = cores.map((core) => core.model)
  const memory = `${Math.round(totalmem() / 2 ** 30)} GiB`
  return `Machine: ${cores.length} cores (${model}), ${memory}; Node ${process.version}.`
}
