#!/usr/bin/env node
import { enableCompileCache } from './cli/compile-cache.js'

// The reader has exited, as in `metastore topic read t | head`: exit quietly, with the code of SIGPIPE.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error
  process.exit(141)
})

enableCompileCache()

// Imported only now, so that the cache covers it.
import('./cli/command.js')
  .then(({ runCommand }) => runCommand(process))
  // Exit explicitly: a handle that is still open must not keep the process alive.
  .then((code) => process.exit(code))
