import type { ServerSetup } from '../../../src/member/configuration/index.js'
import { fromFile, type Given, invoke } from './invoke.js'

/** Returns the configuration and warnings. A `file` is selected automatically. */
export function setup(given: Given): ServerSetup {
  const invocation = invoke(given.file === undefined ? given : { words: fromFile, ...given })
  if (invocation.kind !== 'serve') throw new Error('does not start a server')
  // Tests compare a file with the flags that mean the same.
  const configuration = { ...invocation.configuration, identityFile: undefined }
  return { configuration, warnings: invocation.warnings }
}
