import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname } from 'node:path'
import { compileFunction } from 'node:vm'
import {
  clearInterval,
  clearTimeout,
  nextTick,
  setImmediate,
  setInterval,
  setTimeout,
} from '../../base/time/timers.js'

/**
 * Loads a private copy of a CommonJS package whose own files see the real timers, whatever a test
 * does to the globals. Its dependencies are loaded as usual.
 */
export function requireWithRealTimers(entryPath: string): unknown {
  const globals = {
    setTimeout,
    clearTimeout,
    setInterval,
    clearInterval,
    setImmediate,
    process: Object.create(process, { nextTick: { value: nextTick } }),
  }
  const modules = new Map<string, { exports: unknown }>()
  const load = (path: string): unknown => {
    const known = modules.get(path)
    if (known !== undefined) return known.exports
    const module = { exports: {} }
    modules.set(path, module)
    const usual = createRequire(path)
    const require = (id: string): unknown =>
      id.startsWith('.') && !id.endsWith('.json') ? load(usual.resolve(id)) : usual(id)
    const scope = { module, exports: module.exports, require, __dirname: dirname(path), ...globals }
    const run = compileFunction(readFileSync(path, 'utf8'), Object.keys(scope), { filename: path })
    run.apply(module.exports, Object.values(scope))
    return module.exports
  }
  return load(entryPath)
}
