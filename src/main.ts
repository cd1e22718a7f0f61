#!/usr/bin/env node
import { runCommand } from './cli/command.js'

// The reader has exited, as in `metastore topic read t | head`: exit quietly, with the code of SIGPIPE.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error
  process.exit(141)
})

// Exit explicitly: a handle that is still open must not keep the process alive.
runCommand(process).then((code) => process.exit(code))
