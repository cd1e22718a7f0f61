#!/usr/bin/env node
import { runCommand } from './server/command.js'

// Exit explicitly: a handle that is still open must not keep the process alive.
runCommand(process).then((code) => process.exit(code))
