// Must be evaluated before node:http2, which would otherwise capture fake timers.
import '../../base/time/timers.js'
import { createRequire } from 'node:module'
import { runInThisContext } from 'node:vm'
import type * as grpcJs from '@grpc/grpc-js'
import { requireWithRealTimers } from './real-timer-require.js'

export type Grpc = typeof grpcJs

let loading: Promise<Grpc> | undefined

/** Loads grpc-js on first use, because that takes about 60 ms of CPU time. */
export function loadGrpc(): Promise<Grpc> {
  loading ??= load()
  return loading
}

async function load(): Promise<Grpc> {
  return loadInMainContext() ?? loadForVitest() ?? (await importWithRequire())
}

/**
 * Jest runs modules in a context that may fake `nextTick` or lack `setImmediate`, and
 * grpc-js needs both. Returns undefined if this already is the main context.
 */
function loadInMainContext(): Grpc | undefined {
  const main: typeof globalThis = runInThisContext('globalThis')
  if (main === globalThis) return undefined
  try {
    const mainModule = main.process.getBuiltinModule('node:module')
    return mainModule.createRequire(import.meta.url)('@grpc/grpc-js')
  } catch {
    // A bundle has the package inside it.
    return undefined
  }
}

/** Vitest fakes the timers of the main context itself. Returns undefined outside Vitest. */
function loadForVitest(): Grpc | undefined {
  if (!('__vitest_worker__' in globalThis)) return undefined
  let entryPath: string
  try {
    entryPath = createRequire(import.meta.url).resolve('@grpc/grpc-js')
  } catch {
    // A bundle has the package inside it.
    return undefined
  }
  return requireWithRealTimers(entryPath) as Grpc
}

/**
 * grpc-js is CommonJS. In an ES module bundle, esbuild looks for a global `require` to load Node's
 * modules with, so one is provided for the duration of the import.
 */
async function importWithRequire(): Promise<Grpc> {
  const lacksRequire = !('require' in globalThis)
  if (lacksRequire) Reflect.set(globalThis, 'require', process.getBuiltinModule)
  try {
    return await import('@grpc/grpc-js')
  } finally {
    if (lacksRequire) Reflect.deleteProperty(globalThis, 'require')
  }
}
