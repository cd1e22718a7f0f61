import { mkdtemp } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '../src/embed/testing/free-ports.js'
import { Announcer } from './cluster/announcer.js'
import { Cluster } from './cluster/cluster.js'
import { runCommand, type Typed } from './cluster/commands.js'
import { Guard } from './cluster/guard.js'
import { readKeys, readLines } from './cluster/keyboard.js'
import type { MemberSpec } from './cluster/local-member.js'
import { readOptions, type ScriptOptions } from './cluster/options.js'
import { Screen } from './cluster/screen.js'
import { Shutdown } from './cluster/shutdown.js'

const host = '127.0.0.1'

process.exitCode = await run(readOptions(process.argv.slice(2)))
// All members have exited, so do not wait for any remaining handles.
process.exit()

/** Runs the cluster until it is stopped or fails to start. Returns the exit code. */
async function run(options: ScriptOptions): Promise<number> {
  const specs = await allocateMemberSpecs(options)
  const folder = options.dataDirectory ?? (await mkdtemp(join(tmpdir(), 'metastore-cluster-')))
  const guard = new Guard(options.dataDirectory === undefined ? folder : undefined)
  const screen = new Screen(process.stdout, process.stdin.isTTY)
  const announcer = new Announcer(screen, options.verbose)
  const shutdown = new Shutdown()
  let isReady = false
  const cluster: Cluster = new Cluster({
    specs,
    folder,
    guard,
    flags: options.memberFlags,
    onLine: (member, line) => announcer.showLine(cluster, member, line),
    onEnd: (member, end) => {
      announcer.showEnd(cluster, member, end)
      // Invalid flags or a port in use: retrying would not help.
      if (!isReady && end.signal === undefined && end.code !== 0) shutdown.fail()
    },
    onLeader: (leader, leaderlessMs) => announcer.showLeader(leader, leaderlessMs),
  })
  const ready = cluster.until(() => cluster.members.every(({ status }) => status !== undefined))
  const execute = (typed: Typed) =>
    runCommand({ cluster, print: (line) => screen.print(line), quit: () => shutdown.quit() }, typed)
  const stopReading = readCommands(execute, ready, announcer, shutdown)
  void ready.then((all) => {
    if (!all) return
    isReady = true
    const clients = cluster.members.map(({ endpoint }) => endpoint).join(',')
    const isTemporary = options.dataDirectory === undefined
    screen.print(
      `cluster is ready; data directory: ${folder}${isTemporary ? ' (deleted on exit)' : ''}`,
    )
    screen.print(`etcdctl --endpoints=${clients} endpoint status --cluster -w table`)
    screen.print('press h for help, Ctrl-C to stop')
  })

  const exitCode = await shutdown.reached
  screen.setFooter('')
  await cluster.close(shutdown.hurried)
  stopReading()
  await guard.close()
  screen.print('stopped')
  return exitCode
}

/**
 * Keystrokes from a terminal run immediately. Piped lines run in order once the cluster is ready.
 */
function readCommands(
  execute: (typed: Typed) => Promise<void>,
  ready: Promise<boolean>,
  announcer: Announcer,
  shutdown: Shutdown,
): () => void {
  const { stdin } = process
  if (stdin.isTTY) {
    return readKeys(stdin, {
      onTyped: (typed) => void execute(typed),
      onInterrupt: () => shutdown.quit(),
      onWaiting: (command) => announcer.showKeys(command),
    })
  }
  let last: Promise<unknown> = ready
  return readLines(stdin, (typed) => {
    last = last.then(() => execute(typed))
  })
}

async function allocateMemberSpecs({ members, firstPort }: ScriptOptions): Promise<MemberSpec[]> {
  const ports =
    firstPort === undefined
      ? await freePorts(2 * members)
      : Array.from({ length: 2 * members }, (_, index) => firstPort + index)
  return Array.from({ length: members }, (_, index) => ({
    name: String.fromCharCode('a'.charCodeAt(0) + index),
    client: { host, port: ports[index] ?? 0 },
    peer: { host, port: ports[members + index] ?? 0 },
  }))
}
